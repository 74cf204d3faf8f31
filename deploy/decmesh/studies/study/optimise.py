"""The values with which a measure is least, within ranges: differential evolution, by scipy.

Storn and Price 1997. It needs no derivatives, a whole generation runs at once, and a fall here or
there does not stop it.

Rule 1: a run that fails, falls, loses its posture, chatters, has growing sway or lacks the measure
        costs more than any other. A late fall costs less than an early one, and a failed run costs
        most.
Rule 2: the same seed asks for the same runs, so whoever is stopped goes on by the journal.
"""

from collections.abc import Callable, Iterable, Sequence
from math import ceil
from typing import Any

import scipy  # Its parts are loaded when they are used: most studies optimise nothing.

from decmesh.metrics.verdicts import POSTURE_KINDS, VerdictKind
from decmesh.studies.run_status import status_in
from decmesh.studies.study.design import Point, ValueRange
from decmesh.studies.study.run import Row
from plant_server.session.record import COMPLETE

GENERATION = 5
"""Candidates for each key, in every generation."""
NEVER, FELL, FAILED = 1e6, 2e6, 3e6
"""What a run costs at most that is no solution."""
DISQUALIFYING = frozenset({VerdictKind.GROWING_SWAY, *POSTURE_KINDS})

RunAll = Callable[[list[Point]], list[Row]]
"""Does the runs of points, seeds included, and returns their rows in that order."""


def least(
    measure: str, ranges: dict[str, ValueRange], run_all: RunAll, *, candidates: int, seed: int
) -> tuple[Point, float]:
    """Find where a measure is least, and how much it is; `candidates` are looked at, about.

    `run_all` may be asked for the same point twice.
    """
    size = max(GENERATION, min(GENERATION * len(ranges), candidates))

    def points(shares: Iterable[Sequence[float]]) -> list[Point]:
        return [
            {key: one.at(share) for (key, one), share in zip(ranges.items(), of, strict=True)}
            for of in shares
        ]

    def costs(_function: object, shares: Iterable[Sequence[float]]) -> list[float]:
        asked = points(shares)
        rows = run_all(asked)
        each = len(rows) // len(asked)
        return [
            sum(cost(row, measure) for row in rows[i : i + each]) / each
            for i in range(0, len(rows), each)
        ]

    search: Any = scipy.optimize.differential_evolution
    found = search(
        cost,  # It is never called: a whole generation is, by `workers`.
        [(0.0, 1.0)] * len(ranges),
        init=scipy.stats.qmc.LatinHypercube(len(ranges), rng=seed).random(size),
        maxiter=max(1, ceil(candidates / size) - 1),
        rng=seed,
        polish=False,
        updating="deferred",
        workers=costs,
    )
    return points([found.x.tolist()])[0], float(found.fun)


def cost(row: Row, measure: str) -> float:
    """Return the measure of a run, or at least `NEVER` if the run is not a solution."""
    status = status_in(row)
    if status.ending == COMPLETE:
        value: float | None = row[measure]
        disqualified = row["chatter_nm"] or DISQUALIFYING.intersection(status.kinds)
        return NEVER if value is None or disqualified else value
    return FELL - row["ended_s"] if status.failure is None else FAILED
