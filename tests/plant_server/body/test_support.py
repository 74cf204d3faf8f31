"""A body on a tilting and translating support: agreement with MuJoCo, and energy balance."""

import random
from collections.abc import Sequence
from itertools import accumulate
from math import cos, sin

import numpy as np
import pytest

from plant_server.body.articulated import ShortChain, Tree, chain_of
from plant_server.body.body import Body, Spring
from plant_server.body.chain import Chain
from plant_server.body.disturbances import Contact, ExternalLoads
from plant_server.body.platform import Platform
from plant_server.body.support import LEVEL, Support
from protocol.robot.events import Tilt, Translation
from protocol.robot.stimuli import Prts, RaisedCosine, Ramp, Sines
from tests.plant_server.body.bodies import mass_matrix, random_numbers
from tests.plant_server.body.oracle import MovingOracle, random_segments, random_states

TOLERANCE = 1e-9
"""Relative to the largest torque: rounding times the condition number of the mass matrix."""
MOVING = Support(
    tilt_rad=0.1,
    tilt_rad_s=0.8,
    tilt_rad_s2=-3.0,
    translation_m=0.3,
    translation_m_s=0.9,
    translation_m_s2=1.7,
)
STEADY_TILT = Support(tilt_rad=0.05, tilt_rad_s=0.6)
both_kinds = pytest.mark.parametrize("kind", [Chain, Tree])


def standing(
    chain: Chain,
    angles: Sequence[float],
    rates: Sequence[float],
    support: Support,
    *,
    passive: Sequence[Spring | None] = (),
    tick_s: float = 1e-6,
    substeps: int = 1,
) -> Body:
    return Body(
        chain,
        initial_angles_rad=angles,
        initial_rates_rad_s=rates,
        tick_s=tick_s,
        substeps=substeps,
        fallen_below=-2.0,
        support=support,
        passive=passive,
    )


def random_support(rng: random.Random) -> Support:
    return Support(*(rng.uniform(-span, span) for span in (0.5, 3.0, 20.0, 0, 1, 2, 10.0, 0)))


@both_kinds
@pytest.mark.parametrize("size", [1, 2, 3, 9])
def test_accelerations_on_a_moving_support_agree_with_mujoco(kind: type[Chain], size: int) -> None:
    """MuJoCo's inverse dynamics returns the applied torques for any motion of the support."""
    chain = kind(random_segments(size, seed=size))
    oracle, rng = MovingOracle(chain), random.Random(size)
    for angles, rates, torques in random_states(size, count=20):
        support = random_support(rng)
        accelerations = standing(chain, angles, rates, support).accelerations_rad_s2(torques)
        needed = oracle.torques_nm(support, angles, rates, accelerations)
        scale = np.abs(mass_matrix(chain, angles)).max() * max(map(abs, accelerations))
        assert np.abs(needed - torques).max() < TOLERANCE * scale


@both_kinds
@pytest.mark.parametrize("seed", range(8))
def test_accelerations_with_springs_brakes_and_contacts_agree_with_mujoco(
    kind: type[Chain], seed: int
) -> None:
    """The ankle's spring is relative to the support, like its angle. Contacts act at any point."""
    rng = random.Random(seed)
    size = rng.choice((2, 3, 6))
    chain, support = kind(random_segments(size, seed=seed)), random_support(rng)
    (angles, rates, torques), *_ = random_states(size, count=1)
    springs = [Spring(rng.uniform(-1.0, 1.0), 80.0, 3.0) if rng.random() < 0.7 else None
           for _ in range(size)]  # fmt: skip
    braked = [rng.random() < 0.4 for _ in range(size)]
    rates = [0.0 if held else rate for held, rate in zip(braked, rates, strict=True)]
    body = standing(chain, angles, rates, support, passive=springs)
    for joint in range(size):
        if braked[joint]:
            body.brake(joint)
    passive_joint = braked.index(False) if False in braked else 0
    if not braked[passive_joint]:
        body.make_passive(passive_joint, 60.0, 2.0)
    segment = rng.randrange(size)
    contact = Contact(
        segment, 0.7 * chain.segments[segment].length_m, *random_numbers(rng, 3, 100.0)
    )
    pushes = random_numbers(rng, size, 50.0)
    body.loads = ExternalLoads(pushes, [contact])

    accelerations = body.accelerations_rad_s2(torques)
    needed = MovingOracle(chain).torques_nm(support, angles, rates, accelerations)
    oracle = MovingOracle(chain)
    oracle.forces(support, angles, rates, accelerations)
    acting = np.array(torques) + oracle.contact_torques_nm(contact)
    for i, push_n in enumerate(pushes):
        acting += oracle.contact_torques_nm(Contact(i, chain.segments[i].com_m, push_n, 0.0, 0.0))
    if not braked[passive_joint]:
        acting[passive_joint] += -2.0 * rates[passive_joint] - torques[passive_joint]
    for joint, spring in enumerate(springs):
        if spring is not None:
            acting[joint] += spring.torque_nm(angles[joint], rates[joint])
    scale = np.abs(needed).max() + np.abs(acting).max()
    for joint in range(size):
        if braked[joint]:
            assert accelerations[joint] == 0.0
        else:
            assert abs(needed[joint] - acting[joint]) < TOLERANCE * scale


@both_kinds
@pytest.mark.parametrize("support", [STEADY_TILT, MOVING])
def test_a_braked_ankle_turns_with_its_support(kind: type[Chain], support: Support) -> None:
    """With all joints braked, the force plate shows the ankle torque that MuJoCo computes."""
    chain = kind(random_segments(4, seed=4))
    still = [0.0] * 4
    angles = [0.1, -0.2, 0.1, 0.05]
    body = standing(chain, angles, still, support)
    for joint in range(4):
        body.brake(joint)
    body.step(still)
    assert body.angles_rad == angles
    slide_n, *_ = needed = MovingOracle(chain).forces(support, angles, still, still)
    slide_n -= support.translation_m_s2  # Subtract the 1 kg base, which is not part of the body.
    assert -body.foot_cop_m * body.foot_force_n == pytest.approx(needed[2], rel=1e-4)
    assert body.foot_force_n > 0.0


def test_the_force_plate_reads_the_force_normal_to_the_sole() -> None:
    """The reading is the component of the ankle force that is normal to the support."""
    chain = ShortChain(random_segments(3, seed=8))
    angles, rates, torques = [0.1, 0.2, -0.1], [0.3, -0.5, 0.8], [4.0, -3.0, 2.0]
    body = standing(chain, angles, rates, MOVING)
    accelerations = body.accelerations_rad_s2(torques)
    body.step(torques)
    thetas = list(accumulate([MOVING.tilt_rad + angles[0], *angles[1:]]))
    omegas = list(accumulate([MOVING.tilt_rad_s + rates[0], *rates[1:]]))
    alphas = list(accumulate([MOVING.tilt_rad_s2 + accelerations[0], *accelerations[1:]]))
    forward_n, up_n = chain.mass_kg * MOVING.translation_m_s2, chain.mass_kg * 9.81
    turns = zip(chain.moments_kg_m, thetas, omegas, alphas, strict=True)
    for moment, theta, omega, alpha in turns:
        forward_n += moment * (cos(theta) * alpha - sin(theta) * omega**2)
        up_n -= moment * (sin(theta) * alpha + cos(theta) * omega**2)
    slide_n = (
        MovingOracle(chain).forces(MOVING, angles, rates, accelerations)[0]
        - MOVING.translation_m_s2
    )
    assert forward_n == pytest.approx(slide_n, rel=1e-9)
    across_n = up_n * cos(MOVING.tilt_rad) + forward_n * sin(MOVING.tilt_rad)
    assert body.foot_force_n == pytest.approx(across_n, rel=1e-4)


@both_kinds
def test_segments_above_a_braked_ankle_respond_to_the_tilt_rate(kind: type[Chain]) -> None:
    chain = kind(random_segments(3, seed=3))
    angles, rates, torques = [0.1, 0.3, -0.2], [0.0, 0.7, -0.4], [0.0, 12.0, -5.0]
    body = standing(chain, angles, rates, STEADY_TILT)
    body.brake(0)
    accelerations = body.accelerations_rad_s2(torques)
    assert accelerations[0] == 0.0
    needed = MovingOracle(chain).torques_nm(STEADY_TILT, angles, rates, accelerations)
    assert needed[1:] == pytest.approx(torques[1:], rel=1e-9)


def test_a_steady_tilt_does_not_affect_a_body_with_a_limp_ankle() -> None:
    """The body falls in space as on a level support; only the ankle's angle differs."""
    chain = ShortChain(random_segments(3, seed=5))
    angles, torques = [0.05, -0.1, 0.1], [0.0, 3.0, -2.0]
    level = Body(chain, initial_angles_rad=angles, tick_s=1e-3, substeps=2, fallen_below=-2.0)
    tilting = standing(
        chain,
        [angles[0] - STEADY_TILT.tilt_rad, *angles[1:]],
        [-STEADY_TILT.tilt_rad_s, 0.0, 0.0],
        STEADY_TILT,
        tick_s=1e-3,
        substeps=2,
    )
    for tick in range(1, 301):
        level.step(torques)
        tilting.step(torques)
        assert tilting.support.tilt_rad == pytest.approx(0.05 + 0.6e-3 * tick)
    assert tilting.orientations_rad() == pytest.approx(level.orientations_rad(), abs=1e-9)
    for segment in range(level.chain.size):
        assert tilting.orientation(segment) == pytest.approx(level.orientation(segment), abs=1e-9)


def test_a_steady_translation_does_not_affect_the_body() -> None:
    """This is Galilean invariance."""
    chain = ShortChain(random_segments(3, seed=6))
    level, carried = (
        standing(chain, [0.05, -0.1, 0.1], [0.0] * 3, support, tick_s=1e-3)
        for support in (LEVEL, Support(translation_m_s=0.7))
    )
    for _ in range(200):
        level.step([1.0, 3.0, -2.0])
        carried.step([1.0, 3.0, -2.0])
    assert carried.support.translation_m == pytest.approx(0.14)
    assert carried.angles_rad == pytest.approx(level.angles_rad, abs=1e-9)
    assert carried.foot_force_n == pytest.approx(level.foot_force_n, rel=1e-9)


def test_a_level_support_adds_nothing() -> None:
    """Not even a zero is added: the body uses the joint values directly."""
    body = Body(
        ShortChain(random_segments(3, seed=1)),
        initial_angles_rad=[0.1, -0.0, 0.2],
        tick_s=1e-3,
        substeps=1,
    )
    assert body.support is LEVEL
    assert body.orientations_rad() == list(accumulate(body.angles_rad))
    body.step([1.0, 2.0, 3.0])
    assert body.support is LEVEL


def random_platform(rng: random.Random) -> Platform:
    """Return a platform with overlapping stimuli of every kind."""
    platform = Platform(1e-3)
    platform.begin(0, Tilt(rng.uniform(0.02, 0.15), Prts(80, 0.05, 3, 0.02, rng.randrange(80))))
    platform.begin(0, Translation(rng.uniform(-0.1, 0.1), RaisedCosine(0.3, 0.1)))
    platform.begin(1, Tilt(rng.uniform(-0.05, 0.05), Sines((0.7, 1.9), (), 2.0, 0.5, 1)))
    platform.begin(2, Translation(rng.uniform(-0.1, 0.1), Ramp(0.2, 0.02, 0.3)))
    return platform


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["driven", "springs", "braked", "passive", "pushed"])
@pytest.mark.parametrize("seed", range(2))
def test_the_work_of_the_support_balances_the_energy(seed: int, mode: str) -> None:
    """The balance holds to 1e-9 of the range; ten substeps keep the integration error below it."""
    rng = random.Random(seed)
    size = rng.choice((1, 2, 3, 9))
    chain = (chain_of if seed % 2 else Tree)(random_segments(size, seed=seed))
    springs = [Spring(0.0, 40.0, 0.0)] * size if mode == "springs" else []
    body = standing(
        chain,
        random_numbers(rng, size, 0.1),
        [0.0] * size,
        LEVEL,
        passive=springs,
        tick_s=1e-3,
        substeps=10,
    )
    if mode == "braked":
        body.brake(0)
    if mode == "passive":
        body.make_passive(0, 300.0, 0.0)
    if mode == "pushed":
        segment = size - 1
        contact = Contact(
            segment, 0.5 * chain.segments[segment].length_m, *random_numbers(rng, 3, 8.0)
        )
        body.loads = ExternalLoads(random_numbers(rng, size, 5.0), [contact])
    platform, balances, energies = random_platform(rng), [], []
    for tick in range(200):
        goal = platform.at(tick + 1)
        body.support = body.support.towards(goal, body.tick_s)
        body.step(random_numbers(rng, size, 5.0))
        body.support = body.support.with_state_of(goal)
        energies.append(body.energy_j())
        balances.append(energies[-1] - body.work_j)
    assert not body.ended
    span_j = max(energies) - min(energies)
    assert max(balances) - min(balances) < 1e-9 * span_j
    assert abs(body.work_j) > 0.0


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_a_correct_motion_on_a_moving_support_does_not_diverge(seed: int) -> None:
    """Brakes, dampers and releases must not cause a false divergence."""
    rng = random.Random(seed)
    chain = ShortChain(random_segments(3, seed=seed))
    springs = [Spring(0.1, 50.0, 2.0), None, None]
    body = standing(chain, [0.02, -0.02, 0.05], [0.0] * 3, LEVEL, passive=springs, tick_s=1e-3)
    platform = random_platform(rng)
    for tick in range(2000):
        if tick % 50 == 0:
            joint = rng.randrange(3)
            rng.choice((body.brake, body.release, lambda j: body.make_passive(j, 90.0, 3.0)))(joint)
        goal = platform.at(tick + 1)
        body.support = body.support.towards(goal, body.tick_s)
        body.step(random_numbers(rng, 3, 20.0))
        body.support = body.support.with_state_of(goal)
        assert not body.diverged
        if body.fallen:
            break


def test_spurious_energy_is_detected_on_a_moving_support() -> None:
    chain = ShortChain(random_segments(3, seed=2))
    body = standing(chain, [0.02, 0.0, 0.0], [0.0] * 3, STEADY_TILT, tick_s=1e-3)
    for _ in range(40):
        body.step([3.0, 2.0, 1.0])
    assert not body.ended
    body.rates_rad_s = [5.0 + rate for rate in body.rates_rad_s]
    for _ in range(16):
        body.step([3.0, 2.0, 1.0])
    assert body.diverged


def test_a_braked_ankle_adopts_the_tilt_rate_of_the_support() -> None:
    """The work of the ankle's impulse enters the energy balance."""
    chain = ShortChain(random_segments(2, seed=9))
    body = standing(chain, [0.05, 0.1], [0.8, -0.3], STEADY_TILT, tick_s=1e-3)
    before_j = body.energy_j() - body.work_j
    lost_j = body.brake(0)
    assert lost_j > 0.0
    assert body.orientation(0)[1] == STEADY_TILT.tilt_rad_s
    assert body.energy_j() - body.work_j == pytest.approx(before_j - lost_j, abs=1e-12)


def test_the_support_follows_a_cubic_between_ticks() -> None:
    """The cubic reaches the target's position and rate, up to rounding."""
    start = Support(0.1, 0.3, 0.0, 0.0, 0.2, -0.1, 0.0, 0.0)
    target = Support(0.1004, 0.35, 0.0, 0.0, 0.1998, -0.2, 0.0, 0.0)
    reached = start.towards(target, 1e-3).ahead(1e-3)
    assert reached[:2] == pytest.approx(target[:2], abs=1e-15)
    assert reached[4:6] == pytest.approx(target[4:6], abs=1e-15)
    resting = Support(tilt_rad=0.1)
    assert resting.towards(resting, 1e-3) == resting
