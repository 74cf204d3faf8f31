"""A board's admission (S8, S11), input validation, locality and determinism."""

from typing import Any

import msgpack
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.firmware import RepeatedObservationError, ReplacedError
from protocol.robot.sensors import Readings
from protocol.robot.states import COUNTERS, Counters, State
from protocol.wire.frames import (
    NO_EPOCH,
    NO_TICK,
    VERSION,
    LinkFrame,
    Observation,
    ProtocolError,
    Reason,
    decode,
    encode,
    seal,
)
from tests.module_agent.robot import (
    DELAY_TICKS,
    PERIOD_TICKS,
    PROPORTIONAL,
    ROUNDS,
    RUN,
    Robot,
    board,
    moving,
    observation,
    still,
    torque,
)


def test_a_board_admitted_late_starts_disabled_and_drives_when_its_delay_line_is_full() -> None:
    """S11, S17: y = 0 and 0 N m until synced; then it holds until an epoch elects it."""
    hip, admitted = board(2, PROPORTIONAL), PERIOD_TICKS + 5
    synced = admitted + DELAY_TICKS
    enabled_at = 2 * PERIOD_TICKS + ROUNDS
    for tick in range(admitted, enabled_at + 1):
        frame = torque(hip.tick(hip.decode_next(observation(2, tick, waits=0))))
        assert frame.state == (State.SYNCING if tick < synced else State.RUNNING)
        assert frame.enabled == (tick == enabled_at)
        assert frame.epoch == (NO_EPOCH if tick < 2 * PERIOD_TICKS else 2)
        if tick <= synced:
            assert frame.torque_nm == 0.0, "syncing, then holding the first sample"
        elif tick < enabled_at:
            held = moving(2, admitted)[3]
            assert frame.torque_nm == pytest.approx(-100.0 * (frame.controlled_rad - held))
    assert frame.torque_nm == -100.0 * frame.controlled_rad


def _for_hip(tick: int, **changes: Any) -> bytes:
    return encode(decode(Observation, observation(2, tick))._replace(**changes))


@pytest.mark.parametrize("first_tick", range(PERIOD_TICKS - DELAY_TICKS, PERIOD_TICKS + 3))
def test_syncing_board_does_not_compete(first_tick: int) -> None:
    """S11: without a sample it has no urgency. Its first epoch is the first after syncing."""
    knee = board(1)
    synced_tick = first_tick + DELAY_TICKS
    first_epoch_tick = -(-synced_tick // PERIOD_TICKS) * PERIOD_TICKS
    for tick in range(first_tick, first_epoch_tick + 1):
        frame = torque(knee.tick(knee.decode_next(observation(1, tick, waits=0))))
        assert (frame.state == State.SYNCING) == (tick < synced_tick)
        assert (frame.epoch == NO_EPOCH) == (tick < first_epoch_tick)


def test_an_observation_for_another_incarnation_ends_this_one() -> None:
    for incarnation in (2, 0):
        with pytest.raises(ReplacedError):
            board(2).decode_next(_for_hip(0, incarnation=incarnation))


@pytest.mark.parametrize("tick", [-DELAY_TICKS, 2, 5, 400, NO_TICK])
def test_any_but_the_next_tick_is_rejected(tick: int) -> None:
    hip = board(2)
    hip.tick(hip.decode_next(_for_hip(3)))
    with pytest.raises(ProtocolError) as rejected:
        hip.decode_next(_for_hip(tick))
    assert rejected.value.reason is Reason.TICK
    assert hip.decode_next(_for_hip(4)).tick == 4


def test_repeated_observation_requests_a_retransmission() -> None:
    """The plant retransmits on a timer, so this is not counted as a rejection."""
    hip = board(2)
    hip.tick(hip.decode_next(_for_hip(3)))
    with pytest.raises(RepeatedObservationError):
        hip.decode_next(_for_hip(3))
    assert not hip.rejected


def test_invalid_observation_is_rejected_with_its_reason() -> None:
    cases = {
        Reason.SIZE: b"",
        Reason.CORRUPT: _for_hip(0)[:-1] + b"\x00",
        Reason.RUN: _for_hip(0, run_id=RUN + 1, incarnation=9),
        Reason.RANGE: _for_hip(0, neighbours=()),
        Reason.MALFORMED: board(2).tick(board(2).decode_next(_for_hip(0))).torque,
    }
    for reason, payload in cases.items():
        with pytest.raises(ProtocolError) as rejected:
            board(2).decode_next(payload)
        assert rejected.value.reason is reason


def test_a_board_never_sees_another_boards_sensors() -> None:
    """The knee forwards a change at the hip one tick later, and the ankle uses it after its delay.

    If the ankle had access to the trunk's sensor, its output would differ in the tick of the
    change.
    """
    change_tick = 20

    def nudged(index: int, tick: int) -> Readings:
        sensed = moving(index, tick)
        if index != 2 or tick != change_tick:
            return sensed
        return sensed._replace(imu_rad=sensed.imu_rad + 0.01)

    plain, changed = Robot().run(change_tick + 20), Robot(sensors=nudged).run(change_tick + 20)
    differs = {
        index: next(tick for tick in plain if plain[tick][index] != changed[tick][index])
        for index in range(3)
    }
    assert differs == {2: change_tick, 1: change_tick + 1, 0: change_tick + DELAY_TICKS}


def test_readings_of_absent_sensors_are_ignored() -> None:
    """The knee ignores IMU and force plate values in its observation."""

    def strays(index: int, tick: int) -> Readings:
        sensed = moving(index, tick)
        if index == 2:
            return sensed
        return sensed._replace(imu_rad=0.9, imu_rad_s=0.9, foot_force_n=9.0, foot_cop_m=9.0)

    assert Robot(sensors=strays).run(20) == Robot().run(20)


@settings(max_examples=25, deadline=None, derandomize=True)
@given(st.randoms(use_true_random=False))
def test_output_is_independent_of_frame_order_and_duplicates(rng: Any) -> None:
    """Each tick's frames are shuffled, repeated, and mixed with those of the previous tick."""
    ticks = range(-DELAY_TICKS, 2 * PERIOD_TICKS)
    robot = Robot()
    expected = [acts[1] for acts in robot.run(ticks.stop).values()]
    knee = board(1)
    old: list[tuple[int, bytes]] = []
    for tick, act, delivered in zip(ticks, expected, robot.delivered, strict=True):
        assert knee.tick(knee.decode_next(observation(1, tick))) == act
        new = [
            (link_index, payload) for receiver, link_index, payload in delivered if receiver == 1
        ]
        arrivals = new * rng.randint(1, 3) + old
        rng.shuffle(arrivals)
        for link_index, payload in arrivals:
            knee.receive(link_index, payload)
        old = new


def test_two_runs_are_bit_identical() -> None:
    assert Robot().run(100) == Robot().run(100)


@pytest.mark.parametrize("silent_from", [0, 30])
def test_isolated_board_degrades_and_recovers(silent_from: int) -> None:
    """S9: the torque stays finite through each fallback state, and the board then recovers."""
    robot = Robot()
    knee, back = board(1), silent_from + 60
    states = {}
    for tick in range(-DELAY_TICKS, back + 2 * DELAY_TICKS):
        robot.tick(tick)
        frame = torque(knee.tick(knee.decode_next(observation(1, tick))))
        assert abs(frame.torque_nm) < 1e3
        states[tick] = State(frame.state)
        for receiver, link_index, payload in robot.delivered[-1]:
            if receiver == 1 and not silent_from <= tick < back:
                knee.receive(link_index, payload)
    first_missing = silent_from + DELAY_TICKS  # The first missing sample is due.
    order = [states[tick] for tick in range(first_missing - 1, first_missing + 27)]
    assert order == [
        State.RUNNING,
        *[State.HOLDING] * 5,
        *[State.EXTRAPOLATING] * 20,
        *[State.RECKONING] * 2,
    ]
    assert states[back + 2 * DELAY_TICKS - 1] is State.RUNNING


def _invalid_frames() -> dict[str, tuple[bytes, int]]:
    """Return an invalid frame for each rejection counter, and how often to send it."""
    valid = decode(LinkFrame, Robot().tick(-DELAY_TICKS)[0].links[0])
    damaged = bytearray(encode(valid))
    damaged[5] ^= 1
    return {
        "refused_size": (b"", 2),
        "refused_corrupt": (bytes(damaged), 3),
        "refused_version": (seal(msgpack.packb((VERSION + 1, 2, ()))), 4),
        "refused_malformed": (seal(msgpack.packb((VERSION, 2, ()))), 5),
        "refused_run": (encode(valid._replace(run_id=RUN + 1)), 6),
        "refused_incarnation": (encode(valid._replace(incarnation=0)), 7),
        "refused_tick": (encode(valid._replace(tick=-DELAY_TICKS)), 8),
        "refused_range": (encode(valid._replace(tick=7, candidate=3)), 9),
    }


def test_each_counter_counts_its_event_and_is_reported() -> None:
    """The knee receives both neighbours until tick 9 and none afterwards.

    Its encoder jumps for 3 ticks, and is stuck for the last 4 while its rate is non-zero.
    """

    def sensed(index: int, tick: int) -> Readings:
        true = still(index, tick)
        if 40 <= tick < 43:
            return true._replace(joint_rad=1.0)
        return true._replace(joint_rad_s=0.2) if tick >= end_tick - 4 else true

    robot, end_tick = Robot(sensors=still), 2 * PERIOD_TICKS
    robot.run(9)
    knee = robot.boards[1]
    for payload, times in _invalid_frames().values():
        for link_index in range(times):
            knee.receive(link_index % 2, payload)
    knee.apply_command(b"no command")
    reported = {}
    for tick in range(9, end_tick):
        frame = torque(knee.tick(knee.decode_next(observation(1, tick, sensed, waits=0))))
        name = COUNTERS[frame.counter]
        assert frame.counted == getattr(knee.diagnostics.counters, name)
        reported[name] = frame.counted
    newest = 8 - 1  # The hip's frame of tick 8 carries the sample of the same tick.
    held_from = newest + 1 + DELAY_TICKS + 1
    expected = {name: times for name, (_, times) in _invalid_frames().items()}
    expected |= {"held_ticks": 5, "extrapolated_ticks": 20, "incomplete_epochs": 1}
    expected |= {"reckoned_ticks": end_tick - held_from - 25, "refused_malformed": 5 + 1}
    expected |= {"inconsistent_samples": 3, "stuck_samples": 4}
    assert knee.diagnostics.counters == Counters(**expected)
    assert set(reported) == set(COUNTERS)
