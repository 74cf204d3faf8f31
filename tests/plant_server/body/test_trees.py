"""Branching bodies: agreement with MuJoCo, conservation of energy, and brakes."""

from math import pi

import numpy as np
import pytest
from msgspec.structs import replace

from plant_server.body.articulated import Tree, chain_of
from plant_server.body.body import Body
from plant_server.body.disturbances import Contact, ExternalLoads
from plant_server.body.support import Support
from protocol.robot.structure import Structure
from tests.plant_server.body.bodies import mass_matrix
from tests.plant_server.body.oracle import (
    Oracle,
    random_segments,
    random_states,
    random_structure,
    relative_error,
)

TOLERANCE = 1e-9
"""Relative to the largest entry, as for chains."""
SEEDS = range(12)
ARMS = Structure((-1, 0, 1, 2, 3, 2, 5))
"""Shank, thigh, trunk, and two arms of two segments each."""


def tree(seed: int, size: int = 9) -> Tree:
    structure = ARMS if seed == 0 else random_structure(size, seed=seed)
    segments = random_segments(len(structure.parents), seed=seed, beside=0.3 * (seed % 2))
    return Tree(segments, structure=structure)


@pytest.mark.parametrize("seed", SEEDS)
def test_tree_dynamics_agree_with_mujoco(seed: int) -> None:
    body = tree(seed)
    oracle = Oracle(body.segments, body.structure)
    for state in random_states(body.size, count=10):
        angles, rates, torques = state
        expected = oracle.at(state)
        actual = body.accelerations_rad_s2(angles, rates, torques)
        assert relative_error(actual, expected.accelerations_rad_s2) < TOLERANCE
        assert relative_error(body.bias_nm(angles, rates), expected.bias_nm) < TOLERANCE
        assert relative_error(mass_matrix(body, angles), expected.mass_matrix) < TOLERANCE
        assert relative_error(body.com_m(angles), expected.com_m) < TOLERANCE
        assert body.com_rise_m_s(angles, rates) == pytest.approx(expected.com_rise_m_s, abs=1e-9)
        recovered = body.inverse_nm(angles, rates, actual)
        assert relative_error(recovered, np.array(torques)) < 1e-7, "the inverse of the dynamics"


@pytest.mark.parametrize("seed", SEEDS)
def test_brakes_remove_degrees_of_freedom(seed: int) -> None:
    """The free joints obey the mass matrix without the braked joints' rows and columns."""
    body = tree(seed)
    rng = np.random.default_rng(seed)
    for angles, rates, torques in random_states(body.size, count=5):
        held = rng.integers(0, 2, body.size).astype(bool)
        free = np.flatnonzero(~held)
        matrix = np.array(mass_matrix(body, angles))[np.ix_(free, free)]
        after = body.braked_rates_rad_s(angles, rates, held.tolist())
        momenta = np.array(body.impulses_nms(angles, rates))[free]
        assert not np.array(after)[held].any()
        if len(free):
            expected = np.linalg.solve(matrix, momenta)
            assert relative_error(np.array(after)[free], expected) < 1e-8
        accelerations = body.braked_accelerations_rad_s2(angles, after, torques, held.tolist())
        assert not np.array(accelerations)[held].any()
        if len(free):
            loads = (np.array(torques) - body.bias_nm(angles, after))[free]
            expected = np.linalg.solve(matrix, loads)
            assert relative_error(np.array(accelerations)[free], expected) < 1e-8


@pytest.mark.slow
@pytest.mark.parametrize("held", [(), (3,), (2, 5)])
def test_a_swinging_tree_conserves_energy(held: tuple[int, ...]) -> None:
    """Two seconds near hanging, in 1 ms steps, to 1e-7 of the range of potential energy."""
    body = tree(0)
    start = [pi + 0.2, 0.1, -0.1, 0.1, 0.05, -0.1, 0.1]
    swinging = Body(body, initial_angles_rad=start, tick_s=1e-3, substeps=1, fallen_below=-2.0)
    for joint in held:
        swinging.brake(joint)
    totals, potentials = [], []
    for _ in range(2000):
        swinging.step([0.0] * body.size)
        totals.append(body.energy_j(swinging.angles_rad, swinging.rates_rad_s))
        potentials.append(body.energy_j(swinging.angles_rad, [0.0] * body.size))
    assert [swinging.angles_rad[joint] for joint in held] == [start[joint] for joint in held]
    assert np.ptp(potentials) > 1.0
    assert np.ptp(totals) < 1e-7 * np.ptp(potentials)


@pytest.mark.slow
def test_the_energy_balance_of_a_tree_includes_all_loads() -> None:
    """Motors, pushes, a wrench on a hand, springs, and a support that tilts and moves."""
    body = tree(0)
    body = Tree(
        [replace(segment, com_forward_m=0.1 * segment.length_m) for segment in body.segments],
        structure=body.structure,
    )
    moving = Body(
        body,
        initial_angles_rad=[0.1, -0.2, 0.3, 2.5, 0.4, -2.5, 0.3],
        tick_s=1e-3,
        substeps=2,
        fallen_below=-2.0,
    )
    moving.make_passive(3, 40.0, 0.0)
    moving.loads = ExternalLoads(
        [0.0, 10.0, -20.0, 0.0, 5.0, 0.0, 0.0], [Contact(6, 0.1, 8.0, -5.0, 1.5)]
    )
    moving.support = Support(tilt_rad=0.05, tilt_rad_s=0.2, translation_m_s=0.1)
    moving.support = moving.support._replace(tilt_rad_s2=0.5, translation_m_s2=1.0)
    first_j = moving.energy_j()
    for _ in range(300):
        moving.step([3.0, -2.0, 1.0, 0.0, -0.5, 0.5, 0.2])
    gained_j = moving.energy_j() - first_j
    assert abs(moving.work_j) > 1.0
    assert gained_j == pytest.approx(moving.work_j, abs=1e-6 * abs(first_j))


def test_a_short_branching_body_uses_the_tree_solver() -> None:
    assert isinstance(chain_of(random_segments(3, seed=1), structure=Structure((-1, 0, 0))), Tree)
