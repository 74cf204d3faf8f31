"""Humans on a support that tilts: published group responses, and how near to them an answer is.

Rule: only what holds of a group comes along, as facts with their source: means and deviations in
      `humans.csv`, and in `humans_spread.csv` how the responses behind the score vary together.
      Who has single responses of others can score by them (`response_file`).

The score is COMTEST's human-likeness (V. Lippi et al., EUROBENCH): with d the real and imaginary
parts of a response less their human means m, and the covariance C of the human responses,

    D = sqrt(d' S C^-1 S d),    S = diag([Sv, Sv])

Sv weighs frequencies by the power of the stimulus there. Larger is less like a human.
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
"""Sv, one for each of COMTEST's bands."""
RESPONSES_MIN = 2 * len(BANDS) + 1
"""Fewer have no covariance that can be inverted."""
FILE = Path(__file__).with_name("humans.csv")
SPREAD_FILE = Path(__file__).with_name("humans_spread.csv")
SCORED_GROUP = "com closed"
"""Whose mean and spread the score goes by, unless told otherwise: body sway of 113 responses."""


class HumanGroup(NamedTuple):
    """What is printed of one group of humans, eyes closed or open, (B,) each."""

    name: str
    """Such as `com closed` or `upper closed 1`."""
    responses: int
    frequencies_hz: Floats
    gain: Floats
    """Mean."""
    gain_deviation: Floats
    """Standard deviation."""
    phase_deg: Floats
    """Of the mean response, or the median of phases."""
    mean: Complexes
    """Mean response; not a number where it is not printed."""


class HumanLikeness(NamedTuple):
    """What a group of humans measures others by."""

    mean: Floats
    """m, real parts first, (2 B,)."""
    inverse: Floats
    """S C^-1 S, (2 B, 2 B)."""

    @classmethod
    def of(cls, mean: Floats, covariance: Floats) -> "HumanLikeness":
        """Measure by m and C, real parts first."""
        weights = np.diag(np.concatenate([WEIGHTS, WEIGHTS]))
        return cls(mean, weights @ np.linalg.inv(covariance) @ weights)

    def score(self, response: Complexes) -> float:
        """D of one response, (B,)."""
        apart = _parts(response) - self.mean
        return float(np.sqrt(apart @ self.inverse @ apart))


def human_groups() -> dict[str, HumanGroup]:
    """All groups of which means and deviations are printed, by name."""
    rows = _rows(FILE)
    names = dict.fromkeys(row["group"] for row in rows)
    return {name: _group(name, [row for row in rows if row["group"] == name]) for name in names}


def published_likeness() -> HumanLikeness:
    """What the published group measures others by, as COMTEST does."""
    return HumanLikeness.of(_parts(human_groups()[SCORED_GROUP].mean), human_covariance())


def human_covariance() -> Floats:
    """C of the published group, real parts first, (2 B, 2 B)."""
    rows = _rows(SPREAD_FILE)
    correlations = np.eye(len(rows))
    for i, row in enumerate(rows):
        above = [float(value) for value in row["correlations"].split()]
        correlations[i, :i] = correlations[:i, i] = above
    deviations = _numbers([row["deviation"] for row in rows])
    covariance: Floats = correlations * np.outer(deviations, deviations)
    return covariance


def human_likeness(responses: Complexes) -> HumanLikeness:
    """What a set of human responses, (N, B), measures others by. Raises ValueError."""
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
    return HumanLikeness.of(parts.mean(axis=0), covariance)


def _rows(path: Path) -> list[dict[str, str]]:
    with path.open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(line for line in file if not line.startswith("#")))


def _parts(response: Complexes) -> Floats:
    """Real and imaginary parts beside each other along the last axis."""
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
