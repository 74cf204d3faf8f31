from math import nan

import numpy as np
import pytest

from decmesh.recording.estimate_agreement import rounds_to_agree


@pytest.mark.parametrize(
    ("rounds", "settled", "agreed"),
    [
        ([[-3, -1], [-3, -2], [-3, -3]], [0, 2], 2),
        ([[0, 0], [0, 5], [5, 5]], [2, 1], 2),
        ([[0, 0], [0, 0], [0, 5]], [-1, -1], -1),
        ([[nan, 1], [1, 1.5], [1, 1.5]], [1, 0], 1),
        ([[1, nan], [1, nan], [1, nan]], [-1, -1], -1),
    ],
)
def test_agreement_needs_every_member_and_must_last(rounds, settled, agreed):
    estimate = np.array([[[*row, nan] for row in rounds]], dtype=float)
    members = np.array([[True, True, False]])
    result = rounds_to_agree(estimate, np.where(np.isnan(estimate), -1.0, 0.5), members)
    assert (result[0].tolist(), result[1].tolist()) == ([[*settled, -1]], [agreed])
