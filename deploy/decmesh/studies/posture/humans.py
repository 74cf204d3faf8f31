"""Published human responses to a tilting support, and the distance of a response from them.

The package contains only group statistics, with their sources: means and standard deviations in
`humans.csv`, and the covariance behind the score in `humans_spread.csv`. Users who have individual
responses can score against those instead (`response_file`).

The score is COMTEST's human-likeness (V. Lippi et al., EUROBENCH). Let d be the real and imaginary
parts of a response minus their human means m, and C the covariance of the human responses. Then

    D = sqrt(d' S C^-1 S d),    S = diag([Sv, Sv])

Sv weights each frequency by the power of the stimulus. A larger D is less human-like.
"""

import csv
from pathlib import Path
from typing import NamedTuple

import numpy as np

from decmesh.studies.posture.frequency_response import BANDS, Complexes
from decmesh.tabular.columns import Floats

WEIGHTS = np.array(
    [
        1.0,
        0.331374,
        0.244171,
        0.176813,
        0.158255,
        0.143019,
        0.104908,
        0.082166,
        0.070032,
        0.046206,
        0.032990,
    ]
)
"""Sv, with one weight for each of COMTEST's bands."""
RESPONSES_MIN = 2 * len(BANDS) + 1
"""With fewer responses, the covariance is singular."""
FILE = Path(__file__).with_name("humans.csv")
SPREAD_FILE = Path(__file__).with_name("humans_spread.csv")
SCORED_GROUP = "com closed"
"""The default reference group of the score: the body sway of 113 responses."""


class HumanGroup(NamedTuple):
    """The published statistics of one group of humans, eyes closed or open. Arrays are (B,)."""

    name: str
    """The group's name, such as `com closed` or `upper closed 1`."""
    responses: int
    frequencies_hz: Floats
    gain: Floats
    """The mean gain."""
    gain_deviation: Floats
    """The standard deviation of the gain."""
    phase_deg: Floats
    """The phase of the mean response, or the median of the phases."""
    mean: Complexes
    """The mean response; NaN where it is not published."""


class HumanLikeness(NamedTuple):
    """The reference statistics from which the human-likeness score is computed."""

    mean: Floats
    """The mean m, real parts first, (2 B,)."""
    inverse: Floats
    """S C^-1 S, (2 B, 2 B)."""

    @classmethod
    def from_statistics(cls, mean: Floats, covariance: Floats) -> HumanLikeness:
        """Build the reference from m and C, real parts first."""
        weights = np.diag(np.concatenate([WEIGHTS, WEIGHTS]))
        return cls(mean, weights @ np.linalg.inv(covariance) @ weights)

    def score(self, response: Complexes) -> float:
        """Return the score D of one response, (B,)."""
        difference = _parts(response) - self.mean
        return float(np.sqrt(difference @ self.inverse @ difference))


def human_groups() -> dict[str, HumanGroup]:
    """Return all groups with published means and standard deviations, by name."""
    rows = _rows(FILE)
    names = dict.fromkeys(row["group"] for row in rows)
    return {name: _group(name, [row for row in rows if row["group"] == name]) for name in names}


def published_likeness() -> HumanLikeness:
    """Return the reference of the published group, which COMTEST uses."""
    return HumanLikeness.from_statistics(
        _parts(human_groups()[SCORED_GROUP].mean), human_covariance()
    )


def human_covariance() -> Floats:
    """Return the covariance C of the published group, real parts first, (2 B, 2 B)."""
    rows = _rows(SPREAD_FILE)
    correlations = np.eye(len(rows))
    for i, row in enumerate(rows):
        above = [float(value) for value in row["correlations"].split()]
        correlations[i, :i] = correlations[:i, i] = above
    deviations = _numbers([row["deviation"] for row in rows])
    covariance: Floats = correlations * np.outer(deviations, deviations)
    return covariance


def human_likeness(responses: Complexes) -> HumanLikeness:
    """Build a reference from individual human responses, (N, B). Raises ValueError."""
    count, bands = responses.shape
    if bands != len(BANDS) or count < RESPONSES_MIN:
        raise ValueError(
            f"{count} responses at {bands} frequencies; the score needs at least {RESPONSES_MIN} "
            f"responses at {len(BANDS)} frequencies"
        )
    parts = _parts(responses)
    covariance = np.cov(parts, rowvar=False)
    if np.linalg.matrix_rank(covariance) < len(covariance):
        raise ValueError(
            "the responses are linearly dependent (singular covariance); add independent responses"
        )
    return HumanLikeness.from_statistics(parts.mean(axis=0), covariance)


def _rows(path: Path) -> list[dict[str, str]]:
    with path.open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(line for line in file if not line.startswith("#")))


def _parts(response: Complexes) -> Floats:
    """Concatenate the real and imaginary parts along the last axis."""
    return np.concatenate([response.real, response.imag], axis=-1)


def _group(name: str, rows: list[dict[str, str]]) -> HumanGroup:
    columns = {key: _numbers([row[key] for row in rows]) for key in rows[0] if key != "group"}
    return HumanGroup(
        name,
        int(columns["responses"][0]),
        columns["frequency_hz"],
        columns["gain_mean"],
        columns["gain_sd"],
        columns["phase_deg"],
        columns["re_mean"] + 1j * columns["im_mean"],
    )


def _numbers(cells: list[str]) -> Floats:
    return np.array([float(cell) if cell else np.nan for cell in cells])
