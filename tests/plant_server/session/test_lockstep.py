"""The tick barrier: replies count in any order, and invalid ones never reach the body."""

from collections import Counter
from itertools import permutations
from math import inf, nan
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from plant_server.body.support import LEVEL
from plant_server.session.record import COMPLETE, FELL, UndrivenJoint, last_line
from protocol.robot.events import Command, MidwayDeparture, MidwayUnplug, Push, Tilt, Translation
from protocol.robot.hardware import IDEAL, MotorSpec
from protocol.robot.states import State
from protocol.robot.stimuli import RaisedCosine
from protocol.wire.frames import (
    NO_TICK,
    LinkFrame,
    LinkUse,
    Neighbour,
    Observation,
    Reason,
    TorqueFrame,
    decode,
    encode,
    seal,
)
from protocol.wire.trace import HeardFrame
from tests.plant_server.plant import (
    ANKLE,
    HIP,
    KNEE,
    LIMIT_NM,
    OTHER_RUN,
    PASSIVE,
    POSTURE_RAD,
    RUN,
    answer,
    events_of,
    finish_tick,
    open_tick,
    plant,
    reply,
    run_tick,
    torque_frame,
)


def invalid_replies(tick: int, board: int) -> list[tuple[Reason, bytes]]:
    """Return invalid replies for `tick`, each with the reason for its rejection."""
    good = torque_frame(tick, 40.0 + board, board=board)
    flipped = bytearray(encode(good))
    flipped[5] ^= 0x10
    link = LinkFrame(RUN, 1, tick, NO_TICK, -1, 0, 0.0, 0, NO_TICK, 0, *(0.0,) * 13)
    return [
        (Reason.SIZE, b""),
        (Reason.SIZE, bytes(257)),
        (Reason.CORRUPT, bytes(flipped)),
        (Reason.CORRUPT, encode(good)[:-1]),
        (Reason.MALFORMED, encode(link)),
        (Reason.MALFORMED, seal(b"\xc1")),
        (Reason.VERSION, seal(b"\x92\x63\x03")),
        (Reason.RUN, encode(good._replace(run_id=OTHER_RUN))),
        (Reason.INCARNATION, encode(good._replace(incarnation=2))),
        (Reason.INCARNATION, encode(good._replace(incarnation=0))),
        (Reason.TICK, encode(good._replace(tick=tick - 1))),
        (Reason.TICK, encode(good._replace(tick=tick + 1))),
    ]


@pytest.mark.parametrize("case", range(12))
def test_an_invalid_reply_is_counted_by_reason(case: int) -> None:
    """The plant still waits for the board and accepts its valid reply afterwards."""
    lockstep = plant()
    open_tick(lockstep)
    reason, payload = invalid_replies(0, 0)[case]
    assert not lockstep.receive_torque(0, payload)
    assert lockstep.plant.rejected == Counter({reason: 1})
    assert lockstep.waiting_for == [0, 1, 2]
    assert lockstep.receive_torque(0, answer(0, 1.0))
    assert lockstep.waiting_for == [1, 2]


@pytest.mark.parametrize(
    "impossible",
    [
        {"enabled": 2},
        {"enabled": 2**63},  # This would overflow in `decmesh.recording.trajectory` after the run.
        {"state": 77},
        {"candidate": 3},
        {"candidate": -1},
        {"round": -1},
        {"epoch": 2**31},
        {"counter": 16},  # The counters are numbered 0 to 15.
        {"counted": 2**63},
        {"links": ()},  # The status would index a missing receipt.
        {"links": (LinkUse(1, 0, 0), LinkUse(1, 0, 0))},
    ],
    ids=str,
)
def test_a_reply_with_out_of_range_values_is_rejected(impossible: dict[str, Any]) -> None:
    """S1: the range is checked last.

    Only integers are checked, which a correct sender never gets wrong. A correct board can send NaN
    if the body diverges, and rejecting that would leave the plant waiting.
    """
    lockstep = plant()
    open_tick(lockstep)
    good = torque_frame(0, 1.0)
    assert not lockstep.receive_torque(0, encode(TorqueFrame(**{**good._asdict(), **impossible})))
    assert lockstep.plant.rejected == Counter({Reason.RANGE: 1})


TORQUES_NM = [(7.0, -3.0, 1.0), (6.5, 2.0, -1.0), (-8.0, 0.0, 60.0)]


@settings(max_examples=60, deadline=None)
@given(st.data())
def test_order_and_duplicates_of_replies_have_no_effect(data: st.DataObject) -> None:
    """Order, duplicates and invalid frames leave the result bit-identical (rule 1)."""
    orderly, chaotic = plant(), plant()
    expected: Counter[Reason] = Counter()
    for tick, torques in enumerate(TORQUES_NM):
        record = run_tick(orderly, *torques)
        open_tick(chaotic)
        answers = [
            (board, None, answer(tick, torque, board=board)) for board, torque in enumerate(torques)
        ]
        # Invalid frames are mixed in while the tick is still open.
        noise = [(b, reason, bad) for b in range(3) for reason, bad in invalid_replies(tick, b)]
        repeats = data.draw(st.lists(st.sampled_from(answers), max_size=5))
        invalid = data.draw(st.lists(st.sampled_from(noise), max_size=8))
        for board, reason, payload in data.draw(st.permutations([*answers, *repeats, *invalid])):
            waited_for = board in chaotic.waiting_for
            assert chaotic.receive_torque(board, payload) == (waited_for and reason is None)
            if reason is not None:
                expected[reason] += 1
        assert not chaotic.waiting_for
        assert chaotic.close() == record
    assert chaotic.plant.rejected == expected
    assert chaotic.plant.actuators.saturated == orderly.plant.actuators.saturated == 1
    assert orderly.plant.outcome(0.0) == chaotic.plant.outcome(0.0)


@pytest.mark.parametrize("order", list(permutations(range(3))))
def test_the_barrier_waits_for_every_board(order: tuple[int, ...]) -> None:
    lockstep = plant()
    open_tick(lockstep)
    for replied, board in enumerate(order):
        assert (lockstep.waiting, lockstep.waiting_for) == (True, sorted(order[replied:]))
        reply(lockstep, board)
    assert (lockstep.waiting, lockstep.waiting_for) == (False, [])


@pytest.mark.parametrize("has_replied", [False, True])
def test_a_board_leaves_in_the_first_tick_that_it_has_not_answered(*, has_replied: bool) -> None:
    lockstep = plant()
    open_tick(lockstep)
    if has_replied:
        reply(lockstep, KNEE)
    lockstep.unplug_midway(KNEE)
    assert lockstep.waiting_for == [0, HIP]
    reply(lockstep, 0)
    reply(lockstep, HIP)
    assert bool(lockstep.close().answers[KNEE]) == has_replied
    assert lockstep.plant.roster.present(KNEE) == has_replied
    assert [board for board, _ in lockstep.open()] == [0, HIP]


@pytest.mark.parametrize(("torque_nm", "reported"), [(5.0, []), (9.0, [0])])
def test_an_old_reply_is_reported_unless_it_is_a_retransmission(torque_nm, reported) -> None:
    lockstep = plant()
    open_tick(lockstep)
    lockstep.receive_torque(0, answer(0, 5.0))
    reply(lockstep, KNEE)
    reply(lockstep, HIP)
    lockstep.close()
    open_tick(lockstep)
    assert not lockstep.receive_torque(0, answer(0, torque_nm))
    assert list(lockstep.take_rejections()) == reported


def test_only_the_first_reply_of_a_tick_counts() -> None:
    """A second, different torque for the same tick is ignored."""
    lockstep = plant()
    open_tick(lockstep)
    assert lockstep.receive_torque(0, answer(0, 5.0))
    assert not lockstep.receive_torque(0, answer(0, 9.0))
    assert not lockstep.receive_torque(0, answer(0, nan))
    reply(lockstep, KNEE)
    reply(lockstep, HIP)
    assert lockstep.close().torques_nm == (5.0, 0.0, 0.0)
    # The ignored NaN did not use up one of the ten ticks for which a gap is bridged.
    assert [run_tick(lockstep, nan, 0.0, 0.0).torques_nm[0] for _ in range(10)] == [5.0] * 10


def test_a_tick_cannot_close_before_every_board_has_replied() -> None:
    lockstep = plant()
    open_tick(lockstep)
    reply(lockstep, KNEE)
    assert lockstep.waiting_for == [0, 2]
    with pytest.raises(AssertionError):
        lockstep.close()


@pytest.mark.parametrize("number", [nan, inf, -inf])
def test_a_non_finite_torque_is_bridged_for_ten_ticks(number: float) -> None:
    """After that the torque is 0. The frame still counts as the board's reply."""
    lockstep = plant()
    run_tick(lockstep, 12.0, 0.0, 0.0)
    applied = [run_tick(lockstep, number, 0.0, 0.0).torques_nm[0] for _ in range(15)]
    assert applied == [12.0] * 10 + [0.0] * 5
    assert lockstep.plant.actuators.saturated == 0
    # A valid torque resets the count, so the next gap is also bridged for ten ticks.
    assert run_tick(lockstep, -4.0, 0.0, 0.0).torques_nm[0] == -4.0
    applied = [run_tick(lockstep, number, 0.0, 0.0).torques_nm[0] for _ in range(11)]
    assert applied == [-4.0] * 10 + [0.0]
    assert not lockstep.plant.body.fallen


@pytest.mark.parametrize("hold_ticks", [0, 3])
def test_the_motor_spec_sets_how_long_a_torque_is_held(hold_ticks: int) -> None:
    lockstep = plant(motor_specs=(MotorSpec(hold_ticks=hold_ticks), IDEAL, IDEAL))
    run_tick(lockstep, 12.0, 12.0, 0.0)
    applied = [run_tick(lockstep, nan, nan, 0.0).torques_nm for _ in range(12)]
    assert [torques[0] for torques in applied] == [12.0] * hold_ticks + [0.0] * (12 - hold_ticks)
    assert [torques[1] for torques in applied] == [12.0] * 10 + [0.0] * 2


def test_a_board_that_only_sends_nan_applies_no_torque() -> None:
    lockstep = plant()
    for _ in range(12):
        assert run_tick(lockstep, 0.0, nan, 0.0).torques_nm == (0.0, 0.0, 0.0)


def test_torques_beyond_the_limit_are_saturated_and_counted() -> None:
    """The limit itself is allowed. A later gap is bridged with the saturated torque."""
    lockstep = plant()
    assert run_tick(lockstep, LIMIT_NM, -LIMIT_NM, 0.0).torques_nm == (LIMIT_NM, -LIMIT_NM, 0.0)
    assert lockstep.plant.actuators.saturated == 0
    beyond = run_tick(lockstep, 50.000001, -1e300, 49.9)
    assert beyond.torques_nm == (LIMIT_NM, -LIMIT_NM, 49.9)
    assert lockstep.plant.actuators.saturated == 2
    assert run_tick(lockstep, nan, nan, 0.0).torques_nm == (LIMIT_NM, -LIMIT_NM, 0.0)
    assert lockstep.plant.actuators.saturated == 2


def test_the_body_is_held_through_the_warm_up_and_released_by_tick_zero() -> None:
    """S8: in ticks -W to -1, torques are accepted but not applied, sensed or recorded."""
    lockstep = plant(warm_up_ticks=4)
    for tick in range(-4, 0):
        assert lockstep.plant.tick == tick
        record = run_tick(lockstep, 30.0, -30.0, 30.0)
        assert record.tick == tick
        assert (record.angles_rad, record.rates_rad_s) == (POSTURE_RAD, (0.0, 0.0, 0.0))
        assert record.torques_nm == (0.0, 0.0, 0.0)
        assert lockstep.plant.body.angles_rad == list(POSTURE_RAD)
        assert lockstep.plant.body.torques_nm == [0.0, 0.0, 0.0]
    record = run_tick(lockstep, 30.0, -30.0, 30.0)
    assert (record.tick, record.torques_nm) == (0, (30.0, -30.0, 30.0))
    assert record.angles_rad == POSTURE_RAD
    assert all(q != q0 for q, q0 in zip(lockstep.plant.body.angles_rad, POSTURE_RAD, strict=True))


def test_the_warm_up_leaves_no_trace() -> None:
    """Runs with and without a warm-up are bit-identical from tick 0."""
    with_warm_up, without = plant(warm_up_ticks=7), plant()
    for _ in range(7):
        run_tick(with_warm_up, 30.0, -30.0, 30.0)
    for torques in TORQUES_NM * 5:
        record, other = run_tick(with_warm_up, *torques), run_tick(without, *torques)
        assert record[:-3] == other[:-3]
        assert record.answers == other.answers


def test_a_board_reads_only_its_own_sensors() -> None:
    """Every joint has its sensors; only the hip has the IMU and only the ankle the force plate."""
    lockstep = plant()
    run_tick(lockstep, 20.0, -10.0, 5.0)
    body = lockstep.plant.body
    frames = list(open_tick(lockstep).values())
    for board, observation in enumerate(frames):
        assert (observation.run_id, observation.incarnation, observation.tick) == (RUN, 1, 1)
        assert observation.readings.joint_rad == body.angles_rad[board]
        assert observation.readings.joint_rad_s == body.rates_rad_s[board]
        assert observation.readings.joint_torque_nm == (20.0, -10.0, 5.0)[board]
    assert (
        [o.readings.imu_rad for o in frames[:2]]
        == [o.readings.imu_rad_s for o in frames[:2]]
        == [0.0, 0.0]
    )
    assert (
        frames[2].readings.imu_rad == body.angles_rad[0] + body.angles_rad[1] + body.angles_rad[2]
    )
    assert (
        frames[2].readings.imu_rad_s
        == body.rates_rad_s[0] + body.rates_rad_s[1] + body.rates_rad_s[2]
    )
    assert [(o.readings.foot_force_n, o.readings.foot_cop_m) for o in frames[1:]] == [
        (0.0, 0.0)
    ] * 2
    assert (frames[0].readings.foot_force_n, frames[0].readings.foot_cop_m) == (
        body.foot_force_n,
        body.foot_cop_m,
    )


def test_an_observation_reveals_nothing_of_other_joints() -> None:
    """The knee has no IMU or force plate, so its observation is independent of other joints."""
    original, changed = plant(), plant()
    changed.plant.body.angles_rad = [0.7, POSTURE_RAD[1], -0.4]
    changed.plant.body.rates_rad_s = [1.0, 0.0, -2.0]
    changed.plant.body.torques_nm = [9.0, 0.0, -9.0]
    changed.plant.body.foot_force_n = 1.0
    frames, changed_frames = list(original.open()), list(changed.open())
    assert frames[1] == changed_frames[1]
    assert frames[0] != changed_frames[0]
    assert frames[2] != changed_frames[2]


def test_the_roster_names_mechanical_neighbours_only() -> None:
    """Each entry also has the last tick that the neighbour completed (S5)."""
    lockstep = plant()
    before = open_tick(lockstep).values()
    assert [len(o.neighbours) for o in before] == [1, 2, 1]
    assert {n for o in before for n in o.neighbours} == {Neighbour(1, NO_TICK, 1)}
    finish_tick(lockstep)
    assert {n for o in open_tick(lockstep).values() for n in o.neighbours} == {Neighbour(1, 0, 1)}


def test_a_run_completes_after_its_ticks() -> None:
    lockstep = plant(warm_up_ticks=2, ticks=3)
    records = []
    while not lockstep.plant.over:
        records.append(run_tick(lockstep, -20.0, -10.0, -10.0))
    assert [record.tick for record in records] == [-2, -1, 0, 1, 2]
    outcome = lockstep.plant.outcome(0.5)
    assert (outcome.tick, outcome.ending, outcome.wall_s) == (3, COMPLETE, 0.5)
    assert outcome.angles_rad == tuple(lockstep.plant.body.angles_rad)


def test_a_fall_ends_the_run_and_is_its_termination_reason() -> None:
    """S21: a fall takes precedence over any other reason for an early end."""
    lockstep = plant()
    while not lockstep.plant.over:
        run_tick(lockstep, 50.0, 50.0, 50.0)
    assert lockstep.plant.tick < 1000
    assert lockstep.plant.outcome(0.0).ending == FELL
    assert lockstep.plant.outcome(0.0, "stopped").ending == FELL
    assert plant().plant.outcome(0.0, "stopped").ending == "stopped"


def test_a_push_acts_for_exactly_its_ticks() -> None:
    """The first push covers ticks 3 to 5. Pushes add up and are recorded when they begin."""
    pushes: list[tuple[int, Command]] = [
        (3, Push(HIP, 40.0, 3)),
        (4, Push(HIP, -10.0, 1)),
        (4, Push(KNEE, 5.0, 2)),
    ]
    lockstep = plant(events=pushes)
    forces, begun = [], []
    for _ in range(9):
        record = run_tick(lockstep)
        forces.append(tuple(lockstep.plant.body.loads.forces_n[1:]))
        begun += [(record.tick, event) for event in events_of(record, "push")]
    assert forces[:3] == [(0.0, 0.0)] * 3
    assert forces[3:7] == [(0.0, 40.0), (0.0, 30.0), (5.0, 40.0), (5.0, 0.0)]
    assert forces[7:] == [(0.0, 0.0)] * 2
    # Only one command runs per tick, so the second one for tick 4 moves to tick 5.
    assert begun == [(3, [HIP, 40.0, 3]), (4, [HIP, -10.0, 1]), (5, [KNEE, 5.0, 2])]


def test_a_push_moves_the_body_from_its_tick_on() -> None:
    pushed, control = plant(events=[(3, Push(HIP, 40.0, 2))]), plant()
    for tick in range(6):
        record, other = run_tick(pushed), run_tick(control)
        assert (record.angles_rad == other.angles_rad) == (tick <= 3)


def test_the_ankle_angle_is_relative_to_the_tilting_support() -> None:
    """With a limp ankle, the tilt changes the encoder's reading but not that of the trunk's IMU."""
    stimulus = RaisedCosine(0.2, None)
    tilted, level = plant(events=[(3, Tilt(0.01, stimulus))]), plant()
    for tick in range(12):
        observations, reference = open_tick(tilted), open_tick(level)
        tilt_rad = 0.01 * stimulus.at((tick - 3) * 1e-3).value
        assert tilted.plant.body.support.tilt_rad == tilt_rad
        from_support_rad = observations[ANKLE].readings.joint_rad + tilt_rad
        assert from_support_rad == pytest.approx(reference[ANKLE].readings.joint_rad, abs=1e-9)
        imu_rad = observations[HIP].readings.imu_rad
        assert imu_rad == pytest.approx(reference[HIP].readings.imu_rad, abs=1e-9)
        assert (observations[ANKLE].readings == reference[ANKLE].readings) == (tick <= 3)
        finish_tick(tilted)
        finish_tick(level)


def test_the_support_is_level_during_warm_up_and_keeps_its_final_position() -> None:
    lockstep = plant(warm_up_ticks=3, events=[(0, Translation(0.02, RaisedCosine(0.01, None)))])
    lockstep.plant.apply_command(Tilt(0.01, RaisedCosine(0.01, None)))
    for _ in range(3):
        run_tick(lockstep)
        assert lockstep.plant.body.support is LEVEL
    for _ in range(15):
        run_tick(lockstep)
    support = lockstep.plant.body.support
    assert (support.tilt_rad, support.tilt_rad_s) == (0.01, 0.0)
    assert (support.translation_m, support.translation_m_s) == (0.02, 0.0)


def test_the_fall_message_names_the_undriven_joints() -> None:
    """S21: one joint has no board, and the other's board has not started to drive."""
    lockstep = plant(unattended=PASSIVE)
    run_tick(lockstep)
    lockstep.remove(KNEE, "died")
    run_tick(lockstep)
    lockstep.remove(HIP, "died")
    run_tick(lockstep)
    lockstep.plant.admit(HIP, 2)
    while not lockstep.plant.over:
        open_tick(lockstep)
        reply(lockstep, HIP, 0.0, State.SYNCING)
        finish_tick(lockstep)
    outcome = lockstep.plant.outcome(0.0)
    assert outcome.undriven == (
        UndrivenJoint("knee", 1, "passive", has_board=False),
        UndrivenJoint("hip", 2, "passive", has_board=True),
    )
    line = last_line(outcome._replace(ending=FELL, tick=3840), 1e-3)
    assert line == (
        "fell at 3.84 s; knee had had no board since 0.00 s and was passive;"
        " hip had not been driven since 0.00 s and was passive"
    )


def test_the_fall_message_of_a_complete_robot_has_only_the_time() -> None:
    lockstep = plant()
    while not lockstep.plant.over:
        run_tick(lockstep, 50.0, 50.0, 50.0)
    outcome = lockstep.plant.outcome(0.0)
    assert outcome.undriven == ()
    assert last_line(outcome, 1e-3) == f"fell at {outcome.tick / 1000:.2f} s"


def test_sides_are_recorded_when_they_change() -> None:
    """The middle board first leaves between two ticks, and later dies during a tick."""
    lockstep = plant()
    assert events_of(run_tick(lockstep), "sides") == []
    lockstep.remove(KNEE, "unplugged")
    assert events_of(run_tick(lockstep), "sides") == [[[[ANKLE], [HIP]]]]
    assert events_of(run_tick(lockstep), "sides") == []
    lockstep.plant.admit(KNEE, 2)
    assert events_of(run_tick(lockstep), "sides") == [[[[ANKLE, KNEE, HIP]]]]
    open_tick(lockstep)
    lockstep.remove(KNEE, "died")
    assert events_of(finish_tick(lockstep), "sides") == []
    assert events_of(run_tick(lockstep), "sides") == [[[[ANKLE], [HIP]]]]


def test_a_scheduled_midway_unplug_removes_only_its_board_after_the_tick_has_opened() -> None:
    lockstep = plant(events=[(0, MidwayUnplug(KNEE))])
    lockstep.plant.begin()
    lockstep.remove(KNEE, "unplugged")
    lockstep.remove(HIP, "died")
    assert lockstep.plant.roster.incarnations == [1, 1, 0]
    assert [board for board, _ in lockstep.open()] == [ANKLE]
    assert lockstep.plant.roster.incarnations == [1, 0, 0]
    assert MidwayDeparture(KNEE, "unplugged") in finish_tick(lockstep).events


def test_a_resumed_tick_awaits_only_present_boards_without_a_reply() -> None:
    lockstep = plant(present=(ANKLE, KNEE))
    observations = [lockstep.plant.observation(board) for board in (ANKLE, KNEE)]
    lockstep.resume([*observations, b""], [answer(0, 3.0), None, b""])
    assert lockstep.waiting_for == [KNEE]
    assert lockstep.observation(KNEE) == observations[KNEE]
    assert finish_tick(lockstep, 0.0, 4.0).torques_nm == (3.0, 4.0, 0.0)
    assert not lockstep.plant.rejected


def test_only_a_valid_first_reply_is_awaited() -> None:
    lockstep = plant()
    open_tick(lockstep)
    assert not lockstep.is_awaited(ANKLE, answer(1))
    assert lockstep.is_awaited(ANKLE, answer(0))
    assert reply(lockstep, ANKLE)
    assert not lockstep.is_awaited(ANKLE, answer(0))
    assert lockstep.plant.rejected == {Reason.TICK: 1}


def test_a_forwarded_frame_must_belong_to_this_run() -> None:
    lockstep = plant()
    assert lockstep.take_trace(KNEE, encode(HeardFrame(RUN, 1, HIP, b"frame")))
    assert not lockstep.take_trace(KNEE, encode(HeardFrame(OTHER_RUN, 1, HIP, b"frame")))
    assert lockstep.plant.telemetry.rejected[KNEE] == {Reason.RUN: 1}


def test_the_last_line_has_a_hint_after_divergence_and_no_time_after_a_stop() -> None:
    outcome = plant().plant.outcome(0.0, "stopped")._replace(tick=250)
    assert last_line(outcome, 0.001) == "stopped"
    line = last_line(outcome._replace(ending="diverged"), 0.001)
    assert "0.25 s" in line
    assert "run.substeps" in line


def test_a_waiver_does_not_complete_a_tick_of_a_new_board() -> None:
    lockstep = plant()
    open_tick(lockstep)
    observation = decode(Observation, lockstep.waive_frame(KNEE, ANKLE))
    assert observation.neighbours == (Neighbour(1, NO_TICK, 0),)
