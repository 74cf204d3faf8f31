"""Warnings about joints without drive that neither a fault nor a fall reveals."""

import re
from dataclasses import replace

import pytest

import decmesh
from decmesh.metrics.judging.safe_state import SafeBoard, safe_boards, standstill_cause
from decmesh.scenario.load import load
from decmesh.scenario.messages.encoder_notes import encoder_notes
from protocol.robot.states import State

WIDE_FOOT = {"board.0.foot.ahead_m": 0.5, "board.0.foot.behind_m": 0.5}


def verdicts(duration_s, events, **settings):
    changes = {"run.duration_s": duration_s, "event": events, **WIDE_FOOT, **settings}
    return {(v.kind, v.joint) for v in decmesh.run("paper", set=changes).verdicts}


def test_a_board_that_rejects_a_working_sensor_is_reported():
    """On its end stop the hip's angle stands still, so the board takes its encoder for stuck."""
    bow = [{"at_s": 1.0, "do": "reference", "joint": "hip", "reference_deg": 47.0}]
    assert ("safe-state", "hip") in verdicts(3.0, bow, **{"board.hip.stops.high_deg": 55.0})
    assert verdicts(3.0, bow) == set()


HELD_KNEE = {
    **{f"board.{i}.initial_deg": deg for i, deg in enumerate((-2.0, -2.0, 5.0))},
    "board.knee.passive.friction_nm": 5.0,
    "run.duration_s": 2.0,
}
ON_STOP = {
    "event": [{"at_s": 1.0, "do": "reference", "joint": "hip", "reference_deg": 47.0}],
    "board.hip.stops.high_deg": 55.0,
    "run.duration_s": 3.0,
}


def safe_messages(result):
    return [verdict.message for verdict in result.verdicts if verdict.kind == "safe-state"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        (HELD_KNEE, "friction"),
        (HELD_KNEE | {"board.knee.sensors.joint_rate": "encoder"}, "friction"),
        (ON_STOP, "end stop"),
    ],
)
def test_the_advice_on_a_joint_that_stands_still_ends_the_safe_state(settings, cause):
    (message,) = safe_messages(decmesh.run("paper", set=settings))
    assert cause in message
    key, bits = re.search(r"set (\S+encoder_bits), e.g. to (\d+)", message).groups()
    assert safe_messages(decmesh.run("paper", set=settings | {key: int(bits)})) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "event",
    [
        {"do": "sensor", "sensor": "encoder", "fault": "stuck", "duration_s": 0.3},
        {"do": "motor", "fault": "jammed"},
    ],
    ids=["stuck encoder", "jammed motor"],
)
def test_friction_is_not_blamed_for_the_effect_of_an_injected_fault(event):
    run = decmesh.run("paper", set=HELD_KNEE | {"event": [event | {"at_s": 1.1, "joint": "knee"}]})
    assert State.SAFE in run.ticks.state[:, 1]
    assert standstill_cause(run.ticks, SafeBoard("knee", 1.3, None)) is None


def test_friction_is_not_blamed_while_the_joint_moves():
    run = decmesh.run(
        "paper", set=HELD_KNEE | {"run.duration_s": 0.3, "board.knee.initial_deg": -20}
    )
    assert standstill_cause(run.ticks, SafeBoard("knee", 0.2, None)) is None


@pytest.mark.parametrize(
    ("setting", "has_note"),
    [
        ("run.seed=1", True),
        ("board.knee.sensors.encoder_bits=20", False),
        ("run.engine=mujoco", False),
    ],
)
def test_only_an_exact_encoder_that_friction_can_hold_gets_a_note(setting, has_note):
    scenario = load("paper", ["board.knee.passive.friction_nm=5", setting])
    assert bool(encoder_notes(scenario)) == has_note
    assert encoder_notes(load("paper")) == []


@pytest.mark.parametrize("duration", [{}, {"duration_s": 0.7}], ids=["permanent", "timed"])
def test_the_safe_state_of_an_injected_fault_is_not_reported(duration):
    fault = {"at_s": 0.1, "do": "sensor", "joint": "hip", "sensor": "all", "fault": "off"}
    upright = {"board.*.initial_deg": 0.0}
    found = verdicts(1.5, [fault | duration], **upright)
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
        kinds = {kind for kind, _ in verdicts(ticks / 1000, events)}
        assert kinds & {"fall", "off-reference", "late-fault"}, ticks


@pytest.mark.parametrize("settings", [{"run.tick_ms": 5.0}, {"board.hip.lumped_delay_ms": 200.0}])
def test_a_run_may_end_while_a_board_recovers_from_a_fault(settings):
    fault = {"at_s": 0.1, "do": "sensor", "joint": "hip", "fault": "off", "duration_s": 0.1}
    found = verdicts(0.44, [fault], **{"board.*.initial_deg": 0.0, **settings})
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
