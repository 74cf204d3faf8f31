"""The energy cost of the initial derivative kick when K_d acts on the error."""

import numpy as np
import pytest

from decmesh.scenario.load import load
from decmesh.studies.interpretations.batch_simulation import Bodies, simulate
from decmesh.studies.interpretations.catalogue import SCENARIO, Values, interpretations

FAR_OFF = Values(6.0, -10.0, 14.0, 0.5, 1.0, 0.5)
"""Compared with `paper`, ankle and knee start farther from their references, and the trunk nearer.
"""


def energies_j(name: str, values: Values) -> tuple[float, float]:
    """Return the positive work of the original and the distributed controller in 2 s."""
    interpretation = next(entry for entry in interpretations() if entry.name == name)
    bodies = Bodies(
        np.radians([values.posture_deg] * 2).T,
        np.full(2, values.gravity_weight),
        np.full(2, values.ki_per_s),
        np.full(2, round(1e3 * values.period_s)),
        np.array([False, True]),
    )
    motion = simulate(load(SCENARIO, list(interpretation.settings)), bodies, samples=200)
    original, distributed = motion.positive_j.tolist()
    return original, distributed


@pytest.mark.slow
def test_boards_disabled_before_the_first_torque_do_not_kick() -> None:
    """An empty delay line lets the election finish first. The known energies are 154 J and 86 J."""
    assert energies_j("error+empty", FAR_OFF) == pytest.approx((154.0, 86.0), rel=0.03)


@pytest.mark.slow
def test_with_a_full_delay_line_the_election_comes_after_the_kick() -> None:
    original, distributed = energies_j("error", FAR_OFF)
    assert distributed > 0.97 * original
