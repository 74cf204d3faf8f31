"""End stops: impacts are plastic, and their energy loss is accounted for."""

import random
from math import pi

import pytest

from plant_server.body.articulated import ShortChain, chain_of
from plant_server.body.body import Body
from plant_server.body.chain import Chain
from plant_server.body.disturbances import ExternalLoads
from plant_server.body.stops import StoppedBody, Stops
from plant_server.body.support import LEVEL, Support
from tests.plant_server.body.bodies import TRUNK, mass_matrix, random_numbers
from tests.plant_server.body.oracle import random_segments, random_structure


def stopped(chain: Chain, stops: list[Stops | None], angles_rad: list[float]) -> StoppedBody:
    return StoppedBody(
        chain,
        stops=stops,
        initial_angles_rad=angles_rad,
        tick_s=1e-3,
        substeps=1,
        fallen_below=-2.0,
    )


def test_a_rod_that_falls_on_its_stop_loses_its_kinetic_energy_and_rests() -> None:
    """The loss is m g l/2 (cos 0.1 - cos 0.5). A large enough torque lifts the rod off again."""
    rod = stopped(ShortChain([TRUNK]), [Stops(high_rad=0.5)], [0.1])
    impacts: list[tuple[int, float]] = []
    for _ in range(900):
        rod.step([0.0])
        impacts += rod.impacts
    ((joint, lost_j),) = impacts
    height_j = rod.chain.energy_j([0.1], [0.0]) - rod.chain.energy_j([0.5], [0.0])
    assert joint == 0
    assert lost_j == pytest.approx(height_j, rel=1e-7)
    assert rod.angles_rad == pytest.approx([0.5], abs=2e-9)
    assert rod.rates_rad_s == [0.0]
    weight_nm = rod.chain.bias_nm(rod.angles_rad, [0.0])[0]
    rod.step([weight_nm + 1.0])
    assert rod.rates_rad_s == [0.0], "still pressed against the stop"
    rod.step([weight_nm - 1.0])
    assert rod.rates_rad_s[0] < 0.0
    assert rod.rates_rad_s[0] == pytest.approx(
        -1e-3 / mass_matrix(rod.chain, [0.5])[0][0], rel=1e-4
    )


@pytest.mark.parametrize("seed", range(8))
def test_impacts_account_for_all_lost_energy(seed: int) -> None:
    """Chains and trees hit their stops under motors, pushes, springs and a moving support."""
    rng = random.Random(seed)
    size = rng.choice((2, 3, 5))
    structure = random_structure(size, seed=seed) if seed % 2 else None
    chain = chain_of(random_segments(size, seed=seed, beside=0.2), structure=structure)
    stops = [Stops(-rng.uniform(0.1, 0.6), rng.uniform(0.1, 0.6)) for _ in range(size)]
    hanging = [Stops(pi - 0.5, pi + 0.5), *stops[1:]]
    body = StoppedBody(
        chain,
        stops=hanging,
        initial_angles_rad=[pi, *[0.0] * (size - 1)],
        initial_rates_rad_s=random_numbers(rng, size, 4.0),
        tick_s=1e-3,
        substeps=4,
        fallen_below=-2.0,
        support=Support(tilt_rad_s=0.1, translation_m_s2=0.5) if seed % 4 == 0 else LEVEL,
    )
    body.make_passive(size - 1, 5.0, 0.0)
    body.loads = ExternalLoads(random_numbers(rng, size, 20.0))
    first_j, lost_j, impacts, torques = body.energy_j(), 0.0, 0, [0.0] * size
    for tick in range(250):
        if tick % 50 == 0:
            torques = random_numbers(rng, size, 60.0)
        body.step(torques)
        lost_j += sum(impact_j for _, impact_j in body.impacts)
        impacts += len(body.impacts)
        beyond = zip(hanging, body.angles_rad, strict=True)
        assert max(limits.beyond_rad(angle) for limits, angle in beyond) < 1e-9
    assert impacts > 0
    assert not body.ended
    scale_j = abs(first_j) + abs(body.work_j) + lost_j
    assert body.energy_j() + lost_j - body.work_j == pytest.approx(first_j, abs=1e-6 * scale_j)


def test_stops_out_of_reach_change_nothing() -> None:
    """The result is bit-identical to that of a body without stops."""
    chain = ShortChain(random_segments(3, seed=2))
    free = Body(chain, initial_angles_rad=[0.1] * 3, tick_s=1e-3, substeps=1, fallen_below=-2.0)
    other = stopped(chain, [Stops(-50.0, 50.0), None, Stops()], [0.1] * 3)
    for _ in range(100):
        free.step([3.0, -2.0, 1.0])
        other.step([3.0, -2.0, 1.0])
    assert (free.angles_rad, free.rates_rad_s) == (other.angles_rad, other.rates_rad_s)
