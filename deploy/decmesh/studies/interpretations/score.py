"""How much of what the paper prints a pair of runs meets: of Table II, the path, the energies.

Rule 1: a figure is met as in Table II's own comparison, within 10 % or 0.05 s. One figure is
        printed as 0, the overshoot of the distributed controller's KNEE; it is met by less than
        `NO_OVERSHOOT_DEG`, and by a knee that never gets past its reference.
Rule 2: of the path the paper prints no numbers, only that elections make straight lines of a
        circle. So each of its four measures is met where it is smaller with elections.
Rule 3: what counts is how many are met; `cost` tells a search which of two is closer.
"""

from collections.abc import Iterator
from math import inf, log10
from typing import NamedTuple

from decmesh.metrics.summary import Summary
from decmesh.text.table_ii import PAPER, PATH_ROWS, margin
from plant_server.session.record import COMPLETE

FIGURE_KEYS = ("overshoot_deg", "rise_s")
"""The settling times are the last sample, whatever the motion."""
NO_OVERSHOOT_DEG = 0.05
FIGURES, SHAPE, ENERGIES = 12, 4, 2
CLOSE = 0.05
"""What a figure that is met costs at most."""
FAR = 100.0
"""So many margins off, a figure costs as much as it can."""


class Score(NamedTuple):
    """How many are met, and how close the others come."""

    figures: int
    """Of the twelve overshoots and rise times."""
    shape: int
    """Of the four measures of the path."""
    energies: int
    """Of the two positive energies."""
    cost: float
    """About how many are missed."""

    @property
    def met(self) -> int:
        """All that is met."""
        return self.figures + self.shape + self.energies

    @property
    def rank(self) -> tuple[int, float]:
        """Larger for what meets more and, of equals, comes closer."""
        return self.met, -self.cost


LOST = Score(0, 0, 0, 2.0 * (FIGURES + SHAPE + ENERGIES))
"""Of a pair in which a body fell."""


def score(original: Summary, distributed: Summary) -> Score:
    """Judge a run of either controller."""
    runs = original, distributed
    if any(run["ending"] != COMPLETE for run in runs):
        return LOST
    figures = list(_figures(runs))
    shape = [
        _ratio(distributed["com_path"][row.key], original["com_path"][row.key]) for row in PATH_ROWS
    ]
    printed = PAPER["", "positive"]
    energies = [
        abs(run["energy_j"]["positive"] - value) / margin("positive", value)
        for run, value in zip(runs, printed, strict=True)
    ]
    costs = map(_cost, [*figures, *shape, *energies])
    return Score(_count(figures), _count(shape), _count(energies), sum(costs))


def _figures(runs: tuple[Summary, Summary]) -> Iterator[float]:
    """Each figure's distance from the printed one, in margins: up to 1 is met."""
    for (name, key), printed in PAPER.items():
        if key not in FIGURE_KEYS:
            continue
        for run, value in zip(runs, printed, strict=True):
            yield _distance(key, run["indices"][name][key], value)


def _distance(key: str, ours: float | None, printed: float) -> float:
    if printed == 0.0:
        return 0.0 if ours is None else ours / NO_OVERSHOOT_DEG
    return inf if ours is None else abs(ours - printed) / margin(key, printed)


def _ratio(with_elections: float | None, without: float | None) -> float:
    """1 where elections change nothing."""
    if with_elections is None or without is None:
        return inf
    return with_elections / without if without > 0.0 else inf


def _count(distances: list[float]) -> int:
    return sum(distance <= 1.0 for distance in distances)


def _cost(distance: float) -> float:
    """Little where it is met, from 1 to 2 where it is not."""
    if distance <= 1.0:
        return CLOSE * distance
    return 1.0 + min(1.0, log10(distance) / log10(FAR))
