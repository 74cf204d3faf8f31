"""A report draws each requirement's limit in the plot of its measure or signal."""

import pytest

from decmesh.plots.limit_lines import LIMIT_COLOUR
from decmesh.report.comparison.distributions import distributions
from decmesh.report.pictures import Pictures
from decmesh.report.runs import by_leg, read_runs
from decmesh.report.sections.motion_and_elections import elections
from decmesh.report.sections.signals import signals
from tests.commands import decmesh

pytestmark = pytest.mark.slow
LAW = """
import decmesh
class Law:
    def __init__(self, config): pass
    def torque_nm(self, seen):
        decmesh.record("free", 1)
        decmesh.record("term", 1)
        return 0.0
"""


def recorded(folder, text):
    (folder / "limited_law.py").write_text(LAW)
    (folder / "robot.toml").write_text(f'extends = "paper"\nrun.duration_s = 0.1\n{text}')
    decmesh("run", str(folder / "robot.toml"), "--twin", "--out", str(folder / "run"))
    return read_runs([folder / "run"])


def limits_by_panel(pictures, axis=1):
    panels = (axes for draw in pictures.factories for axes in draw().axes)
    return [
        (axes.get_title("left") or axes.get_xlabel(), line.get_data()[axis][0])
        for axes in panels
        for line in axes.lines
        if line.get_color() == LIMIT_COLOUR
    ]


def test_signals_and_latency_have_their_own_limits(tmp_path):
    required = 'require = ["hip.term.max <= 5", "latency_p99_ms <= 7"]'
    runs = recorded(tmp_path, f'board.hip.controller = "limited_law:Law"\n{required}')
    list(signals(runs, pictures := Pictures(several=False)))
    assert limits_by_panel(pictures) == [("hip.term", 5)]
    distributions(runs, pictures := Pictures(several=True))
    assert limits_by_panel(pictures, axis=0) == [("Simulated latency (ms)", 7)]


def test_a_leg_has_no_limit_of_the_other(tmp_path):
    pytest.importorskip("mujoco")
    required = 'require = ["rounds_max <= 2", "left_rounds_p50 <= 1"]'
    legs = by_leg(recorded(tmp_path, f"body.legs = 2\n{required}"))
    elections(legs, pictures := Pictures(several=False))
    assert limits_by_panel(pictures) == [("Rounds to agreement", limit) for limit in (2, 1, 2)]
