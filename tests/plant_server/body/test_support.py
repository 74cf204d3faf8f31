"""A support that tilts and moves: what MuJoCo says of a body on one, and where its energy goes."""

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
from tests.plant_server.body.bodies import numbers
from tests.plant_server.body.oracle import MovingOracle, random_links, random_states

TOLERANCE = 1e-9
"""Of the largest torque: rounding, times the condition number of the mass matrix."""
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
    on: Support,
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
        support=on,
        passive=passive,
    )


def some_support(dice: random.Random) -> Support:
    return Support(*(dice.uniform(-span, span) for span in (0.5, 3.0, 20.0, 0, 1, 2, 10.0, 0)))


@both_kinds
@pytest.mark.parametrize("size", [1, 2, 3, 9])
def test_a_body_on_a_moving_support_moves_as_mujoco_says(kind: type[Chain], size: int) -> None:
    """The joints' accelerations need just the torques that act, however the support moves."""
    chain = kind(random_links(size, seed=size))
    oracle, dice = MovingOracle(chain), random.Random(size)
    for angles, rates, torques in random_states(size, count=20):
        support = some_support(dice)
        found = standing(chain, angles, rates, support).accelerations_rad_s2(torques)
        needed = oracle.torques_nm(support, angles, rates, found)
        scale = np.abs(chain.mass_matrix(angles)).max() * max(map(abs, found))
        assert np.abs(needed - torques).max() < TOLERANCE * scale


@both_kinds
@pytest.mark.parametrize("seed", range(8))
def test_so_it_does_with_springs_brakes_and_contacts(kind: type[Chain], seed: int) -> None:
    """Springs count from the support, as the ankle's angle does; contacts act on any point."""
    dice = random.Random(seed)
    size = dice.choice((2, 3, 6))
    chain, support = kind(random_links(size, seed=seed)), some_support(dice)
    (angles, rates, torques), *_ = random_states(size, count=1)
    own = [Spring(dice.uniform(-1.0, 1.0), 80.0, 3.0) if dice.random() < 0.7 else None
           for _ in range(size)]  # fmt: skip
    braked = [dice.random() < 0.4 for _ in range(size)]
    rates = [0.0 if held else rate for held, rate in zip(braked, rates, strict=True)]
    body = standing(chain, angles, rates, support, passive=own)
    for joint in range(size):
        if braked[joint]:
            body.brake(joint)
    stands_in = braked.index(False) if False in braked else 0
    if not braked[stands_in]:
        body.make_passive(stands_in, 60.0, 2.0)
    link = dice.randrange(size)
    contact = Contact(link, 0.7 * chain.links[link].length_m, *numbers(dice, 3, 100.0))
    pushes = numbers(dice, size, 50.0)
    body.loads = ExternalLoads(pushes, [contact])

    found = body.accelerations_rad_s2(torques)
    needed = MovingOracle(chain).torques_nm(support, angles, rates, found)
    oracle = MovingOracle(chain)
    oracle.forces(support, angles, rates, found)
    acting = np.array(torques) + oracle.contact_torques_nm(contact)
    for i, push_n in enumerate(pushes):
        acting += oracle.contact_torques_nm(Contact(i, chain.links[i].com_m, push_n, 0.0, 0.0))
    if not braked[stands_in]:
        acting[stands_in] += -2.0 * rates[stands_in] - torques[stands_in]
    for joint, spring in enumerate(own):
        if spring is not None:
            acting[joint] += spring.torque_nm(angles[joint], rates[joint])
    scale = np.abs(needed).max() + np.abs(acting).max()
    for joint in range(size):
        if braked[joint]:
            assert found[joint] == 0.0
        else:
            assert abs(needed[joint] - acting[joint]) < TOLERANCE * scale


@both_kinds
@pytest.mark.parametrize("on", [STEADY_TILT, MOVING])
def test_a_braked_ankle_turns_with_its_support(kind: type[Chain], on: Support) -> None:
    """All joints are held: the brakes bear what MuJoCo says, the ankle's shows on the foot."""
    chain = kind(random_links(4, seed=4))
    still = [0.0] * 4
    angles = [0.1, -0.2, 0.1, 0.05]
    body = standing(chain, angles, still, on)
    for joint in range(4):
        body.brake(joint)
    body.step(still)
    assert body.angles_rad == angles
    slide_n, *_ = needed = MovingOracle(chain).forces(on, angles, still, still)
    slide_n -= on.translation_m_s2  # The mass of the base, 1 kg, is not the body's.
    assert -body.foot_cop_m * body.foot_force_n == pytest.approx(needed[2], rel=1e-4)
    assert body.foot_force_n > 0.0


def test_the_foot_feels_the_force_across_its_sole() -> None:
    """Of what MuJoCo needs to carry the ankle, the part at right angles to the support."""
    chain = ShortChain(random_links(3, seed=8))
    angles, rates, torques = [0.1, 0.2, -0.1], [0.3, -0.5, 0.8], [4.0, -3.0, 2.0]
    body = standing(chain, angles, rates, MOVING)
    found = body.accelerations_rad_s2(torques)
    body.step(torques)
    thetas = list(accumulate([MOVING.tilt_rad + angles[0], *angles[1:]]))
    omegas = list(accumulate([MOVING.tilt_rad_s + rates[0], *rates[1:]]))
    alphas = list(accumulate([MOVING.tilt_rad_s2 + found[0], *found[1:]]))
    forward_n, up_n = chain.mass_kg * MOVING.translation_m_s2, chain.mass_kg * 9.81
    turns = zip(chain.moments_kg_m, thetas, omegas, alphas, strict=True)
    for moment, theta, omega, alpha in turns:
        forward_n += moment * (cos(theta) * alpha - sin(theta) * omega**2)
        up_n -= moment * (sin(theta) * alpha + cos(theta) * omega**2)
    slide_n = MovingOracle(chain).forces(MOVING, angles, rates, found)[0] - MOVING.translation_m_s2
    assert forward_n == pytest.approx(slide_n, rel=1e-9)
    across_n = up_n * cos(MOVING.tilt_rad) + forward_n * sin(MOVING.tilt_rad)
    assert body.foot_force_n == pytest.approx(across_n, rel=1e-4)


@both_kinds
def test_what_stands_on_a_braked_link_is_thrown_by_its_turning(kind: type[Chain]) -> None:
    chain = kind(random_links(3, seed=3))
    angles, rates, torques = [0.1, 0.3, -0.2], [0.0, 0.7, -0.4], [0.0, 12.0, -5.0]
    body = standing(chain, angles, rates, STEADY_TILT)
    body.brake(0)
    found = body.accelerations_rad_s2(torques)
    assert found[0] == 0.0
    needed = MovingOracle(chain).torques_nm(STEADY_TILT, angles, rates, found)
    assert needed[1:] == pytest.approx(torques[1:], rel=1e-9)


def test_a_steady_tilt_moves_nobody_whose_ankle_is_limp() -> None:
    """In space the body falls as it would on a level support; the ankle's angle makes it up."""
    chain = ShortChain(random_links(3, seed=5))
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
    for link in range(level.chain.size):
        assert tilting.orientation(link) == pytest.approx(level.orientation(link), abs=1e-9)


def test_a_steady_translation_moves_nobody() -> None:
    """Who travels with it sees what stands still (Galileo)."""
    chain = ShortChain(random_links(3, seed=6))
    level, carried = (
        standing(chain, [0.05, -0.1, 0.1], [0.0] * 3, on, tick_s=1e-3)
        for on in (LEVEL, Support(translation_m_s=0.7))
    )
    for _ in range(200):
        level.step([1.0, 3.0, -2.0])
        carried.step([1.0, 3.0, -2.0])
    assert carried.support.translation_m == pytest.approx(0.14)
    assert carried.angles_rad == pytest.approx(level.angles_rad, abs=1e-9)
    assert carried.foot_force_n == pytest.approx(level.foot_force_n, rel=1e-9)


def test_a_level_support_adds_nothing() -> None:
    """Not even a zero: the body reads the joints' own lists."""
    body = Body(
        ShortChain(random_links(3, seed=1)),
        initial_angles_rad=[0.1, -0.0, 0.2],
        tick_s=1e-3,
        substeps=1,
    )
    assert body.support is LEVEL
    assert body.orientations_rad() == list(accumulate(body.angles_rad))
    body.step([1.0, 2.0, 3.0])
    assert body.support is LEVEL


def some_platform(dice: random.Random) -> Platform:
    """All kinds of stimuli at once, one after the other."""
    platform = Platform(1e-3)
    platform.begin(0, Tilt(dice.uniform(0.02, 0.15), Prts(80, 0.05, 3, 0.02, dice.randrange(80))))
    platform.begin(0, Translation(dice.uniform(-0.1, 0.1), RaisedCosine(0.3, 0.1)))
    platform.begin(1, Tilt(dice.uniform(-0.05, 0.05), Sines((0.7, 1.9), (), 2.0, 0.5, 1)))
    platform.begin(2, Translation(dice.uniform(-0.1, 0.1), Ramp(0.2, 0.02, 0.3)))
    return platform


@pytest.mark.slow
@pytest.mark.parametrize("how", ["driven", "springs", "braked", "passive", "pushed"])
@pytest.mark.parametrize("seed", range(2))
def test_the_work_of_the_support_makes_up_the_energy(seed: int, how: str) -> None:
    """To 1e-9 of its range: ten steps a tick, so that the integration itself errs by less."""
    dice = random.Random(seed)
    size = dice.choice((1, 2, 3, 9))
    chain = (chain_of if seed % 2 else Tree)(random_links(size, seed=seed))
    own = [Spring(0.0, 40.0, 0.0)] * size if how == "springs" else []
    body = standing(
        chain,
        numbers(dice, size, 0.1),
        [0.0] * size,
        LEVEL,
        passive=own,
        tick_s=1e-3,
        substeps=10,
    )
    if how == "braked":
        body.brake(0)
    if how == "passive":
        body.make_passive(0, 300.0, 0.0)
    if how == "pushed":
        link = size - 1
        contact = Contact(link, 0.5 * chain.links[link].length_m, *numbers(dice, 3, 8.0))
        body.loads = ExternalLoads(numbers(dice, size, 5.0), [contact])
    platform, balances, energies = some_platform(dice), [], []
    for tick in range(200):
        goal = platform.at(tick + 1)
        body.support = body.support.on_the_way_to(goal, body.tick_s)
        body.step(numbers(dice, size, 5.0))
        body.support = body.support.placed_as(goal)
        energies.append(body.energy_j())
        balances.append(energies[-1] - body.work_j)
    assert not body.ended
    span_j = max(energies) - min(energies)
    assert max(balances) - min(balances) < 1e-9 * span_j
    assert abs(body.work_j) > 0.0


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_a_motion_on_a_moving_support_has_no_energy_from_nowhere(seed: int) -> None:
    """Brakes, dampers and releases on the way: what is right is never taken for diverged."""
    dice = random.Random(seed)
    chain = ShortChain(random_links(3, seed=seed))
    own = [Spring(0.1, 50.0, 2.0), None, None]
    body = standing(chain, [0.02, -0.02, 0.05], [0.0] * 3, LEVEL, passive=own, tick_s=1e-3)
    platform = some_platform(dice)
    for tick in range(2000):
        if tick % 50 == 0:
            joint = dice.randrange(3)
            dice.choice((body.brake, body.release, lambda j: body.make_passive(j, 90.0, 3.0)))(
                joint
            )
        goal = platform.at(tick + 1)
        body.support = body.support.on_the_way_to(goal, body.tick_s)
        body.step(numbers(dice, 3, 20.0))
        body.support = body.support.placed_as(goal)
        assert not body.diverged
        if body.fallen:
            break


def test_energy_from_nowhere_is_found_out_on_a_moving_support() -> None:
    chain = ShortChain(random_links(3, seed=2))
    body = standing(chain, [0.02, 0.0, 0.0], [0.0] * 3, STEADY_TILT, tick_s=1e-3)
    for _ in range(40):
        body.step([3.0, 2.0, 1.0])
    assert not body.ended
    body.rates_rad_s = [5.0 + rate for rate in body.rates_rad_s]
    for _ in range(16):
        body.step([3.0, 2.0, 1.0])
    assert body.diverged


def test_a_brake_that_closes_on_a_tilting_support_takes_up_its_rate() -> None:
    """The impulse at the ankle does the work that the account says."""
    chain = ShortChain(random_links(2, seed=9))
    body = standing(chain, [0.05, 0.1], [0.8, -0.3], STEADY_TILT, tick_s=1e-3)
    before_j = body.energy_j() - body.work_j
    lost_j = body.brake(0)
    assert lost_j > 0.0
    assert body.orientation(0)[1] == STEADY_TILT.tilt_rad_s
    assert body.energy_j() - body.work_j == pytest.approx(before_j - lost_j, abs=1e-12)


def test_between_ticks_the_support_goes_on_smoothly() -> None:
    """A cubic reaches the other's place and rate, to rounding."""
    one = Support(0.1, 0.3, 0.0, 0.0, 0.2, -0.1, 0.0, 0.0)
    other = Support(0.1004, 0.35, 0.0, 0.0, 0.1998, -0.2, 0.0, 0.0)
    there = one.on_the_way_to(other, 1e-3).ahead(1e-3)
    assert there[:2] == pytest.approx(other[:2], abs=1e-15)
    assert there[4:6] == pytest.approx(other[4:6], abs=1e-15)
    resting = Support(tilt_rad=0.1)
    assert resting.on_the_way_to(resting, 1e-3) == resting
