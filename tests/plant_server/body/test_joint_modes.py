"""Braked, passive and limp joints, and pushes, checked against the laws of mechanics."""

import random
from collections.abc import Sequence
from itertools import pairwise
from math import atan2, cos, hypot, nan, pi, sin

import numpy as np
import pytest
from numpy.typing import NDArray
from scipy.integrate import solve_ivp

from plant_server.body.articulated import ShortChain
from plant_server.body.chain import Chain
from plant_server.body.disturbances import ExternalLoads
from protocol.robot.hardware import Segment
from tests.plant_server.body.bodies import (
    PAPER,
    SHANK,
    SIZES,
    STILL,
    TRUNK,
    WEIGHT_N,
    body,
    energy_with_springs_j,
    flags,
    kinetic_j,
    mass_matrix,
    random_chain,
    random_numbers,
    subsets,
)


def mujoco_accelerations(
    chain: Chain,
    state: tuple[list[float], list[float], list[float], list[float]],
    braked: Sequence[bool],
) -> list[float]:
    """Return MuJoCo's accelerations of the free joints, with the braked joints welded."""
    angles, rates, torques, forces = state
    xml = ""
    for i in range(chain.size - 1, -1, -1):
        segment = chain.segments[i]
        height = chain.segments[i - 1].length_m if i else 0.0
        joint = "" if braked[i] else '<joint type="hinge" axis="0 1 0"/>'
        turn = repr(angles[i]) if braked[i] else "0"
        inertia = " ".join([repr(segment.inertia_kg_m2)] * 3)
        xml = (
            f'<body pos="0 0 {height!r}" euler="0 {turn} 0">{joint}<inertial '
            f'pos="0 0 {segment.com_m!r}" mass="{segment.mass_kg!r}" diaginertia="{inertia}"/>'
            f"{xml}</body>"
        )
    mujoco = pytest.importorskip("mujoco")
    model = mujoco.MjModel.from_xml_string(
        '<mujoco><compiler angle="radian"/><option gravity="0 0 -9.81"/>'
        f"<worldbody>{xml}</worldbody></mujoco>"
    )
    data = mujoco.MjData(model)
    free = [i for i in range(chain.size) if not braked[i]]
    data.qpos[:] = [angles[i] for i in free]
    data.qvel[:] = [rates[i] for i in free]
    data.qfrc_applied[:] = [torques[i] for i in free]
    data.xfrc_applied[1:, 0] = forces
    mujoco.mj_forward(model, data)
    accelerations: list[float] = data.qacc.tolist()
    return accelerations


# Brakes: the constrained motion.


@pytest.mark.parametrize("size", SIZES)
def test_braked_and_pushed_accelerations_agree_with_mujoco(size: int) -> None:
    """Random brakes and states, with a push on every segment.

    Both engines are exact up to rounding, amplified by the condition number of M (about 1e4). The
    bound of 1e-9 is far above that and far below any wrong term.
    """
    rng = random.Random(size)
    for _ in range(30):
        chain = random_chain(rng, size)
        held = [rng.random() < 0.4 for _ in range(size)]
        held[rng.randrange(size)] = False
        angles, torques, forces = (random_numbers(rng, size, span) for span in (pi, 200.0, 300.0))
        rates = [0.0 if h else rng.uniform(-5.0, 5.0) for h in held]
        pushes = chain.push_torques_nm(angles, forces)
        acting = [tau + push for tau, push in zip(torques, pushes, strict=True)]
        actual = chain.braked_accelerations_rad_s2(angles, rates, acting, held)
        assert [a for a, h in zip(actual, held, strict=True) if h] == [0.0] * sum(held)
        expected = mujoco_accelerations(chain, (angles, rates, torques, forces), held)
        free = [a for a, h in zip(actual, held, strict=True) if not h]
        assert free == pytest.approx(expected, abs=1e-9 * max(map(abs, expected)))


@pytest.mark.parametrize("size", SIZES)
def test_braked_solver_without_brakes_is_bit_identical(size: int) -> None:
    rng = random.Random(100 + size)
    for _ in range(20):
        chain = random_chain(rng, size)
        angles, rates, torques = (random_numbers(rng, size, span) for span in (pi, 5.0, 200.0))
        free = chain.braked_accelerations_rad_s2(angles, rates, torques, [False] * size)
        assert free == chain.accelerations_rad_s2(angles, rates, torques)


@pytest.mark.parametrize("size", SIZES)
def test_a_braked_joint_does_not_move_at_all(size: int) -> None:
    """S17: its angle is constant and its rate exactly 0.0, under any load and from any motion."""
    rng = random.Random(200 + size)
    for _ in range(10):
        chain = random_chain(rng, size)
        moving = body(
            random_numbers(rng, size, 0.3), chain=chain, rates_rad_s=random_numbers(rng, size, 1.0)
        )
        moving.step(random_numbers(rng, size, 50.0))
        held = rng.sample(range(size), rng.randint(1, size))
        for joint in held:
            moving.brake(joint)
        angles = [moving.angles_rad[joint] for joint in held]
        for _ in range(50):
            moving.loads = ExternalLoads(random_numbers(rng, size, 100.0))
            moving.step(random_numbers(rng, size, 100.0))
            assert [moving.angles_rad[joint] for joint in held] == angles
            assert [moving.rates_rad_s[joint] for joint in held] == [0.0] * len(held)


@pytest.mark.slow
@pytest.mark.parametrize("braked", [held for held in subsets(3) if len(held) in (1, 2)])
def test_a_braked_swing_conserves_energy(braked: tuple[int, ...]) -> None:
    """Five seconds near hanging, to 1e-9 of the range of potential energy (`test_body.py`)."""
    swinging = body([pi + 0.3, 0.2, -0.3], braked=braked)
    totals, potentials = [], []
    for _ in range(5000):
        swinging.step(STILL)
        totals.append(PAPER.energy_j(swinging.angles_rad, swinging.rates_rad_s))
        potentials.append(PAPER.energy_j(swinging.angles_rad, STILL))
    assert np.ptp(totals) < 1e-9 * np.ptp(potentials)


def merge_segments(lower: Segment, upper: Segment, bend_rad: float) -> tuple[Segment, float]:
    """Merge two segments by the parallel-axis theorem; also return the lean from the lower."""
    mass = lower.mass_kg + upper.mass_kg
    x_m = upper.mass_kg * upper.com_m * sin(bend_rad) / mass
    up_m = (
        lower.mass_kg * lower.com_m + upper.mass_kg * (lower.length_m + upper.com_m * cos(bend_rad))
    ) / mass
    upper_x_m = upper.com_m * sin(bend_rad)
    upper_up_m = lower.length_m + upper.com_m * cos(bend_rad)
    inertia = (
        lower.inertia_kg_m2
        + lower.mass_kg * (x_m**2 + (up_m - lower.com_m) ** 2)
        + upper.inertia_kg_m2
        + upper.mass_kg * ((upper_x_m - x_m) ** 2 + (upper_up_m - up_m) ** 2)
    )
    length_m = lower.length_m + upper.length_m
    return Segment(mass, length_m, hypot(x_m, up_m), inertia), atan2(x_m, up_m)


@pytest.mark.parametrize("size", [2, 3, 5, 7])
@pytest.mark.parametrize("where", ["straight", "bent at the top"])
def test_a_braked_joint_merges_two_segments(size: int, where: str) -> None:
    """The accelerations under random torques agree to 1e-12 of the largest.

    A bent pair has its centre of mass off the axis, so the test bends only the top pair; a straight
    pair can be anywhere. The segments are similar, which keeps the condition number of M, and thus
    the rounding error, low (1e2 to 1e3).
    """
    rng = random.Random(300 + size)
    for _ in range(30):
        segments = [
            Segment(m, 0.4, 0.2 * rng.uniform(0.8, 1.2), m * 0.4**2 / 12.0)
            for m in (rng.uniform(5.0, 15.0) for _ in range(size))
        ]
        straight = where == "straight"
        joint = rng.randrange(1, size) if straight else size - 1
        bend_rad = 0.0 if straight else rng.uniform(-pi, pi)
        single, lean_rad = merge_segments(segments[joint - 1], segments[joint], bend_rad)
        full, merged = (
            ShortChain(segments),
            ShortChain([*segments[: joint - 1], single, *segments[joint + 1 :]]),
        )
        angles, rates, torques = (random_numbers(rng, size, span) for span in (pi, 3.0, 50.0))
        angles[joint], rates[joint] = bend_rad, 0.0
        reduced = [[x for i, x in enumerate(xs) if i != joint] for xs in (angles, rates, torques)]
        reduced[0][joint - 1] += lean_rad
        expected = merged.accelerations_rad_s2(*reduced)
        expected.insert(joint, 0.0)
        actual = full.braked_accelerations_rad_s2(angles, rates, torques, flags([joint], size))
        assert actual == pytest.approx(expected, abs=1e-12 * max(map(abs, expected)))


def test_a_braked_ankle_makes_the_knee_the_ground_joint() -> None:
    """The upper segments move like a shorter chain on a fixed knee."""
    upper = ShortChain([SHANK, TRUNK])
    braked, shorter = body([0.4, 2.5, 0.3], braked=[0]), body([2.9, 0.3], chain=upper)
    for _ in range(1000):
        braked.step([3.0, -2.0, 1.0])
        shorter.step([-2.0, 1.0])
    assert braked.angles_rad == pytest.approx(
        [0.4, shorter.angles_rad[0] - 0.4, shorter.angles_rad[1]]
    )
    assert braked.rates_rad_s == pytest.approx([0.0, *shorter.rates_rad_s], rel=1e-9)


def test_a_body_with_all_joints_braked_stands_still() -> None:
    """No torque moves it, and the force plate reads its weight where the moments balance.

    The moment about the ankle is weight times lever plus push times height: about 500 N m, accurate
    to a few rounding errors.
    """
    angles = [0.1, -0.2, 0.4]
    standing = body(angles, braked=[2, 0, 1])
    standing.loads = ExternalLoads([0.0, 0.0, 80.0])
    for _ in range(100):
        standing.step([300.0, -200.0, 100.0])
    assert (standing.angles_rad, standing.rates_rad_s) == (angles, STILL)
    assert standing.torques_nm == STILL
    assert standing.foot_force_n == WEIGHT_N
    height_m = 0.5 * cos(0.1) + 0.5 * cos(-0.1) + 0.25 * cos(0.3)
    lever_m = PAPER.com_m(angles)[0] + 80.0 * height_m / WEIGHT_N
    assert standing.foot_cop_m == pytest.approx(lever_m, rel=1e-12)


# Brakes: the impact.


@pytest.mark.parametrize("size", SIZES)
def test_the_impact_conserves_the_momenta_of_the_free_joints(size: int) -> None:
    """M (q'+ - q'-) is non-zero only at brakes, and the returned energy is the energy lost.

    Momenta agree to 1e-12 of the largest, and energy to 1e-12 of its previous value. Both are short
    sums, and the condition number amplifies errors of the rates only in directions with little
    energy.
    """
    rng = random.Random(400 + size)
    for _ in range(50):
        chain = random_chain(rng, size)
        angles, rates = random_numbers(rng, size, pi), random_numbers(rng, size, 5.0)
        moving = body(angles, chain=chain, rates_rad_s=rates)
        held: list[int] = []
        for joint in rng.sample(range(size), rng.randint(1, size)):
            before, before_j = moving.rates_rad_s, kinetic_j(chain, angles, moving.rates_rad_s)
            lost_j = moving.brake(joint)
            held.append(joint)
            assert lost_j >= 0.0
            after_j = kinetic_j(chain, angles, moving.rates_rad_s)
            assert abs(before_j - after_j - lost_j) <= 1e-12 * before_j
            matrix = np.asarray(mass_matrix(chain, angles))
            momenta, impulses = matrix @ before, matrix @ np.subtract(moving.rates_rad_s, before)
            free = [i for i in range(size) if i not in held]
            assert np.abs(impulses[free]).max(initial=0.0) <= 1e-12 * np.abs(momenta).max()
            assert [moving.rates_rad_s[i] for i in held] == [0.0] * len(held)
        assert moving.angles_rad == angles


@pytest.mark.parametrize("size", [2, 3, 5, 7])
def test_the_order_of_braking_does_not_matter(size: int) -> None:
    """Projections onto nested subspaces end in the smallest, and the losses add up (Pythagoras)."""
    rng = random.Random(500 + size)
    for _ in range(50):
        chain = random_chain(rng, size)
        angles, rates = random_numbers(rng, size, pi), random_numbers(rng, size, 5.0)
        joints = rng.sample(range(size), rng.randint(2, size))
        forward, backward = (body(angles, chain=chain, rates_rad_s=rates) for _ in range(2))
        lost_j = sum(forward.brake(joint) for joint in joints)
        assert sum(backward.brake(joint) for joint in reversed(joints)) == pytest.approx(
            lost_j, rel=1e-11
        )
        scale = 1e-10 * max(map(abs, rates))
        assert backward.rates_rad_s == pytest.approx(forward.rates_rad_s, abs=scale)


def test_a_braked_pendulum_loses_all_kinetic_energy() -> None:
    """The kinetic energy of a slender rod is (m l^2 / 3) q'^2 / 2."""
    rod = body([0.3], chain=ShortChain([TRUNK]), rates_rad_s=[2.0])
    assert rod.brake(0) == pytest.approx(30.0 * 0.5**2 / 3.0 * 2.0**2 / 2.0, rel=1e-15)


def test_braking_twice_loses_no_more_energy() -> None:
    moving = body([0.1, 0.2, 0.3], rates_rad_s=[1.0, -2.0, 0.5])
    assert moving.brake(1) > 0.0
    rates = list(moving.rates_rad_s)
    assert moving.brake(1) == 0.0
    assert moving.rates_rad_s == rates
    for _ in range(10):
        moving.step(STILL)
        assert moving.brake(1) == 0.0


def test_released_joints_keep_their_rates_and_are_driven_again() -> None:
    """S17: after its release, a body is bit-identical to a new one in the same state."""
    moving = body([0.1, 0.2, -0.3], rates_rad_s=[0.5, -1.0, 2.0])
    moving.brake(0)
    moving.make_passive(2, 100.0, 5.0)
    moving.loads = ExternalLoads([0.0, 30.0, 0.0])
    for _ in range(20):
        moving.step(STILL)
    moving.loads = ExternalLoads([0.0] * 3)
    angles, rates = list(moving.angles_rad), list(moving.rates_rad_s)
    moving.release(0)
    moving.release(2)
    assert (moving.angles_rad, moving.rates_rad_s) == (angles, rates)
    fresh = body(angles, rates_rad_s=rates)
    for _ in range(50):
        for each in (moving, fresh):
            each.step([10.0, -5.0, 3.0])
        assert moving.angles_rad == fresh.angles_rad
        assert moving.rates_rad_s == fresh.rates_rad_s
        assert moving.torques_nm == fresh.torques_nm == [10.0, -5.0, 3.0]
    assert (moving.foot_force_n, moving.foot_cop_m) == (fresh.foot_force_n, fresh.foot_cop_m)


def test_the_force_plate_measures_the_impact() -> None:
    """Newton's law holds through the impact: the integrated force equals the momentum.

    Summing 200 forces of up to 1e5 N, times 1 ms / 50 kg, gives velocities of 1 m/s to 1e-12.
    """
    falling = body([0.1, -0.2, 0.3], rates_rad_s=[0.5, -2.0, 1.0])
    momentum_m_s = PAPER.com_rise_m_s(falling.angles_rad, falling.rates_rad_s)
    for tick in range(200):
        if tick == 100:
            assert falling.brake(1) > 1.0
        if tick == 150:
            falling.release(1)
        falling.step([-40.0, 20.0, -10.0])
        momentum_m_s += 1e-3 * (falling.foot_force_n / 50.0 - 9.81)
    assert not falling.fallen
    rise_m_s = PAPER.com_rise_m_s(falling.angles_rad, falling.rates_rad_s)
    assert abs(momentum_m_s - rise_m_s) < 1e-12


def angular_momentum(angles: Sequence[float], rates: Sequence[float]) -> float:
    """Return the angular momentum about the ankle, which is conjugate to its angle."""
    return float((np.asarray(mass_matrix(PAPER, angles)) @ rates)[0])


@pytest.mark.parametrize("released", [False, True])
def test_the_force_plate_measures_the_moment_of_the_ankle_brake(released: bool) -> None:
    """Euler's law about the ankle, including the impact: dL/dt = m g x + F h + ankle torque.

    The ankle is braked during a fall. The moments are sampled at the start of each tick, so their
    sum errs by h/2 times their total change of about 100 N m, or 0.05 N m s. The sum is 11 N m s,
    and the impact alone is 21 N m s.
    """
    falling = body([0.1, -0.2, 0.3], rates_rad_s=[1.0, 0.5, 1.0])
    falling.loads = ExternalLoads([0.0, 0.0, -20.0])
    start = angular_momentum(falling.angles_rad, falling.rates_rad_s)
    gained = 0.0
    for tick in range(200):
        if tick == 100:
            falling.brake(0)
            if released:
                falling.release(0)
        x_m = PAPER.com_m(falling.angles_rad)[0]
        external_nm = WEIGHT_N * x_m + falling.loads.torques_nm(PAPER, falling.angles_rad)[0]
        falling.step([-30.0, 20.0, -60.0])
        gained += 1e-3 * (external_nm + falling._ankle_nm)
        if falling.foot_force_n > 0.0:
            moment_nm = falling.foot_cop_m * falling.foot_force_n
            assert moment_nm == pytest.approx(-falling._ankle_nm, rel=1e-14)
    assert not falling.fallen
    change = angular_momentum(falling.angles_rad, falling.rates_rad_s) - start
    assert abs(gained - change) < 0.1


# Springs and dampers.


START, RATES = [pi + 0.3, 0.2, -0.1], [0.5, -1.0, 1.5]
STIFF = [50.0, 30.0, 20.0]


@pytest.mark.slow
def test_undamped_springs_conserve_energy() -> None:
    """Kinetic, potential and elastic energy are constant to 1e-9 of the exchanged energy."""
    swinging = body(START, rates_rad_s=RATES)
    for joint in range(3):
        swinging.make_passive(joint, STIFF[joint], 0.0)
    springs = list(zip(STIFF, START, strict=True))
    totals, kinetics = [], []
    for _ in range(5000):
        swinging.step([9.0, 9.0, 9.0])
        totals.append(energy_with_springs_j(swinging, springs))
        kinetics.append(kinetic_j(PAPER, swinging.angles_rad, swinging.rates_rad_s))
    assert np.ptp(totals) < 1e-9 * np.ptp(kinetics)


@pytest.mark.slow
def test_a_damper_dissipates_energy_in_every_tick() -> None:
    """Energy never rises by more than 1e-12 of 400 J, and the loss is the dampers' work.

    The trapezium rule for the integral of d q'^2 has a relative error of (20 rad/s h)^2 / 12, or
    3e-5.
    """
    swinging = body(START, rates_rad_s=RATES)
    for joint in range(3):
        swinging.make_passive(joint, STIFF[joint], 3.0)
    springs = list(zip(STIFF, START, strict=True))
    energies, powers = [], []
    for _ in range(8001):
        energies.append(energy_with_springs_j(swinging, springs))
        powers.append(3.0 * sum(rate**2 for rate in swinging.rates_rad_s))
        swinging.step(STILL)
    assert all(after <= before + 1e-12 * 400.0 for before, after in pairwise(energies))
    lost_j = energies[0] - energies[-1]
    assert lost_j > 10.0
    assert lost_j == pytest.approx(1e-3 * float(np.trapezoid(powers)), rel=3e-5)


def reference_state(
    angles: Sequence[float], rates: Sequence[float], joints: str, forces: list[float]
) -> NDArray[np.float64]:
    """Return the state after one second, from DOP853 on M q'' + b = tau in NumPy."""
    free = [i for i, mode in enumerate(joints) if mode != "b"]
    rest = list(angles)

    def slope(_: float, state: NDArray[np.float64]) -> NDArray[np.float64]:
        q, v = state[:3], state[3:]
        thetas = np.cumsum(q)
        lengths = [segment.length_m for segment in PAPER.segments]
        torques = -np.asarray(PAPER.bias_nm(q.tolist(), v.tolist()))
        for i, mode in enumerate(joints):
            torques[i] += -STIFF[i] * (q[i] - rest[i]) - 2.0 * v[i] if mode == "p" else 5.0
            for k, force in enumerate(forces):  # Each push acts at its height above the joint.
                if k >= i:
                    levers = [length * cos(a) for length, a in zip(lengths, thetas, strict=True)]
                    height = sum(levers[i:k]) + PAPER.segments[k].com_m * cos(thetas[k])
                    torques[i] += force * height
        accelerations = np.zeros(3)
        matrix = np.asarray(mass_matrix(PAPER, q.tolist()))
        accelerations[free] = np.linalg.solve(matrix[np.ix_(free, free)], torques[free])
        return np.concatenate([v, accelerations])

    end = solve_ivp(
        slope, (0.0, 1.0), [*angles, *rates], method="DOP853", rtol=1e-13, atol=1e-14
    ).y[:, -1]
    return np.asarray(end, dtype=np.float64)


@pytest.mark.slow
@pytest.mark.parametrize("joints", ["ppp", "dpd", "dbp", "bpd", "pdb", "bpb", "pbb", "ddd"])
def test_motion_in_every_mode_matches_the_reference(joints: str) -> None:
    """Modes: d is driven by 5 N m, b braked, p passive. All segments are pushed.

    The result matches an eighth-order solution to 1e-9. For RK4 with 0.25 ms steps and a motion of
    one radian, the error is (20 rad/s h)^4 = 6e-10, times 1/120.
    """
    forces = [3.0, -8.0, 15.0]
    rates = [0.0 if mode == "b" else rate for mode, rate in zip(joints, RATES, strict=True)]
    moving = body(START, rates_rad_s=rates, substeps=4)
    moving.loads = ExternalLoads(forces)
    for joint, mode in enumerate(joints):
        if mode == "p":
            moving.make_passive(joint, STIFF[joint], 2.0)
        elif mode == "b":
            assert moving.brake(joint) == 0.0
    for _ in range(1000):
        moving.step([5.0, 5.0, 5.0])
    exact = reference_state(START, rates, joints, forces)
    assert [*moving.angles_rad, *moving.rates_rad_s] == pytest.approx(exact.tolist(), abs=1e-9)


def test_the_torque_sensor_shows_the_motor_or_the_spring_but_not_the_brake() -> None:
    """The reading is from the start of the tick. A passive joint ignores its board's torque."""
    moving = body([0.1, 0.2, 0.3], rates_rad_s=[0.0, 1.0, 0.0])
    moving.make_passive(1, 100.0, 5.0)
    moving.brake(2)
    rest_rad = moving.angles_rad[1]
    for _ in range(5):
        spring_nm = -100.0 * (moving.angles_rad[1] - rest_rad) - 5.0 * moving.rates_rad_s[1]
        moving.step([7.0, 70.0, 700.0])
        assert moving.torques_nm == [7.0, spring_nm, 0.0]


# Pushes.


def test_a_locked_body_ignores_pushes_brakes_and_springs() -> None:
    """S8: it does not move, and its sensors show none of the loads."""
    locked = body([0.1, 0.2, 0.3])
    locked.locked = True
    locked.loads = ExternalLoads([500.0, 500.0, 500.0])
    assert locked.brake(0) == 0.0
    locked.make_passive(1, 100.0, 1.0)
    for _ in range(10):
        locked.step([500.0, -500.0, 500.0])
    assert (locked.angles_rad, locked.rates_rad_s) == ([0.1, 0.2, 0.3], STILL)
    assert (locked.torques_nm, locked.foot_force_n) == (STILL, WEIGHT_N)


@pytest.mark.parametrize("number", [nan, float("inf"), 1e308])
def test_non_finite_or_huge_values_count_as_diverged(number: float) -> None:
    """S21: braking or pushing a diverging body ends the run without an exception."""
    for joint in range(3):
        braked, pushed = body([0.1, 0.2, 0.3]), body([0.1, 0.2, 0.3])
        braked.rates_rad_s[joint] = number
        braked.angles_rad[1] = number
        assert braked.brake(joint) == 0.0
        braked.step(STILL)
        assert braked.diverged
        pushed.loads = ExternalLoads([number if segment == joint else 0.0 for segment in range(3)])
        pushed.step(STILL)
        pushed.step(STILL)
        assert pushed.diverged


def test_braking_a_segment_without_inertia_diverges() -> None:
    """The lower joint has no inertia, so the impact cannot be computed."""
    segments = (Segment(1e-170, 0.5, 0.25, 0.0), Segment(1e-170, 0.5, 0.25, 0.0))
    massless = body([0.1, 0.2], chain=ShortChain(segments), rates_rad_s=[1e-200, 1e-200])
    massless.brake(1)
    massless.step([1.0, 1.0])
    assert massless.diverged
