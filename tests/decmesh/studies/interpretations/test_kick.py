"""K_d on the error, to the letter: what the kick at the start costs either controller."""

import numpy as np
import pytest

from decmesh.scenario.load import load
from decmesh.studies.interpretations.batch_simulation import Bodies, simulate
from decmesh.studies.interpretations.catalogue import SCENARIO, Values, readings

FAR_OFF = Values(6.0, -10.0, 14.0, 0.5, 1.0, 0.5)
"""Ankle and knee are farther from their references than in `paper`, the trunk is nearer."""


def energies_j(name: str, values: Values) -> tuple[float, float]:
    """Positive work of the original controller and of the distributed one, in 2 s."""
    reading = next(reading for reading in readings() if reading.name == name)
    bodies = Bodies(
        np.radians([values.posture_deg] * 2).T,
        np.full(2, values.gravity_weight),
        np.full(2, values.ki_per_s),
        np.full(2, round(1e3 * values.period_s)),
        np.array([False, True]),
    )
    found = simulate(load(SCENARIO, list(reading.settings)), bodies, samples=200)
    original, distributed = found.positive_j.tolist()
    return original, distributed


@pytest.mark.slow
def test_who_is_not_elected_before_the_first_torque_takes_no_part_in_the_kick() -> None:
    """An empty delay line leaves time for the election; 154 J and 86 J are known of such a run."""
    assert energies_j("error+empty", FAR_OFF) == pytest.approx((154.0, 86.0), rel=0.03)


@pytest.mark.slow
def test_with_a_full_delay_line_the_election_comes_after_the_kick() -> None:
    original, distributed = energies_j("error", FAR_OFF)
    assert distributed > 0.97 * original
