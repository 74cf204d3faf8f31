"""Scores from the published group statistics, checked against scores from individual responses.

Responses are body sway over tilt, at COMTEST's eleven frequencies from 0.05 to 2.2 Hz.
"""

import numpy as np
import pytest

from decmesh.studies.posture.humans import (
    SCORED_GROUP,
    human_covariance,
    human_groups,
    published_likeness,
)

EXAMPLE = (
    -0.228463 - 0.186659j, -0.639968 - 0.128702j, -0.137114 + 0.0326794j, -0.317624 - 0.32763j,
    -0.0708891 + 0.129711j, 0.0324538 + 0.505081j, -0.030153 + 0.252916j, 0.141727 + 0.00613862j,
    -0.0214691 - 0.0734285j, -0.137371 + 0.158373j, 0.038127 - 0.068603j,
)  # fmt: skip
"""The response of COMTEST's example, for which COMTEST also prints a score."""
DEC = (
    4.73068 - 1.90671j, 1.32710 - 3.31800j, 1.27945 - 2.63627j, -0.01659 - 1.87226j,
    -0.57620 - 1.11424j, -0.54642 - 0.46320j, -0.47551 - 0.29412j, -0.38764 - 0.10828j,
    -0.29780 - 0.07226j, -0.35726 - 0.02731j, -0.07144 + 0.42442j,
)  # fmt: skip
IC = (
    1.41117 + 0.63709j, 0.63112 - 0.95202j, 0.16390 - 0.62996j, 0.04555 - 0.50091j,
    -0.03397 - 0.39699j, -0.08321 - 0.32029j, -0.12879 - 0.22796j, -0.14521 - 0.15734j,
    -0.14605 - 0.09653j, -0.12849 - 0.02562j, -0.10125 + 0.01339j,
)  # fmt: skip
EM = (
    0.08773 - 0.00747j, 0.08214 - 0.02055j, 0.07028 - 0.03140j, 0.06078 - 0.03564j,
    0.05013 - 0.03689j, 0.04202 - 0.03587j, 0.03310 - 0.03283j, 0.02743 - 0.02950j,
    0.02314 - 0.02610j, 0.01844 - 0.02148j, 0.01529 - 0.01773j,
)  # fmt: skip
"""DEC, IC and EM are three systems whose responses are published with the human ones."""


@pytest.mark.parametrize(
    ("response", "score"),
    [(EXAMPLE, 4.49261), (DEC, 4.387), (IC, 2.203), (EM, 3.962), ([0j] * 11, 4.061)],
    ids=["example", "DEC", "IC", "EM", "no motion"],
)
def test_scores_match_those_from_individual_responses(
    response: tuple[complex, ...], score: float
) -> None:
    assert published_likeness().score(np.array(response)) == pytest.approx(score, abs=1e-3)


def test_covariance_matches_the_known_human_scores() -> None:
    """Humans score 1.785 +- 0.913, and the mean of D^2 is the trace of S C^-1 S C."""
    mean_square = np.trace(published_likeness().inverse @ human_covariance()) * 112 / 113
    assert np.sqrt(mean_square) == pytest.approx(np.sqrt(1.785**2 + 0.913**2 * 112 / 113), abs=1e-3)


def test_covariance_matches_the_published_gain_deviations() -> None:
    """The statistics of the gain and those of the parts of H give the same mean of |H|^2."""
    group = human_groups()[SCORED_GROUP]
    variances = np.diag(human_covariance()) * 112 / 113
    parts = np.abs(group.mean) ** 2 + variances[:11] + variances[11:]
    assert np.allclose(group.gain**2 + group.gain_deviation**2 * 112 / 113, parts, rtol=1e-3)
