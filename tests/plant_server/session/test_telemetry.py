"""The counters and fault reports that boards send to the plant."""

from typing import Any

import pytest

from plant_server.session.telemetry import UNREAD_MAX, Telemetry
from protocol.robot.states import COUNTERS, Counters, FaultCode, State
from protocol.wire.frames import FAULT_PARTS_MAX, Fault, Reason, encode
from tests.plant_server.plant import (
    BRAKED,
    HIP,
    KNEE,
    OTHER_RUN,
    RUN,
    events_of,
    finish_tick,
    open_tick,
    plant,
    reply,
    run_tick,
    torque_frame,
)

PART = Fault(RUN, 1, 0, 2, 0, 1, "torque_nm answered nan, which is no finite number")


def test_counters_are_updated_one_per_tick() -> None:
    lockstep = plant()
    for tick in range(2 * len(COUNTERS)):
        open_tick(lockstep)
        index = tick % len(COUNTERS)
        frame = torque_frame(tick, board=KNEE)._replace(counter=index, counted=100 * tick + index)
        lockstep.receive_torque(KNEE, encode(frame))
        finish_tick(lockstep)
    expected = [100 * tick + tick % len(COUNTERS) for tick in range(2 * len(COUNTERS))]
    assert lockstep.plant.telemetry.counters(KNEE) == Counters(*expected[len(COUNTERS) :])
    assert lockstep.plant.telemetry.counters(HIP) == Counters()
    lockstep.remove(KNEE, "died")
    assert lockstep.plant.telemetry.counters(KNEE) == Counters(), "a new board counts from 0"


def test_a_failure_is_recorded_after_its_last_part() -> None:
    """It is an event of the tick of its last part. Retransmitted parts are ignored."""
    lockstep = plant()
    open_tick(lockstep)
    for part in range(3):
        assert lockstep.plant.telemetry.failures[KNEE] is None
        payload = encode(PART._replace(part=part, parts=3, text=f"line {part}\n"))
        reported = lockstep.report(KNEE, payload)
        assert (reported is not None) == (part == 2)
        assert lockstep.report(KNEE, payload) is None
    record = finish_tick(lockstep)
    assert events_of(record, "fault") == [[KNEE, 2, "line 0\nline 1\nline 2\n"]]
    failure = lockstep.plant.telemetry.failures[KNEE]
    assert failure == (FaultCode.CONTROLLER_NO_TORQUE, "line 0\nline 1\nline 2\n", False)
    assert str(failure) == "fault 2 (controller no torque), line 0"
    assert run_tick(lockstep).events == ()
    assert not lockstep.plant.rejected
    lockstep.remove(KNEE, "unplugged")
    assert lockstep.plant.telemetry.failures[KNEE] is None


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"run_id": OTHER_RUN}, Reason.RUN),
        ({"incarnation": 2}, Reason.INCARNATION),
        ({"incarnation": 0}, Reason.INCARNATION),
        ({"tick": 1}, Reason.TICK),
        ({"tick": -1}, Reason.TICK),
        ({"code": 0}, Reason.RANGE),
        ({"code": 99}, Reason.RANGE),
        ({"part": -1}, Reason.RANGE),
        ({"part": 1}, Reason.RANGE),
        ({"parts": FAULT_PARTS_MAX + 1}, Reason.RANGE),
        ({"text": "\x1b[2J"}, Reason.RANGE),
    ],
)
def test_an_invalid_fault_report_is_rejected(changes: dict[str, Any], reason: Reason) -> None:
    lockstep = plant()
    open_tick(lockstep)
    assert lockstep.report(KNEE, encode(PART._replace(**changes))) is None
    assert lockstep.plant.rejected == {reason: 1}
    assert lockstep.plant.telemetry.rejected[KNEE] == {reason: 1}
    assert lockstep.plant.telemetry.failures[KNEE] is None
    assert events_of(finish_tick(lockstep), "fault") == []


def test_a_report_with_a_missing_part_is_not_recorded() -> None:
    lockstep = plant()
    open_tick(lockstep)
    lockstep.report(KNEE, encode(PART._replace(part=1, parts=2)))
    assert lockstep.plant.telemetry.failures[KNEE] is None
    assert lockstep.report(KNEE, b"rubbish") is None
    assert lockstep.plant.rejected == {Reason.CORRUPT: 1}


def test_a_report_for_a_joint_without_a_board_is_rejected() -> None:
    lockstep = plant(present=(HIP,))
    open_tick(lockstep)
    lockstep.report(KNEE, encode(PART._replace(incarnation=0)))
    assert lockstep.plant.rejected == {Reason.INCARNATION: 1}


def test_a_joint_stays_undriven_if_its_new_board_fails_at_once() -> None:
    """S17: it stays braked until a board drives it. A later fault does not brake it again."""
    lockstep = plant(unattended=BRAKED)
    run_tick(lockstep)
    lockstep.remove(KNEE, "unplugged")
    run_tick(lockstep)
    lockstep.plant.admit(KNEE, 2)
    for state in (State.SYNCING, State.FAULT, State.FAULT):
        open_tick(lockstep)
        reply(lockstep, KNEE, 0.0, state)
        finish_tick(lockstep)
        (undriven,) = lockstep.plant.outcome(0.0).undriven
        assert (undriven.joint, undriven.has_board) == ("knee", True)
    open_tick(lockstep)
    reply(lockstep, HIP, 0.0, State.FAULT)
    finish_tick(lockstep)
    assert [joint.joint for joint in lockstep.plant.outcome(0.0).undriven] == []


def test_buffered_and_batched_frames_count_once_and_in_order() -> None:
    telemetry = Telemetry(1)
    telemetry.add(0, torque_frame(0))
    telemetry.read_buffered()
    telemetry.add(0, torque_frame(1)._replace(counted=5))
    telemetry.extend(0, [torque_frame(2)._replace(counted=7)])
    assert (telemetry.consumed_frames(0, 0), telemetry.counters(0)[0]) == (3, 7)


def test_an_unfinished_report_does_not_block_that_of_the_next_incarnation() -> None:
    telemetry = Telemetry(1)
    old, new = encode(Fault(RUN, 1, 0, 4, 0, 2, "old")), encode(Fault(RUN, 2, 9, 4, 0, 1, "new"))
    assert telemetry.report(0, old, run_id=RUN, incarnation=1, tick=0) is None
    telemetry.reset(0)
    assert telemetry.report(0, new, run_id=RUN, incarnation=2, tick=9) == (4, "new", False)


def test_frames_do_not_accumulate_without_a_reader():
    telemetry = plant().plant.telemetry
    for tick in range(UNREAD_MAX + 1):
        telemetry.add(KNEE, torque_frame(tick, board=KNEE))
    assert len(telemetry._unread[KNEE]) < UNREAD_MAX
