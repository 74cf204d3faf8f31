"""The articulated-body solver agrees with `Chain`, at a cost linear in the segments."""

from math import pi

import numpy as np
import pytest

from plant_server.body.articulated import ShortChain, Tree, chain_of
from plant_server.body.body import Body
from plant_server.body.chain import SEGMENTS_MAX, Chain
from tests.plant_server.body.oracle import Oracle, random_segments, random_states, relative_error
from tests.work import lines_run

TOLERANCE = 1e-9
"""Relative to the largest entry.

The solvers differ only by rounding, amplified by the condition number of the mass matrix (up to 1e6
for 50 segments). Observed errors are below 1e-11; a wrong term gives far more.
"""


def pair(size: int) -> tuple[Chain, Tree]:
    segments = random_segments(size, seed=size, beside=0.3 * (size % 2))
    return Chain(segments), Tree(segments)


def random_brakes(size: int, seed: int) -> list[bool]:
    return [bool(held) for held in np.random.default_rng([size, seed]).integers(0, 2, size)]


def agree(actual: list[float], expected: list[float]) -> bool:
    scale = max(map(abs, expected))
    return all(abs(a - b) <= TOLERANCE * scale for a, b in zip(actual, expected, strict=True))


@pytest.mark.quick_cases(0, 11, 22, 33, 44)
@pytest.mark.parametrize("size", range(1, 51))
def test_tree_agrees_with_chain(size: int) -> None:
    dense, tree = pair(size)
    for angles, rates, torques in random_states(size, count=5):
        expected = dense.accelerations_rad_s2(angles, rates, torques)
        assert agree(tree.accelerations_rad_s2(angles, rates, torques), expected)
        assert agree(tree.bias_nm(angles, rates), dense.bias_nm(angles, rates))
        assert agree(
            tree.inverse_nm(angles, rates, torques), dense.inverse_nm(angles, rates, torques)
        )
        assert agree(tree.impulses_nms(angles, rates), dense.impulses_nms(angles, rates))


@pytest.mark.quick_cases(0, 11, 22, 33, 44)
@pytest.mark.parametrize("size", range(1, 51))
def test_tree_agrees_with_chain_under_brakes(size: int) -> None:
    """Braked joints also have exactly zero rate and acceleration."""
    dense, tree = pair(size)
    for seed, (angles, rates, torques) in enumerate(random_states(size, count=5)):
        held = random_brakes(size, seed)
        after = tree.braked_rates_rad_s(angles, rates, held)
        assert agree(after, dense.braked_rates_rad_s(angles, rates, held))
        accelerations = tree.braked_accelerations_rad_s2(angles, after, torques, held)
        expected = dense.braked_accelerations_rad_s2(angles, after, torques, held)
        assert agree(accelerations, expected)
        for joint in (joint for joint in range(size) if held[joint]):
            assert (after[joint], accelerations[joint]) == (0.0, 0.0)


@pytest.mark.parametrize("size", [1, 9, 20, 50])
def test_tree_agrees_with_mujoco(size: int) -> None:
    segments = random_segments(size, seed=size)
    tree, oracle = Tree(segments), Oracle(segments)
    for state in random_states(size, count=20):
        angles, rates, torques = state
        expected = oracle.at(state)
        actual = tree.accelerations_rad_s2(angles, rates, torques)
        assert relative_error(actual, expected.accelerations_rad_s2) < TOLERANCE
        assert relative_error(tree.bias_nm(angles, rates), expected.bias_nm) < TOLERANCE


@pytest.mark.parametrize("size", [1, 9, 30])
def test_braked_solver_without_brakes_is_bit_identical(size: int) -> None:
    tree = Tree(random_segments(size, seed=size))
    for angles, rates, torques in random_states(size, count=5):
        free = tree.braked_accelerations_rad_s2(angles, rates, torques, [False] * size)
        assert free == tree.accelerations_rad_s2(angles, rates, torques)


@pytest.mark.parametrize("size", [2, 9, 30])
def test_a_mirrored_long_chain_moves_as_the_mirror_image(size: int) -> None:
    """Mirroring and time reversal are bit-exact, because rounding is symmetric."""
    tree = Tree(random_segments(size, seed=size))
    for angles, rates, torques in random_states(size, count=5):
        original = tree.accelerations_rad_s2(angles, rates, torques)
        mirrored = tree.accelerations_rad_s2(*([-x for x in xs] for xs in (angles, rates, torques)))
        assert mirrored == [-acceleration for acceleration in original]
        assert tree.accelerations_rad_s2(angles, [-rate for rate in rates], torques) == original


@pytest.mark.slow
@pytest.mark.parametrize("held", [(), (0,), (4, 5, 6), (0, 1, 11)])
def test_a_long_swinging_chain_conserves_energy(held: tuple[int, ...]) -> None:
    """Two seconds near hanging, in 1 ms steps, to 1e-7 of the range of potential energy.

    A long chain has faster modes than three segments, here up to 100 rad/s. RK4 loses (w h)^6/72
    per step, which is 1e-8 of their small energy.
    """
    size = 12
    chain = Tree(random_segments(size, seed=3))
    rng = np.random.default_rng(7)
    start = [pi + 0.2, *rng.uniform(-0.1, 0.1, size - 1).tolist()]
    swinging = Body(chain, initial_angles_rad=start, tick_s=1e-3, substeps=1, fallen_below=-2.0)
    for joint in held:
        swinging.brake(joint)
    totals, potentials = [], []
    for _ in range(2000):
        swinging.step([0.0] * size)
        totals.append(chain.energy_j(swinging.angles_rad, swinging.rates_rad_s))
        potentials.append(chain.energy_j(swinging.angles_rad, [0.0] * size))
    assert [swinging.angles_rad[joint] for joint in held] == [start[joint] for joint in held]
    assert np.ptp(potentials) > 1.0
    assert np.ptp(totals) < 1e-7 * np.ptp(potentials)


def test_cost_is_linear_in_the_number_of_segments() -> None:
    """Count the executed lines for 16, 32 and 64 segments."""

    def work(size: int) -> int:
        tree = Tree(random_segments(size, seed=1))
        ((angles, rates, torques),) = random_states(size, count=1)
        held = [True, False] * (size // 2)
        return lines_run(
            lambda: (
                tree.accelerations_rad_s2(angles, rates, torques),
                tree.braked_accelerations_rad_s2(angles, rates, torques, held),
                tree.braked_rates_rad_s(angles, rates, held),
                tree.inverse_nm(angles, rates, torques),
            )
        )

    first, second, third = work(16), work(32), work(64)
    assert third - second == 2 * (second - first)


def test_chain_of_selects_the_faster_solver() -> None:
    assert type(chain_of(random_segments(SEGMENTS_MAX, seed=1))) is ShortChain
    assert isinstance(chain_of(random_segments(SEGMENTS_MAX + 1, seed=1)), Tree)
