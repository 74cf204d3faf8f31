"""A report draws each requirement's limit in the plot of its measure or signal."""

import pytest
from matplotlib import style

from decmesh.plots.figures import STYLE
from decmesh.plots.limit_lines import LIMIT_COLOUR
from decmesh.plots.text_size import width_in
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


def test_the_label_of_a_limit_covers_neither_the_plot_nor_its_title(tmp_path):
    required = 'require = ["hip.term.max <= 5", "hip.term.min >= 0", "rounds_max <= 2"]'
    runs = recorded(tmp_path, f'board.hip.controller = "limited_law:Law"\n{required}')
    list(signals(runs, pictures := Pictures(several=False)))
    elections(runs, pictures)
    distributions(runs, pictures)
    with style.context(["default", STYLE]):
        panels = [axes for draw in pictures.factories for axes in draw().axes]
        labels = [text for axes in panels for text in axes.texts if "<=" in text.get_text()]
        assert len(labels) == 3
        for label in labels:
            box, axes = label.get_window_extent(), label.axes
            title_end = axes.bbox.x0 + axes.figure.dpi * width_in(axes.get_title("left"), 7.0)
            assert title_end <= box.x0
            assert axes.bbox.y1 <= box.y0 < box.y1 <= axes.figure.bbox.y1
