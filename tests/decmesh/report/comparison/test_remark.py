"""A comparison names what it cannot compare, and never leaves different motion unexplained."""

from dataclasses import replace

import pytest
from msgspec.structs import replace as replace_struct

from decmesh.recording.reading import read_recording
from decmesh.report.comparison.remark import UNKNOWN_CAUSE, remark
from decmesh.report.comparison.tables import comparison
from decmesh.report.runs import analyse_recording, read_runs
from protocol.robot.events import Departure, FrameWaived
from tests.commands import decmesh
from tests.decmesh.recordings import recording, run
from tests.docs.documents import ROOT

pytestmark = pytest.mark.slow
LAW = """from gains import KP
class Law:
    def __init__(self, config): pass
    def torque_nm(self, seen): return -KP * seen.error_rad
"""
UNCOMPARED = "Likely cause: a change in what was not compared."


def recorded(facts=None, **changes):
    plain = recording(run("paper", "run.duration_s=0.03"))
    trajectory = replace(plain.trajectory, **changes)
    return replace(plain, trajectory=trajectory, facts=plain.facts | (facts or {}))


def moved(original):
    trajectory = replace(original.trajectory, torques_nm=original.trajectory.torques_nm + 1.0)
    return replace(original, trajectory=trajectory)


def remark_on(first, second, *, same_settings=True):
    runs = [analyse_recording(first, "a"), analyse_recording(second, "b", 2)]
    return remark(runs, same_settings=same_settings)


def test_an_edit_of_an_imported_module_is_the_likely_cause(tmp_path):
    file = tmp_path / "robot.toml"
    file.write_text('extends = "paper"\n[board.hip]\ncontroller = "law:Law"\n', encoding="utf-8")
    (tmp_path / "law.py").write_text(LAW, encoding="utf-8")
    for folder, gain in (("a", 80), ("b", 120)):
        (tmp_path / "gains.py").write_text(f"KP = {gain}\n", encoding="utf-8")
        decmesh("run", file, "--twin", "--duration", "0.05", "--out", tmp_path / folder)
    compared = comparison(read_runs([tmp_path / "a", tmp_path / "b"]))
    assert compared.settings is None
    assert compared.remark.endswith(f"loaded by the Python code of hip. {UNCOMPARED}")


def test_an_external_program_is_always_named_unless_it_did_not_run():
    scenario = recorded().trajectory.scenario
    rig = replace_struct(scenario.rig, commands={"hip": ("agent",)})
    scenario = replace_struct(scenario, rig=rig)
    external, named = recorded(scenario=scenario), "not compared: the external program of hip."
    assert remark_on(external, moved(external)).endswith(f"{named} {UNCOMPARED}")
    assert remark_on(external, external).endswith(named)
    assert remark_on(external, moved(external), same_settings=False).endswith(named)
    substituted = recorded(scenario=scenario, substituted=("hip",))
    assert "external" not in remark_on(substituted, substituted)


@pytest.mark.parametrize(
    ("facts", "changes", "text"),
    [
        ({}, {}, f"Likely cause: {UNKNOWN_CAUSE}."),
        ({"backends": {"ankle": "C", "hip": "C"}}, {}, f"program of knee. {UNCOMPARED}"),
        ({"assigned": ["law.KP"]}, {}, f"assigned to law.KP. {UNCOMPARED}"),
        ({"plant_fingerprint": "sin=2"}, {}, "cause: the maths libraries of the hosts."),
        ({}, {"events": [(9, Departure(2, "died"))]}, "cause: the loss of the board of hip (b)."),
        ({}, {"events": [(9, FrameWaived(1, 2))]}, "timed out on the real network (b)."),
        ({}, {"ending": "stopped"}, "cause: the early end of the run (b)."),
    ],
)
def test_different_motion_with_equal_settings_has_a_cause(facts, changes, text):
    first = recorded({"plant_fingerprint": "sin=1"})
    assert remark_on(first, moved(recorded(facts, **changes))).endswith(text)


def test_realtime_is_a_cause_whether_or_not_the_settings_differ():
    first = read_recording(ROOT / "tests/compatibility/recordings/f50a14a/realtime")
    timing = "the host's timing in realtime (a, b)."
    assert remark_on(first, moved(first)).endswith(f"Likely cause: {timing}")
    assert remark_on(first, moved(first), same_settings=False).endswith(f"depends on {timing}")
