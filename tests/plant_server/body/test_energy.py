"""The energy balance holds for correct motions and soon detects diverging ones."""

import random
from collections.abc import Sequence

import pytest

from plant_server.body.body import CHECK_INTERVAL_TICKS, Body, Spring
from plant_server.body.disturbances import ExternalLoads
from plant_server.body.energy import SHARE_MAX, EnergyBalance
from tests.plant_server.body.bodies import PAPER, STILL, random_chain, random_numbers

BOW = [-0.07, -0.07, 0.7]


def bowed_body(passive: Sequence[Spring | None] = (), *, substeps: int = 1) -> Body:
    return Body(PAPER, initial_angles_rad=BOW, tick_s=1e-3, substeps=substeps, passive=passive)


def ticks_until_the_end(body: Body, ticks: int = 1000) -> int:
    for tick in range(ticks):
        if body.ended:
            return tick
        body.step([5.0, -5.0, 5.0])
    return ticks


@pytest.mark.parametrize("seed", range(12))
def test_energy_gain_equals_the_work_of_motors_and_pushes(seed: int) -> None:
    """A constant torque's work is torque times rotation; a push's is force times displacement."""
    rng = random.Random(seed)
    size = rng.choice((1, 2, 3, 9))
    chain = random_chain(rng, size)
    springs = [Spring(0.0, rng.uniform(0.0, 500.0), 0.0) for _ in range(size)]
    body = Body(
        chain,
        initial_angles_rad=random_numbers(rng, size, 0.2),
        tick_s=1e-3,
        substeps=2,
        passive=springs,
        fallen_below=-2.0,
    )
    body.loads = ExternalLoads(random_numbers(rng, size, 20.0))
    before_j, work_j = body.energy_j(), 0.0
    for _ in range(200):
        torques, angles = random_numbers(rng, size, 20.0), body.angles_rad
        body.step(torques)
        turned = zip(torques, angles, body.angles_rad, strict=True)
        work_j += sum(torque * (after - before) for torque, before, after in turned)
        work_j += body.loads.work_j(chain, angles, body.angles_rad)
        gained_j = body.energy_j() - before_j
        assert gained_j == pytest.approx(work_j, abs=1e-6 * (1.0 + abs(before_j)))
    assert not body.diverged


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_brakes_springs_and_dampers_add_no_energy(seed: int) -> None:
    """The balance holds for any sequence of joint modes."""
    rng = random.Random(seed)
    body = bowed_body([Spring(0.1, 50.0, 2.0), None, Spring(0.5, 0.0, 1.0)])
    for tick in range(800):
        if tick % 50 == 0:
            joint = rng.randrange(3)
            change = rng.choice(("brake", "release", "passive"))
            if change == "brake":
                body.brake(joint)
            elif change == "release":
                body.release(joint)
            else:
                body.make_passive(joint, rng.uniform(0.0, 300.0), rng.uniform(0.0, 5.0))
        body.loads = ExternalLoads(random_numbers(rng, 3, 100.0) if tick % 200 > 150 else STILL)
        body.step(random_numbers(rng, 3, 40.0))
        assert not body.diverged
        if body.fallen:
            break


@pytest.mark.slow
@pytest.mark.parametrize(
    ("joint", "damping_nm_s_rad", "substeps"),
    [(0, 1e5, 100), (1, 2_000.0, 7), (1, 1e5, 327), (2, 2_000.0, 14), (2, 1e5, 678)],
)
def test_a_damper_too_fast_for_the_step_counts_as_diverged_not_fallen(
    joint: int, damping_nm_s_rad: float, substeps: int
) -> None:
    dampers = [Spring(0.0, 0.0, damping_nm_s_rad) if i == joint else None for i in range(3)]
    coarse = bowed_body(dampers)
    assert ticks_until_the_end(coarse) < 100
    assert (coarse.diverged, coarse.fallen) == (True, False)
    fine = bowed_body(dampers, substeps=substeps)
    ticks_until_the_end(fine, ticks=30)
    assert not fine.ended


@pytest.mark.parametrize("factor", [1.5, 2.0, 10.0])
def test_spurious_kinetic_energy_is_detected_at_the_next_check(factor: float) -> None:
    body = bowed_body()
    for _ in range(3 * CHECK_INTERVAL_TICKS):
        body.step([0.0, 30.0, 60.0])
    assert not body.ended
    body.rates_rad_s = [factor * rate for rate in body.rates_rad_s]
    for _ in range(CHECK_INTERVAL_TICKS):
        body.step(STILL)
    assert body.diverged


@pytest.mark.parametrize("rate_rad_s", [1_100.0, -1e6])
def test_more_than_a_radian_per_step_counts_as_diverged(
    rate_rad_s: float,
) -> None:
    """The balance cannot detect this, as the rate is an initial value. More substeps allow more."""
    coarse, fine = (
        Body(
            PAPER,
            initial_angles_rad=STILL,
            initial_rates_rad_s=[0.0, 0.0, rate_rad_s],
            tick_s=1e-3,
            substeps=substeps,
            fallen_below=-2.0,
        )
        for substeps in (1, 2_000_000)
    )
    assert coarse.diverged
    assert not fine.diverged


def test_regaining_dissipated_energy_violates_the_balance() -> None:
    """The balance compares against the minimum so far, not against the initial energy."""
    balance = EnergyBalance(100.0, upright_j=100.0)
    margin_j = 200.0 * SHARE_MAX
    assert not balance.is_violated(100.0 + 0.9 * margin_j)
    assert not balance.is_violated(20.0)
    assert not balance.is_violated(20.0 + 0.9 * margin_j)
    assert balance.is_violated(20.0 + 1.1 * margin_j)
    balance.add(50.0)
    assert not balance.is_violated(70.0)


def test_non_finite_energy_violates_the_balance() -> None:
    balance = EnergyBalance(100.0, upright_j=100.0)
    assert all(balance.is_violated(float(text)) for text in ("nan", "inf"))
