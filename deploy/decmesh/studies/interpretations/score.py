"""Score a pair of runs against the paper's Table II, CoM path and energies.

An index is met within 10 % or 0.05 s, as in the comparison with Table II. One index is published as
0: the KNEE overshoot of the distributed controller. It is met below `NO_OVERSHOOT_DEG`. An
undefined index is never met.

The paper gives no numbers for the path, only that elections turn a circle into straight lines. Each
of the four path measures is therefore met if elections reduce it.

Results are ranked by the number of criteria met. The continuous `cost` guides the search.
"""

from collections.abc import Iterator
from math import inf, log10
from typing import NamedTuple

from decmesh.text.table_ii import FITTED_KEYS, OVERSHOOT, PAPER, PATH_ROWS, margin
from decmesh.verdict.summary import Summary
from plant_server.session.record import COMPLETE

NO_OVERSHOOT_DEG = 0.05
FIGURES, SHAPE, ENERGIES = 12, 4, 2
MET_COST_MAX = 0.05
"""The largest cost of a criterion that is met."""
DISTANCE_MAX = 100.0
"""The distance, in margins, at which the cost of a criterion reaches its maximum."""


class Score(NamedTuple):
    """The numbers of criteria met, and a measure of the distance from the others."""

    figures: int
    """The number met of the twelve overshoots and rise times."""
    shape: int
    """The number met of the four path measures."""
    energies: int
    """The number met of the two positive energies."""
    cost: float
    """The sum of the criteria's costs, roughly the number that are missed."""

    @property
    def met(self) -> int:
        """The total number of criteria met."""
        return self.figures + self.shape + self.energies

    @property
    def rank(self) -> tuple[int, float]:
        """A sort key that is larger for more criteria met and, in a tie, for a lower cost."""
        return self.met, -self.cost


FALLEN_SCORE = Score(0, 0, 0, 2.0 * (FIGURES + SHAPE + ENERGIES))
"""The score of a pair in which a body fell."""


def score(original: Summary, distributed: Summary) -> Score:
    """Score the runs of the original and the distributed controller."""
    runs = original, distributed
    if any(run["ending"] != COMPLETE for run in runs):
        return FALLEN_SCORE
    figures = list(_index_distances(runs))
    shape = [
        _ratio(distributed["com_path"][row.key], original["com_path"][row.key]) for row in PATH_ROWS
    ]
    published = PAPER["", "positive"]
    energies = [
        abs(run["energy_j"]["positive"] - value) / margin("positive", value)
        for run, value in zip(runs, published, strict=True)
    ]
    costs = map(_cost, [*figures, *shape, *energies])
    return Score(_count(figures), _count(shape), _count(energies), sum(costs))


def _index_distances(runs: tuple[Summary, Summary]) -> Iterator[float]:
    """Yield each index's distance from its published value, in margins. Up to 1 is met."""
    for (name, key), published in PAPER.items():
        if key not in FITTED_KEYS:
            continue
        for run, value in zip(runs, published, strict=True):
            yield _distance(key, run["indices"][name][key], value)


def _distance(key: str, measured: float | None, published: float) -> float:
    # Without a crossing, an overshoot does not show how near the candidate came to one.
    if measured is None or (key == OVERSHOOT and published and not measured):
        return inf
    return abs(measured - published) / (margin(key, published) or NO_OVERSHOOT_DEG)


def _ratio(with_elections: float | None, without: float | None) -> float:
    """Return the ratio of a path measure with and without elections; infinite if undefined."""
    if with_elections is None or without is None:
        return inf
    return with_elections / without if without > 0.0 else inf


def _count(distances: list[float]) -> int:
    return sum(distance <= 1.0 for distance in distances)


def _cost(distance: float) -> float:
    """Return a small cost for a criterion that is met, otherwise a cost from 1 to 2."""
    if distance <= 1.0:
        return MET_COST_MAX * distance
    return 1.0 + min(1.0, log10(distance) / log10(DISTANCE_MAX))
