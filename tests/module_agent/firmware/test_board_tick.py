"""One board's tick and epoch, in the order of S10 and S11."""

from math import cos, hypot, nan, sin, tau

import pytest

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.control.servo import Servo
from module_agent.firmware.controller import FaultError
from module_agent.firmware.sensing.kinematics import NO_MASS, add_segment
from protocol.robot.body_changes import SegmentOrder
from protocol.robot.bus import BusOrder
from protocol.robot.events import ReferenceOrder, encode_board_command
from protocol.robot.sensors import Readings
from protocol.robot.states import FaultCode, State
from protocol.wire.frames import NO_EPOCH, NO_TICK, LinkFrame, decode
from tests.module_agent.robot import (
    DELAY_TICKS,
    LINKS,
    PERIOD_TICKS,
    PROPORTIONAL,
    ROUNDS,
    THIGH,
    TRUNK,
    ZERO_READINGS,
    Robot,
    board,
    link,
    moving,
    observation,
    still,
    torque,
)


def test_warm_up_has_no_torque_and_no_election() -> None:
    """S8: normal barrier, torques 0, integrators 0, nothing elected."""
    robot = Robot()
    acts = robot.run(0)
    for act in (act for tick in acts.values() for act in tick):
        frame = torque(act)
        assert (frame.torque_nm, frame.state, frame.enabled) == (0.0, State.SYNCING, 1)
        assert frame.epoch == NO_EPOCH
    servos = [joint_board.servo for joint_board in robot.boards]
    assert [servo.integral_rad_s for servo in servos if isinstance(servo, Servo)] == [0.0] * 3


def test_tick_0_drives_on_the_sample_of_one_lumped_delay_ago() -> None:
    """S8: every delay line is full by then, including the ankle's, whose data takes two hops."""
    robot = Robot(gains=PROPORTIONAL)
    acts = robot.run(30)
    for tick in range(30):
        sample = tick - DELAY_TICKS
        trunk_rad, trunk_rate = moving(2, sample)[3:5]
        thigh = trunk_rad - moving(2, sample)[0], trunk_rate - 0.05
        shank = thigh[0] - moving(1, sample)[0], thigh[1] - 0.05
        supported = NO_MASS
        for segment, angle in zip(
            (TRUNK, THIGH, THIGH), ((trunk_rad, 0.1), thigh, shank), strict=True
        ):
            supported = add_segment(segment, *angle, supported)
        expected = [supported.sway_rad(), moving(1, sample)[0], trunk_rad]
        frames = [torque(act) for act in acts[tick]]
        assert [frame.state for frame in frames] == [State.RUNNING] * 3
        assert [frame.controlled_rad for frame in frames] == pytest.approx(expected, abs=1e-14)
        if tick < ROUNDS:
            expected_nm = [-100.0 * frame.controlled_rad for frame in frames]
            assert [frame.torque_nm for frame in frames] == expected_nm


def test_vote_sent_in_tick_k_is_consumed_in_k_plus_1() -> None:
    """S10, S11: the maximum travels one hop per tick from tick eT, and reaches all by eT + R."""
    robot = Robot(gains=PROPORTIONAL, sensors=still)
    acts = robot.run(PERIOD_TICKS + ROUNDS + 1)
    for epoch, start in enumerate((0, PERIOD_TICKS)):
        urgencies = [abs(torque(act).controlled_rad) for act in acts[start]]
        assert max(urgencies) == urgencies[2], "the hip is most urgent"
        sent = [[link(act) for act in acts[start + round_]] for round_ in range(ROUNDS + 1)]
        assert [[frame.candidate for frame in round_] for round_ in sent] == [
            [0, 1, 2],
            [max((0, 1), key=lambda i: urgencies[i]), 2, 2],
            [2, 2, 2],
        ]
        for round_, frames in enumerate(sent):
            for frame in frames:
                assert (frame.epoch, frame.round) == (epoch, round_)
                assert frame.urgency == urgencies[frame.candidate]


def test_all_are_enabled_before_the_first_latch_and_one_after_it() -> None:
    robot = Robot(sensors=still)
    acts = robot.run(3 * PERIOD_TICKS)
    enabled = {tick: [torque(act).enabled for act in acts[tick]] for tick in acts}
    assert all(enabled[tick] == [1, 1, 1] for tick in range(-DELAY_TICKS, ROUNDS))
    assert all(enabled[tick] == [0, 0, 1] for tick in range(ROUNDS, 3 * PERIOD_TICKS))


def test_the_servo_uses_the_new_y_in_the_tick_that_latches_it() -> None:
    """S10: the latch precedes the servo. A board that has just lost holds, so its error is 0."""
    acts = Robot(gains=PROPORTIONAL, sensors=still).run(ROUNDS + 1)
    before = [torque(act) for act in acts[ROUNDS - 1]]
    latched = [torque(act) for act in acts[ROUNDS]]
    assert all(frame.torque_nm == -100.0 * frame.controlled_rad != 0.0 for frame in before)
    assert [frame.torque_nm for frame in latched] == [0.0, 0.0, -100.0 * latched[2].controlled_rad]


def test_a_disabled_board_holds_the_sample_of_the_tick_that_disabled_it() -> None:
    """S11: it is not the sample of the epoch's first tick, and later epochs do not change it."""

    def sensors(index: int, tick: int) -> Readings:
        return moving(index, tick) if index != 2 else still(index, tick)

    acts = Robot(gains=PROPORTIONAL, sensors=sensors).run(3 * PERIOD_TICKS)
    held = torque(acts[ROUNDS][1]).controlled_rad
    for tick in range(ROUNDS, 3 * PERIOD_TICKS):
        knee = torque(acts[tick][1])
        assert knee.enabled == 0
        assert knee.torque_nm == -100.0 * (knee.controlled_rad - held)


def test_without_an_election_all_stay_enabled() -> None:
    """This is the original DEC."""
    lone = board(2, election=None)
    for tick in range(-DELAY_TICKS, 2 * PERIOD_TICKS):
        act = lone.tick(lone.decode_next(observation(2, tick, waits=0)))
        assert torque(act).enabled == 1
        assert link(act).epoch == NO_EPOCH


def test_receipts_identify_consumed_and_sent_frames() -> None:
    """S18, S22: a mask of the frames used, and the CRC of each frame sent."""
    robot = Robot()
    for tick, acts in robot.run(5).items():
        for act in acts:
            masks = [use.heard_mask for use in torque(act).links]
            assert masks == [int(tick > -DELAY_TICKS)] * len(act.links)
            sent = [use.sent_crc.to_bytes(4, "little") for use in torque(act).links]
            assert sent == [payload[-4:] for payload in act.links]
            for payload in act.links:
                last = tick - 1 if tick > -DELAY_TICKS else NO_TICK
                assert decode(LinkFrame, payload).heard_tick == last


def test_a_board_waits_for_frames_that_are_due_and_for_no_others() -> None:
    knee = board(1)
    first = knee.decode_next(observation(1, -DELAY_TICKS))
    assert knee.missing_link(first) is None, "no neighbour has completed a tick yet"
    knee.tick(first)
    second = knee.decode_next(observation(1, 1 - DELAY_TICKS))
    assert knee.missing_link(second) == 0
    robot = Robot()
    robot.tick(-DELAY_TICKS)
    for receiver, link_index, payload in robot.delivered[0]:
        if receiver == 1:
            assert knee.missing_link(second) is not None
            knee.receive(link_index, payload)
    assert knee.missing_link(second) is None
    idle = knee.decode_next(observation(1, 1 - DELAY_TICKS, waits=0))
    assert board(1).missing_link(idle) is None


def test_board_that_is_disabled_again_holds_the_new_value() -> None:
    """The knee is disabled in epochs 0 and 2, and enabled in between."""

    def sensors(index: int, tick: int) -> Readings:
        rad_per_tick = tau / (2 * PERIOD_TICKS)
        if index == 1:
            return ZERO_READINGS._replace(joint_rad=0.3 + 0.001 * tick, joint_rad_s=1.0)
        swing = (
            0.45 * (1.0 + cos(rad_per_tick * tick)),
            -450.0 * rad_per_tick * sin(rad_per_tick * tick),
        )
        return (
            ZERO_READINGS._replace(imu_rad=swing[0], imu_rad_s=swing[1])
            if index == 2
            else ZERO_READINGS
        )

    acts = Robot(gains=PROPORTIONAL, sensors=sensors).run(3 * PERIOD_TICKS)
    latches = [epoch * PERIOD_TICKS + ROUNDS for epoch in range(3)]
    assert [torque(acts[tick][1]).enabled for tick in latches] == [0, 1, 0]
    for tick in (latches[0], latches[2]):
        held = torque(acts[tick][1]).controlled_rad
        later = torque(acts[tick + 10][1])
        assert later.torque_nm == -100.0 * (later.controlled_rad - held) != 0.0


def test_supported_mass_is_sent_downwards_only() -> None:
    """The hip sends the trunk down, and the knee sends trunk and thigh. Only orientations go up."""
    for acts in Robot().run(3).values():
        ankle, knee, hip = acts
        if torque(hip).state == State.RUNNING:
            assert link(knee).mass_kg == LINKS[1].mass_kg + LINKS[2].mass_kg
        from_hip = link(hip)
        assert from_hip.mass_kg == LINKS[2].mass_kg
        assert hypot(from_hip.com_x_m, from_hip.com_y_m) == pytest.approx(LINKS[2].com_m, abs=1e-15)
        for upwards in (link(ankle), link(knee, 1)):
            assert upwards[12:17] == (0.0,) * 5


def test_a_replaced_segment_changes_the_mass_that_a_board_sends():
    robot = Robot(sensors=still)
    robot.run(0)
    acts = robot.tick(0, {2: encode_board_command(SegmentOrder(12.0, 0.5, 0.25, 0.2))})
    assert link(acts[2]).mass_kg == 12.0


def test_a_bus_order_passes_on_its_command():
    hip = board(2, on_bus=True)
    hip.apply_command(
        encode_board_command(BusOrder((1,), encode_board_command(ReferenceOrder(0.25))))
    )
    assert hip.reference_rad == 0.25


def test_a_board_whose_rule_fails_enters_no_urgency():
    class Failing:
        def vote(self, _now):
            raise FaultError(FaultCode(1), summary="broken", trace="")

    robot = Robot(sensors=still)
    robot.boards[0].election.rule = Failing()
    acts = robot.run(ROUNDS + 1)
    assert link(acts[0][0]).urgency == 0.0
    assert [torque(act).enabled for act in acts[ROUNDS]] == [0, 0, 1]


def test_a_leader_that_was_in_the_safe_state_must_win_again():
    def failing(index, tick):
        readings = still(index, tick)
        return readings._replace(joint_rad=nan) if index == 2 and 10 <= tick < 50 else readings

    acts = Robot(sensors=failing, election=ElectionConfig(500, ROUNDS, keeps_last=False)).run(150)
    hip = [torque(acts[tick][2]) for tick in (5, 55, 149)]
    assert [(frame.state, frame.enabled) for frame in hip] == [
        (State.RUNNING, 1),
        (State.SAFE, 0),
        (State.RUNNING, 0),
    ]
