"""Warnings about joints without drive that neither a fault nor a fall reveals."""

from dataclasses import replace

import pytest

import decmesh
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.verdict.rules.detection import detected_warnings as run_verdicts
from decmesh.verdict.rules.safe_state import safe_boards
from protocol.robot.states import State

WIDE_FOOT = {"board.0.foot.ahead_m": 0.5, "board.0.foot.behind_m": 0.5}


def detected_warnings(duration_s, events, **settings):
    changes = {"run.duration_s": duration_s, "event": events, **WIDE_FOOT, **settings}
    return {(v.kind, v.joint) for v in decmesh.run("paper", set=changes).verdicts}


def test_a_board_that_rejects_a_working_sensor_is_reported():
    run = decmesh.run("paper", set={"run.duration_s": 1.0}).ticks
    state = run.state.copy()
    state[200:800, 2] = State.SAFE
    (verdict,) = run_verdicts(RunMetrics(replace(run, state=state)))
    assert (verdict.kind, verdict.joint) == ("safe-state", "hip")
    assert "although no injected fault was active" in verdict.message


@pytest.mark.parametrize("duration", [{}, {"duration_s": 0.7}], ids=["permanent", "timed"])
def test_the_safe_state_of_an_injected_fault_is_not_reported(duration):
    fault = {"at_s": 0.1, "do": "sensor", "joint": "hip", "sensor": "all", "fault": "off"}
    upright = {"board.*.initial_deg": 0.0}
    found = detected_warnings(1.5, [fault | duration], **upright)
    assert found - {("failed-elections", None)} == {("lost-event", "hip")}, "it rests exactly"


@pytest.mark.slow
@pytest.mark.parametrize("joint", ["ankle", "knee", "hip"])
def test_no_run_passes_that_ends_in_the_middle_of_a_fall(joint):
    """The robot falls if the run goes on, and the raw joint angle shows when that has begun."""
    events = [{"at_s": 0.2, "do": "unplug", "joint": joint}]
    whole = decmesh.run("paper", set={"run.duration_s": 4.0, "event": events, **WIDE_FOOT})
    assert whole.fell
    angles_rad = whole.ticks.angles_rad[:, whole.scenario.joints.index(joint)]
    first = int((abs(angles_rad - angles_rad[200])[200:] > 0.3).argmax()) + 200
    for ticks in range(first, min(whole.ticks.ticks, first + 600), 40):
        kinds = {kind for kind, _ in detected_warnings(ticks / 1000, events)}
        assert kinds & {"fall", "off-reference", "late-fault"}, ticks


@pytest.mark.parametrize("settings", [{"run.tick_ms": 5.0}, {"board.hip.lumped_delay_ms": 200.0}])
def test_a_run_may_end_while_a_board_recovers_from_a_fault(settings):
    fault = {"at_s": 0.1, "do": "sensor", "joint": "hip", "fault": "off", "duration_s": 0.1}
    found = detected_warnings(0.44, [fault], **{"board.*.initial_deg": 0.0, **settings})
    assert ("safe-state", "hip") not in found


@pytest.mark.parametrize(
    ("first", "end", "expected"),
    [
        (800, 1000, [("hip", 0.8, None)]),
        (900, 1000, []),
        (700, 900, []),
        (200, 800, [("hip", 0.2, 0.8)]),
    ],
)
def test_a_safe_state_in_which_the_run_ends_has_a_shorter_limit(first, end, expected):
    run = decmesh.run("paper", set={"run.duration_s": 1.0}).ticks
    state = run.state.copy()
    state[first:end, 2] = State.SAFE
    assert list(safe_boards(replace(run, state=state))) == expected
