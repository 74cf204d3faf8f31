"""Changing a segment of a moving body: its state, its energy and its later motion."""

import random
from itertools import accumulate
from math import cos, sin

import numpy as np
import pytest

from plant_server.body.articulated import chain_of
from plant_server.body.body import Body, Spring
from protocol.robot.body_changes import Load, Swap, apply_body_command
from tests.plant_server.body.bodies import random_chain, random_numbers
from tests.plant_server.body.oracle import Oracle, relative_error

SIZES = (1, 2, 3, 7, 9, 12)
"""Covers both the mass-matrix and the articulated-body solver."""


def random_body(rng: random.Random, size: int, span_rad: float = 0.5) -> Body:
    return Body(
        chain_of(random_chain(rng, size).segments),
        initial_angles_rad=random_numbers(rng, size, span_rad),
        initial_rates_rad_s=random_numbers(rng, size, 1.0),
        tick_s=1e-3,
        substeps=2,
        fallen_below=-2.0,
    )


def random_load(rng: random.Random, size: int) -> Load:
    return Load(
        rng.randrange(size), rng.uniform(1.0, 30.0), rng.uniform(0.0, 0.6), rng.uniform(0.1, 1)
    )


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("seed", range(5))
def test_accelerations_with_a_load_agree_with_mujoco(size: int, seed: int) -> None:
    """In MuJoCo the load is a separate body welded to the segment."""
    rng = random.Random(seed)
    body, load, torques = (
        random_body(rng, size),
        random_load(rng, size),
        random_numbers(rng, size, 100.0),
    )
    segments = body.chain.segments
    body.refit(chain_of(apply_body_command(segments, load)))
    reference = Oracle(segments, loads=[load]).at((body.angles_rad, body.rates_rad_s, torques))
    actual = body.accelerations_rad_s2(torques)
    assert relative_error(actual, reference.accelerations_rad_s2) < 1e-9


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("seed", range(5))
def test_refit_preserves_the_state_and_adds_the_energy_of_the_load(size: int, seed: int) -> None:
    """The load moves with its point of attachment and adds m v²/2 + m g h + J w²/2."""
    rng = random.Random(seed)
    body, load = random_body(rng, size), random_load(rng, size)
    before = list(body.angles_rad), list(body.rates_rad_s)
    thetas, omegas = list(accumulate(before[0])), list(accumulate(before[1]))
    levers_m = [segment.length_m for segment in body.chain.segments[: load.link]] + [load.at_m]
    path = list(zip(levers_m, thetas, omegas, strict=False))
    forward_m_s = sum(lever * cos(theta) * omega for lever, theta, omega in path)
    rise_m_s = -sum(lever * sin(theta) * omega for lever, theta, omega in path)
    height_m = sum(lever * cos(theta) for lever, theta, _ in path)
    expected_j = 0.5 * load.mass_kg * (forward_m_s**2 + rise_m_s**2)
    expected_j += load.mass_kg * body.chain.gravity_m_s2 * height_m
    expected_j += 0.5 * load.inertia_kg_m2 * omegas[load.link] ** 2
    work_j = body.work_j
    gained_j = body.refit(chain_of(apply_body_command(body.chain.segments, load)))
    assert (body.angles_rad, body.rates_rad_s) == before
    assert gained_j == pytest.approx(expected_j, rel=1e-9, abs=1e-9)
    assert body.work_j == work_j + gained_j


@pytest.mark.parametrize("size", [1, 3, 9])
@pytest.mark.parametrize("mode", ["free", "braked", "passive"])
def test_a_refitted_body_is_bit_identical_to_a_new_one(size: int, mode: str) -> None:
    """This holds for every solver and joint mode."""
    rng = random.Random(size)
    changed = random_body(rng, size)
    if mode == "braked":
        changed.brake(size - 1)
    elif mode == "passive":
        changed.make_passive(0, 100.0, 5.0)
    segments = apply_body_command(changed.chain.segments, Swap(size - 1, 20.0, 0.4, 0.3, 0.5))
    changed.refit(chain_of(segments))
    fresh = Body(
        chain_of(segments),
        initial_angles_rad=changed.angles_rad,
        initial_rates_rad_s=changed.rates_rad_s,
        tick_s=1e-3,
        substeps=2,
        fallen_below=-2.0,
    )
    if mode == "braked":
        fresh.brake(size - 1)
    elif mode == "passive":
        fresh.make_passive(0, 100.0, 5.0)
    for _ in range(50):
        torques = random_numbers(rng, size, 20.0)
        changed.step(torques)
        fresh.step(torques)
        assert changed.angles_rad == fresh.angles_rad
        assert changed.rates_rad_s == fresh.rates_rad_s
        assert changed.foot_force_n == fresh.foot_force_n


@pytest.mark.parametrize("seed", range(4))
def test_the_energy_balance_holds_as_loads_are_added_and_removed(seed: int) -> None:
    rng = random.Random(seed)
    size = rng.choice((1, 2, 3, 9))
    body = Body(
        chain_of(random_chain(rng, size).segments),
        initial_angles_rad=random_numbers(rng, size, 0.2),
        tick_s=1e-3,
        substeps=4,
        fallen_below=-2.0,
        passive=[Spring(0.0, 200.0, 0.0)] * size,
    )
    before_j = body.energy_j()
    attached: Load | None = None
    for tick in range(400):
        if tick % 50 == 25:
            if attached is None:
                attached = load = random_load(rng, size)
            else:
                load = Load(attached.link, -attached.mass_kg, attached.at_m, attached.inertia_kg_m2)
                attached = None
            body.refit(chain_of(apply_body_command(body.chain.segments, load)))
        body.step(random_numbers(rng, size, 5.0))
        assert body.energy_j() - before_j == pytest.approx(body.work_j, abs=1e-4 * abs(before_j))
        body.check_motion()
        assert not body.diverged


def test_the_force_plate_of_a_locked_body_reads_the_new_weight() -> None:
    body = random_body(random.Random(1), 3)
    body.locked = True
    segments = apply_body_command(body.chain.segments, Load(2, 15.0, 0.3, 0.0))
    body.refit(chain_of(segments))
    body.step([0.0] * 3)
    weight_n = sum(segment.mass_kg for segment in segments) * 9.81
    assert body.foot_force_n == pytest.approx(weight_n)
    np.testing.assert_array_equal(body.torques_nm, [0.0] * 3)
