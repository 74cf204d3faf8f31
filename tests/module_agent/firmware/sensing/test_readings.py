"""A bad reading is replaced by the last good one for 10 ticks; then the sensors count as failed."""

from collections.abc import Callable
from math import inf, nan

import pytest

from module_agent.firmware.sensing.body_view import AngleAndRate, MeasuredAngles
from module_agent.firmware.sensing.plausibility import RAD_MAX, RAD_S_MAX
from module_agent.firmware.sensing.readings import HOLD_TICKS_MAX, RECOVERY_TICKS, Sensing
from protocol.robot.sensors import Readings
from protocol.robot.states import COUNTERS, State
from protocol.wire.frames import LinkFrame, Observation, decode, encode
from tests.module_agent.robot import (
    DELAY_TICKS,
    PERIOD_TICKS,
    PROPORTIONAL,
    ROUNDS,
    Robot,
    board,
    link,
    moving,
    observation,
    still,
    torque,
)

JOINT = {"joint_rad", "joint_rad_s"}
INVALID_READINGS = [
    (field, value)
    for field in ("joint_rad", "joint_rad_s", "imu_rad", "imu_rad_s")
    for value in (nan, inf, -inf, 1e4, -1e4, 1e300)
]


def observed(tick: int, **changes: float) -> Observation:
    return with_readings(decode(Observation, observation(2, tick)), **changes)


def with_readings(true: Observation, **changes: float) -> Observation:
    return true._replace(readings=true.readings._replace(**changes))


def hip() -> Sensing:
    return Sensing(tick_s=1e-3, has_imu=True)


def good(tick: int) -> MeasuredAngles:
    true = moving(2, tick)
    return MeasuredAngles(
        AngleAndRate(true.joint_rad, true.joint_rad_s), AngleAndRate(true.imu_rad, true.imu_rad_s)
    )


@pytest.mark.parametrize(("field", "value"), INVALID_READINGS)
def test_invalid_reading_is_never_used(field: str, value: float) -> None:
    sensing = hip()
    assert sensing.read(observed(5)) == good(5)
    assert sensing.read(observed(6, **{field: value})) == good(5)
    assert sensing.implausible_samples + sensing.inconsistent_samples == 1
    assert sensing.read(observed(7)) == good(7)
    assert sensing.safe


@pytest.mark.parametrize("sign", [1.0, -1.0])
def test_the_largest_plausible_readings_are_used(sign: float) -> None:
    for field, limit in (("joint_rad", RAD_MAX), ("imu_rad_s", RAD_S_MAX)):
        sensing = hip()
        sensing.read(observed(5, **{field: sign * limit}))
        assert sensing.implausible_samples == 0
        sensing = hip()
        sensing.read(observed(5, **{field: sign * 1.0001 * limit}))
        assert sensing.implausible_samples == 1


def test_held_reading_is_safe_for_ten_ticks() -> None:
    sensing = hip()
    sensing.read(observed(0))
    safe = []
    for tick in range(1, 30):
        assert sensing.read(observed(tick, joint_rad=nan)) == good(0)
        safe.append(sensing.safe)
    assert safe == [True] * HOLD_TICKS_MAX + [False] * (29 - HOLD_TICKS_MAX)
    assert sensing.implausible_samples == 29


def test_failed_sensors_recover_after_consecutive_good_readings() -> None:
    sensing = hip()
    for tick in range(20):
        sensing.read(observed(tick, **({} if tick == 0 else {"joint_rad": nan})))
    assert not sensing.safe
    for tick in range(20, 20 + RECOVERY_TICKS - 1):
        assert sensing.read(observed(tick)) == good(0), "readings are not used before recovery"
    sensing.read(observed(20 + RECOVERY_TICKS - 1, imu_rad=nan))
    first = 20 + RECOVERY_TICKS
    for tick in range(first, first + RECOVERY_TICKS):
        assert not sensing.safe
        sensing.read(observed(tick))
    assert sensing.safe
    assert sensing.read(observed(first + RECOVERY_TICKS))[:2] == good(first + RECOVERY_TICKS)[:2]


def test_good_reading_resets_the_hold_time() -> None:
    """Ten bad readings followed by one good one, repeatedly, never make the sensors unsafe."""
    sensing = hip()
    for tick in range(100):
        sensing.read(observed(tick, **({} if tick % 11 == 0 else {"imu_rad": inf})))
        assert sensing.safe
    assert sensing.implausible_samples == 90


def slowly(tick: int, **changes: float) -> Observation:
    """Return readings that change so slowly that a stuck angle does not look like a jump."""
    turned = Readings(0.2e-3 * tick, 0.2, 0.0, 0.1e-3 * tick, 0.1, 0.0, 0.0, 0.0, 9.81)
    return observed(tick)._replace(readings=turned._replace(**changes))


@pytest.mark.parametrize(
    ("fault", "counted"),
    [
        (lambda _tick: {"joint_rad": nan}, (4, 0, 0)),
        (lambda _tick: {"imu_rad_s": inf}, (4, 0, 0)),
        (lambda tick: {"joint_rad": 1.0 + 0.2e-3 * tick}, (0, 4, 0)),
        (lambda tick: {"imu_rad": 1.0 + 0.1e-3 * tick}, (0, 4, 0)),
        (lambda _tick: {"joint_rad": 0.2e-3 * 29}, (0, 0, 4)),
        (lambda _tick: {"joint_rad": nan, "imu_rad": 1.0}, (4, 0, 0)),
    ],
    ids=["no joint", "no imu", "joint jumps", "imu jumps", "joint is stuck", "the worse counts"],
)
def test_each_fault_increments_its_own_counter(
    fault: Callable[[int], dict[str, float]], counted: tuple[int, int, int]
) -> None:
    """A fault is counted for as long as it lasts, and no longer."""
    sensing = hip()
    for tick in range(60):
        sensing.read(slowly(tick, **(fault(tick) if 30 <= tick < 34 else {})))
    counts = sensing.implausible_samples, sensing.inconsistent_samples, sensing.stuck_samples
    assert counts == counted


FAULT_START, FAULT_END = 2 * PERIOD_TICKS + 10, 3 * PERIOD_TICKS + 10


def _fails(index: int, tick: int) -> Readings:
    """Return readings in which the hip wins, and then its encoder fails for one epoch."""
    sensed = still(index, tick)
    broken = index == 2 and FAULT_START <= tick < FAULT_END
    return sensed._replace(joint_rad=nan) if broken else sensed


@pytest.mark.parametrize("wrong_rad", [3.0, -90.0])
def test_wrong_first_reading_does_not_delay_recovery(wrong_rad: float) -> None:
    """The first reading cannot be checked, but it is discarded as a reference after the failure."""
    sensing = hip()
    sensing.read(observed(0, joint_rad=wrong_rad))
    ticks = HOLD_TICKS_MAX + 1 + RECOVERY_TICKS
    usable = [sensing.read(observed(tick)) == good(tick) for tick in range(1, ticks + 2)]
    assert usable == [False] * ticks + [True]


def test_board_with_failed_sensors_stops_driving_and_is_elected_after_recovery() -> None:
    """The other boards elect one of themselves from the next epoch on.

    The board drives again when its sensors have recovered and its delay line has refilled.
    """
    acts = Robot(gains=PROPORTIONAL, sensors=_fails).run(6 * PERIOD_TICKS)
    unsafe = range(FAULT_START + HOLD_TICKS_MAX, FAULT_END + RECOVERY_TICKS - 1 + DELAY_TICKS)
    for tick in range(6 * PERIOD_TICKS):
        frame = torque(acts[tick][2])
        assert (frame.state == State.SAFE) == (tick in unsafe)
        if tick in unsafe:
            assert (frame.torque_nm, frame.enabled) == (0.0, 0)
    hip = [torque(acts[tick][2]).enabled for tick in range(6 * PERIOD_TICKS)]
    latch = 5 * PERIOD_TICKS + ROUNDS
    assert hip[ROUNDS : unsafe.start] == [1] * (unsafe.start - ROUNDS)
    assert hip[unsafe.start : latch] == [0] * (latch - unsafe.start)
    assert hip[latch:] == [1] * (6 * PERIOD_TICKS - latch)
    for tick in range(3 * PERIOD_TICKS + ROUNDS, latch):
        assert sum(torque(act).enabled for act in acts[tick][:2]) == 1


def test_output_is_always_finite() -> None:
    """The torque, the urgency and the link frames stay finite for any sensor reading."""
    for acts in Robot(sensors=_fails).run(4 * PERIOD_TICKS).values():
        for act in acts:
            assert abs(torque(act).torque_nm) < 1e6
            for link_index in range(len(act.links)):
                assert all(abs(x) < 1e6 for x in link(act, link_index) if isinstance(x, float))


def test_implausible_samples_are_reported_to_the_plant() -> None:
    hip, counted = board(2), {}
    for tick in range(-DELAY_TICKS, 30):
        payload = observation(2, tick, waits=0)
        if 0 <= tick < 4:
            payload = encode(with_readings(decode(Observation, payload), imu_rad=nan))
        frame = torque(hip.tick(hip.decode_next(payload)))
        assert frame.counter == tick % len(COUNTERS)
        counted[COUNTERS[frame.counter]] = frame.counted
    assert set(counted) == set(COUNTERS), "each counter in turn"
    assert counted["implausible_samples"] == 4
    assert counted["refused_corrupt"] == 0


@pytest.mark.parametrize("sensor", ["imu_rad", "imu_rad_s", "foot_force_n", "foot_cop_m"])
def test_nan_in_the_first_sample_does_not_spread(sensor: str) -> None:
    """An upright body at rest is substituted for it."""
    hip, changes = board(2), {sensor: nan}
    first = observed(-DELAY_TICKS, **changes)
    frame = decode(LinkFrame, hip.tick(hip.decode_next(encode(first))).links[0])
    assert all(abs(x) < 1e6 for x in frame if isinstance(x, float))
