"""The joints' built-in springs and dampers, which act in parallel with the motors."""

from itertools import pairwise
from math import pi, sqrt

import pytest

from plant_server.body.articulated import ShortChain
from plant_server.body.body import Body, Spring
from protocol.robot.hardware import Segment

POLE = Segment(10.0, 1.0, 0.5, 10.0 / 12.0)
TRUNK = Segment(20.0, 0.5, 0.25, 20.0 * 0.25 / 12.0)
MGH = 10.0 * 9.81 * 0.5


def standing(
    springs: list[Spring | None], angles_rad: list[float], segments: tuple[Segment, ...] = (POLE,)
) -> Body:
    return Body(
        ShortChain(segments),
        initial_angles_rad=angles_rad,
        tick_s=1e-3,
        substeps=1,
        passive=springs,
    )


def test_a_stiff_ankle_oscillates_about_upright() -> None:
    """The restoring stiffness is k - m g h, so a small lean gives a harmonic motion."""
    stiffness = 3.0 * MGH
    body = standing([Spring(0.0, stiffness, 0.0)], [0.01])
    inertia = POLE.inertia_kg_m2 + POLE.mass_kg * POLE.com_m**2
    period_s = 2.0 * pi / sqrt((stiffness - MGH) / inertia)
    leans = []
    for _ in range(round(period_s / 1e-3)):
        leans.append(body.angles_rad[0])
        body.step([0.0])
    assert body.angles_rad[0] == pytest.approx(0.01, rel=1e-4)
    assert min(leans) == pytest.approx(-0.01, rel=1e-3)


def test_energy_is_conserved_without_damping_and_decreases_with_it() -> None:
    def energies(damping: float) -> list[float]:
        springs = [Spring(0.1, 400.0, damping), Spring(-0.2, 100.0, damping)]
        body = standing(list(springs), [0.2, -0.3], (POLE, TRUNK))
        totals = []
        for _ in range(2000):
            stored = sum(
                0.5 * spring.stiffness_nm_rad * (angle - spring.rest_rad) ** 2
                for spring, angle in zip(springs, body.angles_rad, strict=True)
            )
            totals.append(stored + body.chain.energy_j(body.angles_rad, body.rates_rad_s))
            body.step([0.0, 0.0])
        return totals

    free = energies(0.0)
    assert max(free) - min(free) < 1e-6 * abs(free[0])
    damped = energies(5.0)
    assert all(after <= before + 1e-9 for before, after in pairwise(damped))
    assert damped[-1] < damped[0] - 0.2


def test_a_spring_at_its_rest_angle_exerts_no_torque() -> None:
    body = standing([Spring(0.0, 100.0, 10.0)], [0.0])
    for _ in range(100):
        body.step([0.0])
    assert (body.angles_rad, body.rates_rad_s) == ([0.0], [0.0])


def test_the_spring_acts_on_the_force_plate_but_not_the_torque_sensor() -> None:
    body = standing([Spring(0.0, 200.0, 0.0)], [0.05])
    body.step([3.0])
    assert body.torques_nm == [3.0]
    assert body.passive_nm(0) == -200.0 * body.angles_rad[0]
    assert body.foot_cop_m == pytest.approx(-(3.0 - 200.0 * 0.05) / body.foot_force_n)


def test_a_brake_holds_against_the_spring_until_released() -> None:
    body = standing([Spring(0.0, 5.0 * MGH, 0.0)], [0.05])
    body.brake(0)
    for _ in range(50):
        body.step([0.0])
    assert body.angles_rad == [0.05]
    body.release(0)
    body.step([0.0])
    assert body.angles_rad[0] < 0.05


def test_the_built_in_spring_adds_to_that_of_a_passive_joint() -> None:
    """Two springs in one joint are stiffer than one."""
    both = standing([Spring(0.0, 100.0, 2.0)], [0.05])
    both.make_passive(0, 80.0, 4.0)
    single = standing([None], [0.05])
    single.make_passive(0, 80.0, 4.0)
    both.step([0.0])
    single.step([0.0])
    assert both.angles_rad[0] < single.angles_rad[0]
