"""The required step count bounds the fastest mode and gives accurate results."""

import random
from collections.abc import Sequence
from math import fabs, sqrt

import numpy as np
import pytest

from plant_server.body.body import Body, Spring
from plant_server.body.chain import Chain
from plant_server.body.step_size import Element, StepDemand, step_demand
from tests.plant_server.body.bodies import PAPER, STILL, mass_matrix, random_chain, random_numbers

TICK_S = 1e-3
DURATION_S = 0.2


def random_springs(rng: random.Random, angles_rad: Sequence[float]) -> list[Spring]:
    """Return springs and dampers from soft to far too stiff, each storing up to 20 J."""
    springs = []
    for angle in angles_rad:
        stiffness = 10.0 ** rng.uniform(0.0, 6.0) if rng.random() < 0.6 else 0.0
        damping = 10.0 ** rng.uniform(-1.0, 4.0) if rng.random() < 0.6 else 0.0
        stretch = min(0.2, sqrt(2.0 * rng.uniform(0.0, 20.0) / stiffness)) if stiffness else 0.0
        springs.append(Spring(angle + rng.choice((-1.0, 1.0)) * stretch, stiffness, damping))
    return springs


def demand(
    chain: Chain, springs: Sequence[Spring], angles_rad: Sequence[float] | None = None
) -> StepDemand:
    elements = [Element(i, s.stiffness_nm_rad, s.damping_nm_s_rad) for i, s in enumerate(springs)]
    angles = [0.0] * chain.size if angles_rad is None else angles_rad
    return step_demand(chain.segments, elements, initial_angles_rad=angles, duration_s=DURATION_S)


def fastest_rad_s(chain: Chain, springs: Sequence[Spring], angles_rad: Sequence[float]) -> float:
    """Return the largest |lambda| of M q'' + D q' + K q = 0, for springs and dampers only."""
    size = chain.size
    inverse = np.linalg.inv(np.array(mass_matrix(chain, angles_rad)))
    stiffness = np.diag([spring.stiffness_nm_rad for spring in springs])
    damping = np.diag([spring.damping_nm_s_rad for spring in springs])
    state = np.block(
        [[np.zeros((size, size)), np.eye(size)], [-inverse @ stiffness, -inverse @ damping]]
    )
    return float(np.abs(np.linalg.eigvals(state)).max())


@pytest.mark.parametrize("seed", range(60))
def test_the_step_rate_bounds_every_mode(seed: int) -> None:
    """By NumPy's eigenvalues, |lambda| h is about 1 at most: inside the stability region."""
    rng = random.Random(seed)
    chain = random_chain(rng, rng.choice((1, 2, 3, 5)))
    springs = random_springs(rng, [0.0] * chain.size)
    required = demand(chain, springs)
    upright = fastest_rad_s(chain, springs, [0.0] * chain.size)
    assert upright / required.steps_per_s <= 1.02
    for _ in range(5):
        bent = random_numbers(rng, chain.size, 2.0)
        assert fastest_rad_s(chain, springs, bent) / required.steps_per_s <= 2.0


@pytest.mark.parametrize(
    ("stiffness", "damping", "cause"),
    [(0.0, 2_000.0, "damping"), (1e6, 0.0, "stiffness"), (0.0, 0.0, "gravity")],
)
@pytest.mark.parametrize("joint", range(3))
def test_the_demand_names_its_cause_and_joint(
    joint: int, stiffness: float, damping: float, cause: str
) -> None:
    springs = [Spring(0.0, 1.0, 1.0)] * 3
    springs[joint] = Spring(0.0, stiffness, damping)
    required = demand(PAPER, springs if cause != "gravity" else [Spring(0.0, 0.0, 0.0)] * 3)
    assert required.cause == cause
    assert cause == "gravity" or required.joint == joint


def test_stiffness_and_duration_raise_the_demand_and_damping_lowers_it() -> None:
    """An undamped spring keeps ringing, so 16 times the duration needs twice the steps."""

    def steps_per_s(stiffness: float, damping: float, duration_s: float) -> float:
        elements = [Element(1, stiffness, damping)]
        return step_demand(
            PAPER.segments, elements, initial_angles_rad=STILL, duration_s=duration_s
        ).steps_per_s

    assert steps_per_s(1e5, 0.0, 16.0) == pytest.approx(2.0 * steps_per_s(1e5, 0.0, 1.0))
    assert steps_per_s(1e6, 0.0, 1.0) > 3.0 * steps_per_s(1e5, 0.0, 1.0)
    assert (
        steps_per_s(1e5, 50.0, 16.0)
        == steps_per_s(1e5, 50.0, 160.0)
        < 0.5 * steps_per_s(1e5, 0.0, 16.0)
    )


def test_the_demand_covers_a_joint_with_and_without_its_passive_element() -> None:
    built_in, passive = Element(1, 1e5, 50.0), Element(1, 0.0, 500.0)

    def steps_per_s(*elements: Element) -> float:
        return step_demand(
            PAPER.segments, elements, initial_angles_rad=STILL, duration_s=10.0
        ).steps_per_s

    assert steps_per_s(built_in, passive) >= max(
        steps_per_s(built_in), steps_per_s(Element(1, 1e5, 550.0))
    )


def simulate(
    chain: Chain, springs: Sequence[Spring], angles_rad: Sequence[float], substeps: int, seed: int
) -> tuple[float, list[float], float]:
    """Apply random torques; return the absolute work, final posture and largest angle."""
    rng = random.Random(seed)
    moving = Body(
        chain,
        initial_angles_rad=angles_rad,
        tick_s=TICK_S,
        substeps=substeps,
        passive=springs,
        fallen_below=-2.0,
    )
    work_j = largest = 0.0
    torques = STILL
    for tick in range(round(DURATION_S / TICK_S)):
        if tick % 20 == 0:
            torques = random_numbers(rng, chain.size, 30.0)
        before = moving.angles_rad
        moving.step(torques)
        turned = zip(torques, before, moving.angles_rad, strict=True)
        work_j += sum(fabs(torque * (after - start)) for torque, start, after in turned)
        largest = max(largest, *map(fabs, moving.angles_rad))
    assert not moving.diverged
    return work_j, moving.angles_rad, largest


def check_accuracy(seed: int) -> None:
    rng = random.Random(seed)
    chain = random_chain(rng, rng.choice((1, 2, 3)))
    angles = random_numbers(rng, chain.size, 0.3)
    springs = random_springs(rng, angles)
    substeps = demand(chain, springs, angles).substeps(TICK_S)
    if substeps > 25:  # The reference with eight times the steps would be too slow.
        return
    (work_j, posture, largest), (exact_j, exact, _) = (
        simulate(chain, springs, angles, steps, seed) for steps in (substeps, 8 * substeps)
    )
    assert work_j == pytest.approx(exact_j, rel=1e-4)
    assert posture == pytest.approx(exact, abs=1e-4 * largest)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_the_required_substeps_are_accurate(seed: int) -> None:
    """Work and final posture match a run with eight times the steps to 1e-4."""
    check_accuracy(seed)


@pytest.mark.sampling
@pytest.mark.parametrize("seed", range(100, 125))
def test_the_required_substeps_are_accurate_for_more_bodies(seed: int) -> None:
    check_accuracy(seed)
