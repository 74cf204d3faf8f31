"""All implementations of the Runge-Kutta step are bit-identical."""

import random
from dataclasses import replace
from math import inf, isnan, nan

import numpy as np
import pytest

from plant_server.body.articulated import ShortChain
from plant_server.body.body import Body
from plant_server.body.chain import SEGMENTS_MAX, Chain
from protocol.arithmetic.functions import LIBM
from protocol.robot.hardware import Segment


def random_chain(rng: random.Random, size: int) -> Chain:
    segments = []
    for _ in range(size):
        mass_kg, length_m = rng.uniform(0.1, 40.0), rng.uniform(0.05, 1.0)
        inertia = mass_kg * length_m**2 / rng.uniform(6.0, 20.0)
        com_m, forward_m = length_m * rng.uniform(0.1, 1.0), rng.choice((0.0, 0.2 * length_m))
        segments.append(Segment(mass_kg, length_m, com_m, inertia, forward_m))
    return Chain(segments)


both_solvers = pytest.mark.parametrize("kind", dict.fromkeys([Chain, ShortChain]))


@both_solvers
@pytest.mark.parametrize("size", [1, 2, 3, SEGMENTS_MAX])
def test_the_free_step_equals_the_general_step(size: int, kind: type[Chain]) -> None:
    """A spring with zero stiffness in the ankle forces the general code path."""
    rng = random.Random(size)
    chain = kind(random_chain(rng, size).segments)
    angles = [rng.uniform(-0.4, 0.4) for _ in range(size)]
    free, general = (
        Body(chain, initial_angles_rad=angles, tick_s=0.001, substeps=2, fallen_below=-1.0)
        for _ in range(2)
    )
    general.make_passive(0, 0.0, 0.0)
    for _ in range(50):
        torques = [0.0, *(rng.uniform(-30.0, 30.0) for _ in range(size - 1))]
        for body in (free, general):
            body.step(torques)
        assert free.angles_rad == general.angles_rad
        assert free.rates_rad_s == general.rates_rad_s


@both_solvers
def test_both_solvers_raise_the_same_errors(kind: type[Chain]) -> None:
    """C raises wherever Python does, so the body diverges in the same tick."""
    chain = kind(random_chain(random.Random(3), 2).segments)
    with pytest.raises(ValueError, match=r"domain|finite|endless"):
        chain.accelerations_rad_s2([inf, 0.0], [0.0, 0.0], [0.0, 0.0])
    assert all(map(isnan, chain.accelerations_rad_s2([nan, 0.0], [0.0, 0.0], [0.0, 0.0])))
    weightless = kind([Segment(0.0, 1.0, 0.5, 0.0)] * 2)
    with pytest.raises(ZeroDivisionError):
        weightless.accelerations_rad_s2([0.0, 0.0], [0.0, 0.0], [0.0, 0.0])


def test_arrays_step_like_single_bodies_and_stay_unchanged():
    scalar = random_chain(random.Random(4), 4)
    on_arrays = replace(LIBM, sin=np.vectorize(LIBM.sin), cos=np.vectorize(LIBM.cos))
    inputs = np.random.default_rng(4).uniform(-1.0, 1.0, (3, 4, 5))
    inputs.flags.writeable = False
    stepped = np.array(Chain(scalar.segments, arithmetic=on_arrays).free_step(*inputs, 0.001))
    for body in range(5):
        expected = scalar.free_step(*inputs[..., body].tolist(), 0.001)
        assert tuple(stepped[..., body].tolist()) == expected
