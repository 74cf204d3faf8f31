"""Bodies that are pushed: work, momentum and symmetry, with and without brakes."""

from math import pi, radians

import numpy as np
import pytest

from plant_server.body.disturbances import ExternalLoads
from tests.plant_server.body.bodies import (
    PAPER,
    STILL,
    body,
    com_x_m,
    energy_with_springs_j,
    mass_matrix,
)


@pytest.mark.quick_cases(0, 5, 10)
@pytest.mark.parametrize("segment", range(3))
@pytest.mark.parametrize("braked", [(), (1,), (0,), (0, 2)])
def test_energy_gain_equals_the_work_of_a_push(segment: int, braked: tuple[int, ...]) -> None:
    """For a constant force the energy gained is force times displacement of its point of action.

    The tolerance covers the integration error: 1e-9 of the work, as for constant torques.
    """
    pushed = body([pi, 0.1, -0.1], braked=braked)
    pushed.loads = ExternalLoads([25.0 * (index == segment) for index in range(3)])
    start_m, before_j = (
        com_x_m(PAPER, segment, pushed.angles_rad),
        energy_with_springs_j(pushed, [(0.0, 0.0)] * 3),
    )
    works_j = [0.1]
    for _ in range(2000):
        pushed.step(STILL)
        works_j.append(25.0 * (com_x_m(PAPER, segment, pushed.angles_rad) - start_m))
    gained_j = energy_with_springs_j(pushed, [(0.0, 0.0)] * 3) - before_j
    assert abs(gained_j - works_j[-1]) < 1e-9 * max(map(abs, works_j))


def test_a_push_adds_the_expected_momenta() -> None:
    """From upright rest, an impulse F h gives each joint F h times the push's height above it.

    The body leans by 1e-5 in one tick, so gravity and the lean add less than the tolerance of 1e-4.
    """
    pushed = body(STILL)
    pushed.loads = ExternalLoads([0.0, 0.0, 100.0])
    pushed.step(STILL)
    momenta = np.asarray(mass_matrix(PAPER, STILL)) @ pushed.rates_rad_s
    assert momenta.tolist() == pytest.approx([0.1 * 1.25, 0.1 * 0.75, 0.1 * 0.25], rel=1e-4)


def test_an_ended_push_has_no_further_effect() -> None:
    """After a push has ended, the body is bit-identical to a new one in the same state."""
    pushed = body([0.1, 0.0, -0.1])
    pushed.loads = ExternalLoads([0.0, 0.0, 50.0])
    pushed.step(STILL)
    pushed.loads = ExternalLoads([0.0, 0.0, 0.0])
    fresh = body(pushed.angles_rad, rates_rad_s=pushed.rates_rad_s)
    for _ in range(20):
        pushed.step([1.0, 2.0, 3.0])
        fresh.step([1.0, 2.0, 3.0])
    assert (pushed.angles_rad, pushed.rates_rad_s) == (fresh.angles_rad, fresh.rates_rad_s)


def test_a_mirrored_push_on_a_mirrored_body_is_the_mirror_image() -> None:
    """The symmetry is bit-exact, also with a brake and a spring."""
    original, mirrored = body([0.1, -0.2, 0.3]), body([-0.1, 0.2, -0.3])
    for sign, each in ((1.0, original), (-1.0, mirrored)):
        each.loads = ExternalLoads([0.0, sign * 40.0, sign * -5.0])
        each.make_passive(0, 300.0, 10.0)
    for tick in range(200):
        if tick == 100:
            assert original.brake(1) == mirrored.brake(1) > 0.0
        original.step([1.0, 2.0, 3.0])
        mirrored.step([-1.0, -2.0, -3.0])
    assert mirrored.angles_rad == [-angle for angle in original.angles_rad]
    assert mirrored.rates_rad_s == [-rate for rate in original.rates_rad_s]
    assert mirrored.foot_force_n == original.foot_force_n
    assert mirrored.foot_cop_m == -original.foot_cop_m


def test_a_push_can_make_the_body_fall() -> None:
    """S21: with every joint but the ankle braked, the body is one rigid pendulum."""
    pushed = body(STILL, braked=[1, 2])
    pushed.loads = ExternalLoads([0.0, 0.0, 200.0])
    for _ in range(2000):
        pushed.step(STILL)
        if pushed.fallen:
            break
    assert pushed.fallen
    assert pushed.angles_rad[0] == pytest.approx(radians(60.0), abs=0.02)
