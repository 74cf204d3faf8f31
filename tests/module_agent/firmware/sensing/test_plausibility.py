"""Plausibility checks flag faulty sensors and never flag working ones."""

from collections.abc import Callable
from math import cos, inf, nan, sin

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.sensing.plausibility import (
    FINE,
    RAD_MAX,
    RAD_S_MAX,
    STUCK_RAD,
    STUCK_TICKS,
    WINDOW_TICKS,
    AngleChecker,
    AngleSpec,
    ReadingVerdict,
)
from protocol.robot.random_hash import RandomStream

TICK_S = 1e-3
PROPERTY = settings(max_examples=60, deadline=None, derandomize=True)
EXACT = AngleSpec()
JUMP_NM = 10.0
STEP_14_BITS_RAD = 2.0 * 3.14159265 / 2**14
Motion = Callable[[int], tuple[float, float]]


def swing(amplitude_rad: float = 0.3, rad_s: float = 6.0) -> Motion:
    """Return a sinusoidal angle and its rate as a function of the tick."""

    def reading(tick: int) -> tuple[float, float]:
        phase = rad_s * tick * TICK_S
        return amplitude_rad * sin(phase), amplitude_rad * rad_s * cos(phase)

    return reading


def still(_tick: int) -> tuple[float, float]:
    return 0.2, 0.0


def verdicts(
    motion: Motion,
    ticks: int,
    spec: AngleSpec = EXACT,
    cross_check: Callable[[int], float] = float,
) -> list[ReadingVerdict]:
    angle = AngleChecker(spec, tick_s=TICK_S)
    return [angle.check(tick, *motion(tick), cross_check(tick)) for tick in range(ticks)]


def broken(motion: Motion, since: int, until: int, fault: Motion) -> Motion:
    return lambda tick: fault(tick) if since <= tick < until else motion(tick)


@PROPERTY
@given(amplitude=st.floats(0.01, 1.5), rad_s=st.floats(0.1, 25.0))
def test_exact_sensor_passes_for_any_motion(amplitude: float, rad_s: float) -> None:
    assert set(verdicts(swing(amplitude, rad_s), 500)) == {FINE}


@pytest.mark.parametrize("wobble_nm", [0.0, 1e-9])
def test_motionless_body_is_not_flagged_as_stuck(wobble_nm: float) -> None:
    """This holds for any duration, and also if the torque changes in its last digits."""
    results = verdicts(still, 3000, cross_check=lambda tick: 5.0 + wobble_nm * (tick % 7))
    assert set(results) == {FINE}


def test_sudden_braking_is_not_flagged() -> None:
    """The rate drops to 0 within a tick, and the angle advances until that moment."""

    def stopped(tick: int) -> tuple[float, float]:
        return (0.008 * tick, 8.0) if tick < 100 else (0.008 * 99 + 0.003, 0.0)

    assert set(verdicts(stopped, 300, cross_check=lambda _: 0.0)) == {FINE}


@pytest.mark.parametrize("step_rad", [STEP_14_BITS_RAD, 0.01, 0.1])
@pytest.mark.parametrize("rad_s", [0.01, 0.3, 6.0])
def test_quantised_encoder_is_not_flagged(step_rad: float, rad_s: float) -> None:
    motion = swing(0.5, rad_s)

    def measured(tick: int) -> tuple[float, float]:
        rad, rate = motion(tick)
        return step_rad * round(rad / step_rad), rate

    assert set(verdicts(measured, 4000, AngleSpec(step_rad=step_rad))) == {FINE}


@pytest.mark.parametrize("step_rad", [STEP_14_BITS_RAD, 0.01])
@pytest.mark.parametrize("filter_ticks", [1, 10])
def test_encoder_with_a_differentiated_rate_is_not_flagged(
    step_rad: float, filter_ticks: int
) -> None:
    """After a fast motion stops, the filtered rate decays only gradually."""
    last_rad, rate_rad_s = 0.0, 0.0
    readings = []
    for tick in range(3000):
        rad = 0.4 * sin(3.0 * min(tick, 700) * TICK_S)
        rad = step_rad * round(rad / step_rad)
        rate_rad_s += ((rad - last_rad) / TICK_S - rate_rad_s) / filter_ticks
        last_rad = rad
        readings.append((rad, rate_rad_s))
    spec = AngleSpec(step_rad=step_rad, has_rate_sensor=False)
    assert set(verdicts(readings.__getitem__, 3000, spec)) == {FINE}


@pytest.mark.parametrize("motion", [swing(), still], ids=["moving", "standing"])
@pytest.mark.parametrize("seed", range(4))
def test_specified_noise_and_bias_are_not_flagged(seed: int, motion: Motion) -> None:
    spec = AngleSpec(
        noise_rad_per_sqrt_hz=1e-4, rate_noise_rad_s_per_sqrt_hz=2e-4, rate_bias_rad_s=0.01
    )
    rng, per_tick = RandomStream(seed=seed, board=0), TICK_S**-0.5

    def measured(tick: int) -> tuple[float, float]:
        rad, rate = motion(tick)
        noise_rad = 1e-4 * per_tick * rng.normal(tick, 0)
        noise_rad_s = 2e-4 * per_tick * rng.normal(tick, 1)
        return rad + noise_rad, rate + 0.01 + noise_rad_s

    assert set(verdicts(measured, 5000, spec)) == {FINE}


def test_readings_at_uneven_times_are_not_flagged() -> None:
    rng = RandomStream(seed=3, board=0)
    motion = swing(1.0, 8.0)

    def measured(tick: int) -> tuple[float, float]:
        rad, rate = motion(tick)
        return rad - rate * TICK_S * 1.9 * rng.uniform(tick, 0), rate

    assert set(verdicts(measured, 3000, AngleSpec(uneven=True))) == {FINE}


@pytest.mark.parametrize("value", [nan, inf, -inf, 1e9, -1e300, 1.001 * RAD_MAX])
def test_out_of_range_angle_is_invalid(value: float) -> None:
    results = verdicts(broken(swing(), 100, 110, lambda _: (value, 0.0)), 200)
    assert set(results[100:110]) == {ReadingVerdict.INVALID}
    assert {*results[:100], *results[110:]} == {FINE}


@pytest.mark.parametrize("value", [nan, inf, -inf, 1e9, -1e300, 1.001 * RAD_S_MAX])
def test_out_of_range_rate_is_invalid(value: float) -> None:
    results = verdicts(broken(swing(), 100, 110, lambda tick: (swing()(tick)[0], value)), 200)
    assert set(results[100:110]) == {ReadingVerdict.INVALID}
    assert {*results[:100], *results[110:]} == {FINE}


def test_range_limits_are_inclusive() -> None:
    assert verdicts(lambda _: (RAD_MAX, RAD_S_MAX), 1) == [FINE]
    assert verdicts(lambda _: (RAD_MAX, 1.001 * RAD_S_MAX), 1) == [ReadingVerdict.INVALID]


@pytest.mark.parametrize("jump_rad", [0.01, -0.05, 0.5, -3.0])
def test_jump_is_detected_at_once_and_clears_after_a_glitch(jump_rad: float) -> None:
    motion = swing()

    def glitch(tick: int) -> tuple[float, float]:
        rad, rate = motion(tick)
        return rad + jump_rad, rate

    results = verdicts(broken(motion, 300, 301, glitch), 600)
    assert results[300] is ReadingVerdict.INCONSISTENT
    assert {*results[:300], *results[302:]} == {FINE}


def test_slipped_encoder_is_inconsistent_until_a_restart() -> None:
    motion = swing()

    def slipped(tick: int) -> tuple[float, float]:
        rad, rate = motion(tick)
        return (rad + 0.1 if tick >= 300 else rad), rate

    assert set(verdicts(slipped, 320)[300:]) == {ReadingVerdict.INCONSISTENT}
    angle = AngleChecker(EXACT, tick_s=TICK_S)
    for tick in range(320):
        angle.check(tick, *slipped(tick), 0.0)
    angle.restart()
    assert {angle.check(tick, *slipped(tick), 0.0) for tick in range(320, 600)} == {FINE}


@pytest.mark.parametrize("seed", range(10))
def test_random_rate_is_detected_within_ten_ticks(seed: int) -> None:
    rng = RandomStream(seed=seed, board=0)

    def faulty(tick: int) -> tuple[float, float]:
        return swing()(tick)[0], 70.0 * (rng.uniform(tick, 0) - 0.5)

    flagged = [verdict is not FINE for verdict in verdicts(broken(swing(), 300, 500, faulty), 500)]
    assert not any(flagged[:300])
    assert any(flagged[300:310])
    assert sum(flagged[300:]) > 150


def test_stuck_rate_is_detected_when_the_angle_diverges() -> None:
    results = verdicts(broken(swing(), 300, 900, lambda tick: (swing()(tick)[0], 0.4)), 900)
    first = next(tick for tick, verdict in enumerate(results) if verdict is not FINE)
    assert 300 < first < 420


def test_stuck_angle_is_detected_from_its_rate() -> None:
    motion = swing()
    stuck = broken(motion, 400, 700, lambda tick: (motion(400)[0], motion(tick)[1]))
    results = verdicts(stuck, 700)
    turned = next(n for n in range(300) if abs(motion(400 + n)[0] - motion(400)[0]) > STUCK_RAD)
    noticed = next(n for n in range(300) if results[400 + n] is not FINE)
    assert turned <= noticed <= turned + 2
    assert FINE not in results[400 + noticed :]
    assert ReadingVerdict.STUCK in results


def test_frozen_sensor_with_a_non_zero_rate_is_detected() -> None:
    """The rate shows a constant motion while the angle shows none."""
    results = verdicts(lambda _: (0.1, 0.01), 300, cross_check=lambda _: 0.0)
    ticks = round(STUCK_RAD / (0.01 * TICK_S))
    assert set(results[: ticks - 1]) == {FINE}
    assert results[-1] is not FINE


def test_stuck_verdict_from_a_faulty_rate_expires() -> None:
    faulty = broken(still, 20, 40, lambda _: (0.2, 0.05))
    results = verdicts(faulty, 40 + WINDOW_TICKS + WINDOW_TICKS, cross_check=lambda _: 0.0)
    assert ReadingVerdict.STUCK in results[20:40]
    assert set(results[:20]) == set(results[-1:]) == {FINE}


def test_changing_cross_check_flags_a_constant_angle() -> None:
    """The verdict needs `STUCK_TICKS` of evidence, and lasts while the angle stays the same."""

    def torque(tick: int) -> float:
        return 0.05 * min(tick, 100)

    results = verdicts(still, 3 * WINDOW_TICKS, cross_check=torque)
    first = results.index(ReadingVerdict.STUCK)
    assert STUCK_TICKS <= first <= 40
    assert set(results[first:]) == {ReadingVerdict.STUCK}
    coarse = verdicts(still, 500, AngleSpec(step_rad=1e-3), torque)
    assert set(coarse) == {FINE}, "a quantised angle can stay constant during motion"


@given(
    garbage=st.lists(st.one_of(st.floats(-1e3, 1e3), st.just(nan)), min_size=1, max_size=40),
    since=st.integers(0, 60),
)
@PROPERTY
def test_garbage_cross_check_does_not_flag_a_constant_angle(
    garbage: list[float], since: int
) -> None:
    """A faulty torque sensor's garbage jumps between readings, and then back to the true value."""
    faulty_nm, truth_nm = {}, -60.0
    before_nm = truth_nm
    for tick, torque_nm in enumerate(garbage, start=since):
        if not abs(torque_nm - before_nm) <= JUMP_NM and not abs(torque_nm - truth_nm) <= JUMP_NM:
            before_nm = faulty_nm[tick] = torque_nm
        else:
            before_nm = truth_nm
    spec = AngleSpec(cross_check_jump_per_s=JUMP_NM / TICK_S)
    results = verdicts(still, 2 * WINDOW_TICKS, spec, lambda tick: faulty_nm.get(tick, truth_nm))
    assert set(results) == {FINE}


@given(
    glitch=st.lists(st.floats(-JUMP_NM, JUMP_NM), min_size=1, max_size=STUCK_TICKS - 2),
    since=st.integers(0, 60),
    after_nm=st.floats(-JUMP_NM, JUMP_NM),
)
@PROPERTY
def test_glitching_cross_check_does_not_flag_a_constant_angle(
    glitch: list[float], since: int, after_nm: float
) -> None:
    torques = [0.0] * since + glitch + [after_nm] * WINDOW_TICKS
    spec = AngleSpec(cross_check_jump_per_s=JUMP_NM / TICK_S)
    assert set(verdicts(still, len(torques), spec, torques.__getitem__)) == {FINE}


@pytest.mark.parametrize("step_rad", [0.0, STEP_14_BITS_RAD])
def test_confirming_cross_check_needs_the_rate_and_makes_its_evidence_last(step_rad: float) -> None:
    def torque(tick: int) -> float:
        return 0.05 * min(tick, 100)

    spec, ticks = AngleSpec(step_rad, cross_check_only_confirms=True), 3 * WINDOW_TICKS
    assert set(verdicts(still, ticks, spec, torque)) == {FINE}
    turning = broken(still, 20, 40, lambda _: (0.2, 0.05))
    assert set(verdicts(turning, ticks, spec, torque)[40:]) == {ReadingVerdict.STUCK}
    assert verdicts(turning, ticks, spec, lambda _: 0.0)[-1] is FINE


def test_cross_check_counts_again_once_it_is_steady() -> None:
    spec = AngleSpec(cross_check_jump_per_s=JUMP_NM / TICK_S)
    torque = {tick: 900.0 * (-1) ** tick for tick in range(50, 70)}
    results = verdicts(still, 200, spec, lambda tick: torque.get(tick, 0.1 * max(0, tick - 70)))
    first = results.index(ReadingVerdict.STUCK)
    assert 70 + STUCK_TICKS - 1 <= first <= 70 + STUCK_TICKS
