"""The fixed-step integration, fall detection, force plate and lock of the built-in body."""

from itertools import pairwise
from math import inf, nan, pi, radians

import numpy as np
import pytest
from numpy.typing import NDArray
from scipy.integrate import solve_ivp

from plant_server.body.articulated import ShortChain
from plant_server.body.body import Body
from plant_server.body.chain import Chain
from protocol.robot.hardware import Segment

SHANK = Segment(10.0, 0.5, 0.25, 10.0 * 0.5**2 / 12.0)
TRUNK = Segment(30.0, 0.5, 0.25, 30.0 * 0.5**2 / 12.0)
PAPER = ShortChain([SHANK, SHANK, TRUNK])
STILL = [0.0, 0.0, 0.0]
WEIGHT_N = 50.0 * 9.81


def body(
    angles_rad: list[float],
    *,
    chain: Chain = PAPER,
    rates_rad_s: list[float] | None = None,
    tick_s: float = 1e-3,
    substeps: int = 1,
) -> Body:
    return Body(
        chain,
        initial_angles_rad=angles_rad,
        initial_rates_rad_s=rates_rad_s,
        tick_s=tick_s,
        substeps=substeps,
    )


def test_a_free_swing_conserves_energy() -> None:
    """Ten seconds from 10 degrees off hanging, with the default step, to 1e-9 of the range.

    The range is the energy exchanged between potential and kinetic (7 J of 380 J), the only
    meaningful part. RK4 loses (w h)^6/72 per step of a mode of frequency w: less than rounding for
    the swing's 4 rad/s, and 1e-12 for the barely excited fastest mode (about 20 rad/s). Over 10,000
    steps, 1e-9 leaves a margin and does not depend on the amplitude.
    """
    swinging = body([pi + radians(10.0), 0.0, 0.0])
    totals, potentials = [], []
    for _ in range(10_000):
        swinging.step(STILL)
        totals.append(PAPER.energy_j(swinging.angles_rad, swinging.rates_rad_s))
        potentials.append(PAPER.energy_j(swinging.angles_rad, STILL))
    assert np.ptp(totals) < 1e-9 * np.ptp(potentials)


def test_energy_gain_equals_the_work_of_constant_torques() -> None:
    """For constant torques the energy gained is exactly tau . (q_end - q_start).

    The tolerance covers the integration error: 1e-9 of the work, as in the free swing.
    """
    torques = [12.0, -7.0, 4.0]
    pushed = body([pi, 0.0, 0.0])
    start = list(pushed.angles_rad)
    before_j = PAPER.energy_j(pushed.angles_rad, pushed.rates_rad_s)
    work_j = []
    for _ in range(2000):
        pushed.step(torques)
        turned = zip(torques, pushed.angles_rad, start, strict=True)
        work_j.append(sum(tau * (q - q0) for tau, q, q0 in turned))
    gained_j = PAPER.energy_j(pushed.angles_rad, pushed.rates_rad_s) - before_j
    assert abs(gained_j - work_j[-1]) < 1e-9 * max(map(abs, work_j))


def reference(start: list[float], torques: list[float], duration_s: float) -> NDArray[np.float64]:
    """Return the state after constant torques, from an adaptive eighth-order method."""

    def slope(_: float, state: NDArray[np.float64]) -> list[float]:
        angles, rates = state[:3].tolist(), state[3:].tolist()
        return [*rates, *PAPER.accelerations_rad_s2(angles, rates, torques)]

    solution = solve_ivp(
        slope, (0.0, duration_s), [*start, *STILL], method="DOP853", rtol=1e-13, atol=1e-15
    )
    return np.asarray(solution.y[:, -1], dtype=np.float64)


def test_the_step_is_of_fourth_order() -> None:
    """Halving the step divides the error after 1 s by 16, within 20 %.

    The steps, 1/64 to 1/2048 s, are exact binary fractions. The fastest mode's period is 20 of the
    longest steps, so all are in the asymptotic regime. The errors are 1e-3 to 1e-9, far above the
    1e-12 at which rounding and the reference's error matter.
    """
    start, torques = [pi + 0.3, 0.2, -0.1], [5.0, -3.0, 2.0]
    exact = reference(start, torques, 1.0)
    errors = []
    for substeps in (1, 2, 4, 8, 16, 32):
        moving = body(start, tick_s=1.0 / 64.0, substeps=substeps)
        for _ in range(64):
            moving.step(torques)
        state = np.array([*moving.angles_rad, *moving.rates_rad_s])
        errors.append(float(np.abs(state - exact).max()))
    ratios = [coarse / fine for coarse, fine in pairwise(errors) if fine > 1e-12]
    assert len(ratios) >= 2
    assert ratios == pytest.approx([16.0] * len(ratios), rel=0.2)


def test_substeps_equal_shorter_ticks_with_the_same_torque() -> None:
    """One tick of four substeps is bit-identical to four quarter ticks (a quarter is exact)."""
    torques = [-20.0, 10.0, 5.0]
    whole, quartered = body([0.1, 0.2, -0.3], substeps=4), body([0.1, 0.2, -0.3], tick_s=1e-3 / 4.0)
    whole.step(torques)
    for _ in range(4):
        quartered.step(torques)
    assert (whole.angles_rad, whole.rates_rad_s) == (quartered.angles_rad, quartered.rates_rad_s)


def test_a_mirrored_run_is_the_mirror_image() -> None:
    """Half a second of falling forward and backward gives bit-exact mirror images."""
    original, mirrored = body([0.1, -0.2, 0.3]), body([-0.1, 0.2, -0.3])
    for tick in range(500):
        torques = [20.0 * np.sin(0.01 * tick).item(), -5.0, 3.0]
        original.step(torques)
        mirrored.step([-torque for torque in torques])
    assert mirrored.angles_rad == [-angle for angle in original.angles_rad]
    assert mirrored.rates_rad_s == [-rate for rate in original.rates_rad_s]
    assert mirrored.foot_force_n == original.foot_force_n
    assert mirrored.foot_cop_m == -original.foot_cop_m


def test_a_locked_body_does_not_move() -> None:
    """S8: no torque moves it, and its torque sensors and force plate show none."""
    locked = body([0.1, 0.2, 0.3])
    locked.locked = True
    for _ in range(10):
        locked.step([500.0, -500.0, 500.0])
    assert locked.angles_rad == [0.1, 0.2, 0.3]
    assert locked.rates_rad_s == STILL
    assert locked.torques_nm == STILL
    assert locked.foot_force_n == WEIGHT_N


@pytest.mark.parametrize("size", [1, 2, 3, 7])
def test_upright_is_an_exact_equilibrium_for_any_number_of_segments(size: int) -> None:
    """sin 0 is exactly 0, so the equilibrium and the force plate's reading are exact."""
    chain = ShortChain([SHANK] * size)
    standing = body([0.0] * size, chain=chain)
    for _ in range(100):
        standing.step([0.0] * size)
    assert standing.angles_rad == [0.0] * size
    assert standing.rates_rad_s == [0.0] * size
    assert standing.foot_force_n == chain.mass_kg * 9.81
    assert standing.foot_cop_m == 0.0
    assert not standing.fallen


def test_a_body_at_rest_puts_its_weight_under_its_centre_of_mass() -> None:
    """Statics: the force plate reads the weight, directly below the centre of mass.

    The holding torques are rounded, so after the tick the body creeps at about 1e-16 m/s. Over 1 ms
    that amounts to 1e-12 N of 490 N, and 1e-14 m.
    """
    leaning = body([0.1, -0.2, 0.4])
    leaning.step(PAPER.bias_nm([0.1, -0.2, 0.4], STILL))
    assert leaning.foot_force_n == pytest.approx(WEIGHT_N, rel=1e-12)
    assert leaning.foot_cop_m == pytest.approx(PAPER.com_m([0.1, -0.2, 0.4])[0], abs=1e-12)


def test_the_force_plate_integrated_twice_is_the_height() -> None:
    """Newton's law for the whole body: m y'' = F - m g.

    The forces are means over ticks, so the velocities are exact. The trapezium rule for the height
    errs by h^2/12 times the change of acceleration, here about 15 m/s^2, which gives 1.2e-6 m.
    """
    falling = body([0.1, -0.2, 0.3])
    height_m, rise_m_s = PAPER.com_m(falling.angles_rad)[1], 0.0
    for tick in range(200):
        falling.step([-40.0, 20.0 if tick % 100 < 50 else -20.0, -10.0])
        before_m_s = rise_m_s
        rise_m_s += 1e-3 * (falling.foot_force_n / 50.0 - 9.81)
        height_m += 1e-3 * 0.5 * (before_m_s + rise_m_s)
    assert not falling.fallen
    assert abs(PAPER.com_m(falling.angles_rad)[1] - height_m) < 3e-6


def test_a_body_has_fallen_below_half_its_upright_height() -> None:
    """S21. A single segment's centre of mass is at half its height at a lean of 60 degrees."""
    pendulum = ShortChain([TRUNK])
    assert not body([radians(59.999)], chain=pendulum).fallen
    assert body([radians(60.001)], chain=pendulum).fallen
    assert body([radians(-60.001)], chain=pendulum).fallen
    assert not body([0.0, 0.0, 0.0]).fallen
    # A squat: knees forward, trunk upright. The trunk has 3/5 of the mass.
    assert not body([radians(60.0), radians(-120.0), radians(60.0)]).fallen
    assert body([pi, 0.0, 0.0]).fallen


@pytest.mark.parametrize("number", [nan, inf, -inf])
def test_a_non_finite_state_counts_as_diverged(number: float) -> None:
    """S21: the run ends without an exception."""
    for joint in range(3):
        angles, rates = body(STILL.copy()), body(STILL.copy())
        angles.angles_rad[joint] = number
        rates.rates_rad_s[joint] = number
        for broken in (angles, rates):
            broken.step([0.0] * 3)
            assert (broken.diverged, broken.fallen) == (True, False)


@pytest.mark.parametrize(
    ("segments", "torques"),
    [
        # Far too light for its torque: the state overflows between two evaluations of a step.
        (
            (Segment(7.0, 0.01, 0.005, 7e-5), Segment(5e-5, 0.07, 0.035, 2e-8)),
            [-2.0, -185.0],
        ),
        # A point mass on a massless segment: the lower joint has no inertia.
        ((Segment(1e-30, 0.5, 0.25, 1e-30), Segment(30.0, 0.5, 0.25, 1e-30)), [1.0, 1.0]),
    ],
    ids=["overflow", "singular"],
)
def test_an_arithmetic_error_in_a_step_counts_as_diverged(
    segments: tuple[Segment, ...], torques: list[float]
) -> None:
    """S21: for any body that a scenario describes, the run ends without an exception."""
    flung = body([0.1, 0.0], chain=ShortChain(segments), tick_s=1e-2, substeps=10)
    for _ in range(20):
        flung.step(torques)
        if flung.ended:
            break
    assert flung.diverged
