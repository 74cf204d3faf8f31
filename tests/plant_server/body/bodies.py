"""The paper's body, random bodies, and measurements shared by the body tests."""

import random
from collections.abc import Iterable, Sequence
from itertools import accumulate, combinations
from math import sin

import numpy as np

from plant_server.body.articulated import chain_of
from plant_server.body.body import Body
from plant_server.body.chain import Chain
from plant_server.body.linkage import Linkage
from protocol.robot.hardware import Segment

SHANK = Segment(10.0, 0.5, 0.25, 10.0 * 0.5**2 / 12.0)
TRUNK = Segment(30.0, 0.5, 0.25, 30.0 * 0.5**2 / 12.0)
PAPER = chain_of([SHANK, SHANK, TRUNK])
STILL = [0.0, 0.0, 0.0]
WEIGHT_N = 50.0 * 9.81
SIZES = (1, 2, 3, 5, 7)


def mass_matrix(chain: Linkage, angles_rad: Sequence[float]) -> list[list[float]]:
    """Return M(q), column by column, from the impulses for a unit rate at each joint."""
    return [
        chain.impulses_nms(angles_rad, [float(i == joint) for i in range(chain.size)])
        for joint in range(chain.size)
    ]


def random_chain(rng: random.Random, size: int) -> Chain:
    """Return a chain of segments from finger to torso size, with random centres of mass."""
    segments = []
    for _ in range(size):
        mass_kg, length_m = rng.uniform(0.5, 40.0), rng.uniform(0.1, 0.8)
        inertia = mass_kg * length_m**2 / rng.uniform(6.0, 20.0)
        segments.append(Segment(mass_kg, length_m, length_m * rng.uniform(0.1, 1.0), inertia))
    return chain_of(segments)


def random_numbers(rng: random.Random, size: int, span: float) -> list[float]:
    return [rng.uniform(-span, span) for _ in range(size)]


def body(
    angles_rad: Sequence[float],
    *,
    chain: Chain = PAPER,
    rates_rad_s: Sequence[float] | None = None,
    braked: Iterable[int] = (),
    substeps: int = 1,
) -> Body:
    result = Body(
        chain,
        initial_angles_rad=angles_rad,
        initial_rates_rad_s=rates_rad_s,
        tick_s=1e-3,
        substeps=substeps,
    )
    for joint in braked:
        result.brake(joint)
    return result


def subsets(size: int) -> list[tuple[int, ...]]:
    return [held for count in range(size + 1) for held in combinations(range(size), count)]


def flags(braked: Iterable[int], size: int) -> list[bool]:
    held = set(braked)
    return [joint in held for joint in range(size)]


def kinetic_j(chain: Chain, angles: Sequence[float], rates: Sequence[float]) -> float:
    return 0.5 * float(np.asarray(rates) @ np.asarray(mass_matrix(chain, angles)) @ rates)


def com_x_m(chain: Chain, segment: int, angles: Sequence[float]) -> float:
    """Return the forward position of a segment's centre of mass."""
    thetas = list(accumulate(angles))
    below = zip(chain.segments[:segment], thetas, strict=False)
    return sum(part.length_m * sin(theta) for part, theta in below) + chain.segments[
        segment
    ].com_m * sin(thetas[segment])


def energy_with_springs_j(simulated: Body, springs: Sequence[tuple[float, float]]) -> float:
    """Return the energy of the chain and of springs given as (stiffness, rest angle)."""
    energy_j = simulated.chain.energy_j(simulated.angles_rad, simulated.rates_rad_s)
    for angle, (stiffness, rest) in zip(simulated.angles_rad, springs, strict=True):
        energy_j += 0.5 * stiffness * (angle - rest) ** 2
    return energy_j
