"""Minimise a measure within ranges, with SciPy's differential evolution (Storn and Price 1997).

The method needs no derivatives, evaluates a whole generation in parallel and tolerates falls.

A run that does not pass `gates.SOLUTION`, chatters or lacks the measure costs more than any other.
A late fall costs less than an early one, and a failed run costs most. A violation costs more the
further its value is from the limit, which guides the search to the region that meets the
requirements.

The same seed requests the same runs, so an interrupted optimisation resumes from its journal.
"""

from collections.abc import Callable, Iterable, Sequence
from math import ceil, isinf
from typing import Any

import scipy  # Submodules load on first use; most studies optimise nothing.

from decmesh.metrics.judging import gates
from decmesh.metrics.judging.judgement import Gate
from decmesh.metrics.judging.kinds import Category
from decmesh.metrics.judging.requirement_result import RequirementResult
from decmesh.metrics.judging.requirements import violations
from decmesh.studies.run_status import status_in
from decmesh.studies.study.design import Point, ValueRange
from decmesh.studies.study.requirements import excess, results_in
from decmesh.studies.study.row_judgement import row_judgement
from decmesh.studies.study.task import Row
from plant_server.session.record import COMPLETE

CANDIDATES_PER_KEY = 5
"""Candidates per generation, for each varied key."""
NEVER, FELL, FAILED = 1e6, 2e6, 3e6
"""The least cost of a disqualified run, and upper bounds for one that falls or fails."""
VIOLATION_MAX = 5e5
"""The most that violated requirements add to `NEVER`."""

RunAll = Callable[[list[Point]], list[Row]]
"""A function that runs points with all their seeds, and returns the rows in the same order."""


def minimise(
    measure: str,
    ranges: dict[str, ValueRange],
    run_all: RunAll,
    *,
    candidates: int,
    seed: int,
    constrained: bool = False,
    gate: Gate = gates.SOLUTION,
) -> tuple[Point, float]:
    """Return the point that minimises a measure, and its cost, using about `candidates` points.

    `run_all` may be called with the same point twice. If requirements make the search
    `constrained`, similar costs do not end it, because all violations cost about `NEVER`.
    """
    size = max(CANDIDATES_PER_KEY, min(CANDIDATES_PER_KEY * len(ranges), candidates))

    def points(population: Iterable[Sequence[float]]) -> list[Point]:
        return [
            {
                key: values.at(fraction)
                for (key, values), fraction in zip(ranges.items(), member, strict=True)
            }
            for member in population
        ]

    def costs(_function: object, population: Iterable[Sequence[float]]) -> list[float]:
        generation = points(population)
        rows = run_all(generation)
        seeds = len(rows) // len(generation)
        return [
            sum(cost(row, measure, gate) for row in rows[i : i + seeds]) / seeds
            for i in range(0, len(rows), seeds)
        ]

    search: Any = scipy.optimize.differential_evolution
    result = search(
        cost,  # Never called: `workers` evaluates a whole generation instead.
        [(0.0, 1.0)] * len(ranges),
        init=scipy.stats.qmc.LatinHypercube(len(ranges), rng=seed).random(size),
        maxiter=max(1, ceil(candidates / size) - 1),
        rng=seed,
        tol=0.0 if constrained else 0.01,
        polish=False,
        updating="deferred",
        workers=costs,
    )
    return points([result.x.tolist()])[0], float(result.fun)


def cost(row: Row, measure: str, gate: Gate = gates.SOLUTION) -> float:
    """Return the measure of a run, or at least `NEVER` if the run is not a solution."""
    status = status_in(row)
    if status.ending == COMPLETE:
        value: float | None = row[measure]
        judgement, results = row_judgement(row), results_in(row)
        infeasible = {reason.category for reason in judgement.counted(gates.FEASIBLE)}
        if value is None or row["chatter_nm"] or infeasible - {Category.VIOLATION}:
            return NEVER + VIOLATION_MAX * bool(results)
        if violated := violations(results):
            return NEVER + VIOLATION_MAX * sum(map(_severity, violated)) / len(results)
        return NEVER if judgement.counted(gate) else value
    return FELL - row["ended_s"] if status.failure is None else FAILED


def _severity(result: RequirementResult) -> float:
    """Map a violation to the range from 0, at the limit, to 1."""
    distance = excess(result)
    return 1.0 if isinf(distance) else distance / (distance + (abs(result.limit) or 1.0))
