"""Minimise a measure within ranges, with SciPy's differential evolution (Storn and Price 1997).

The method needs no derivatives, evaluates a whole generation in parallel and tolerates falls.

A run that fails, misses `gates.SOLUTION`, chatters or lacks the measure costs more than any other.
A late fall costs less than an early one, and a failed run costs most. A violation costs more the
further its value is from the limit, which guides the search to the region that meets the
requirements.

A fail-over or recovery time is too short if its outage never happened, so a candidate's `Tier`
comes before its cost. Candidates that all miss an outage alike keep the order of their costs.

Solutions are ranked by the value that a requirement would use, so that failed elections cannot
shorten a time. Those with an infinite value come last, in the order of their failures.

The same seed requests the same runs, so an interrupted optimisation resumes from its journal.
"""

from collections.abc import Callable, Iterable, Sequence
from enum import IntEnum
from math import ceil, inf, isinf
from statistics import fmean
from typing import Any, NamedTuple

import numpy as np
import scipy  # Submodules load on first use; most studies optimise nothing.

from decmesh.metrics.measures.names import covered_by, measure_of, with_side
from decmesh.metrics.measures.record import Percentile
from decmesh.metrics.posture.indices import split_side
from decmesh.studies.run_status import status_in
from decmesh.studies.study.design import Point, ValueRange
from decmesh.studies.study.groups import is_valid
from decmesh.studies.study.outages import OUTAGE_CAVEATS, misses_outage
from decmesh.studies.study.requirements import (
    excess,
    required_value_in,
    results_in,
    with_later_fall_allowed,
)
from decmesh.studies.study.row_judgement import STATUS, row_gate, row_judgement
from decmesh.studies.study.task import Row
from decmesh.verdict.records import gates
from decmesh.verdict.records.judgement import Status
from decmesh.verdict.records.kinds import Category
from decmesh.verdict.records.requirement_result import RequirementResult
from decmesh.verdict.rules.requirements import violations
from plant_server.session.record import COMPLETE

CANDIDATES_PER_KEY = 5
"""Candidates per generation, for each varied key."""
NEVER, FELL, FAILED = 1e6, 2e6, 3e6
"""The least cost of a disqualified run, and upper bounds for one that falls or fails."""
UNBOUNDED = NEVER - 1.0
"""The cost of a solution whose measure is infinite."""
VIOLATION_MAX = 5e5
"""The most that violated requirements add to `NEVER`."""
TIER_STEP = 10 * FAILED
"""More than any cost of a time, so that one number orders the candidates by tier and cost."""
TOLERANCE = 0.01
"""The search ends when the standard deviation of its costs is this fraction of their mean."""

RunAll = Callable[[list[Point]], list[Row]]
"""A function that runs points with all their seeds, and returns the rows in the same order."""


class Tier(IntEnum):
    """The classes of candidates, the best first. Most measures have only the first."""

    ORDINARY = 0
    SOME_OUTAGES = 1
    """A solution that missed an outage, but measured another one or that of another seed."""
    INFINITE = 2
    """A solution with an infinite `required_mean`. Its cost is its share of failures."""
    EXCLUDED = 3
    NO_OUTAGE = 4
    """No run measured an outage. If another candidate fell in its outage, there is no solution."""
    INVALID = 5
    """Every run failed or diverged."""


class Rank(NamedTuple):
    """The place of a candidate among others; less is better."""

    tier: Tier
    cost: float


class _Objective:
    """The ranks of candidates as the single numbers that SciPy minimises, its "energies"."""

    def __init__(self, measure: str) -> None:
        self._measure = measure
        self._ranks: dict[float, Rank] = {}
        self._mean_costs: dict[tuple[str, ...], float] = {}

    def energy(self, point: Point, runs: Sequence[Row]) -> float:
        """Rank a candidate, and return its energy."""
        place = rank(runs, self._measure)
        energy = place.tier * TIER_STEP + place.cost
        self._ranks[energy] = place
        is_solved = is_solution(runs, self._measure)
        costs = [row[self._measure] if is_solved else cost(row, self._measure) for row in runs]
        costs = [each for each in costs if each is not None]
        self._mean_costs[tuple(point.values())] = sum(costs) / len(costs)
        return energy

    def mean_cost_at(self, point: Point) -> float:
        """Return the mean cost of a ranked candidate over all its seeds, as in the table."""
        return self._mean_costs[tuple(point.values())]

    def has_converged(self, intermediate_result: Any) -> bool:
        """Apply SciPy's criterion to the costs, because the energies of a high tier are similar.

        SciPy recognises this kind of callback by the name of its parameter.
        """
        places = [self._ranks[energy] for energy in intermediate_result.population_energies]
        costs, tiers = [place.cost for place in places], {place.tier for place in places}
        return len(tiers) == 1 and bool(np.std(costs) <= TOLERANCE * abs(np.mean(costs)))


def minimise(
    measure: str,
    ranges: dict[str, ValueRange],
    run_all: RunAll,
    *,
    candidates: int,
    seed: int,
    constrained: bool = False,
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

    objective = _Objective(measure)

    def energies(_function: object, population: Iterable[Sequence[float]]) -> list[float]:
        generation = points(population)
        rows = run_all(generation)
        seeds = len(rows) // len(generation)
        return [
            objective.energy(point, rows[i * seeds : (i + 1) * seeds])
            for i, point in enumerate(generation)
        ]

    search: Any = scipy.optimize.differential_evolution
    result = search(
        cost,  # Never called: `workers` evaluates a whole generation instead.
        [(0.0, 1.0)] * len(ranges),
        init=scipy.stats.qmc.LatinHypercube(len(ranges), rng=seed).random(size),
        maxiter=max(1, ceil(candidates / size) - 1),
        rng=seed,
        tol=0.0,
        callback=None if constrained else objective.has_converged,
        polish=False,
        updating="deferred",
        workers=energies,
    )
    (best,) = points([result.x.tolist()])
    return best, objective.mean_cost_at(best)


def rank(runs: Sequence[Row], measure: str) -> Rank:
    """Rank a candidate by the runs of its seeds."""
    if measure in OUTAGE_CAVEATS:
        return _outage_rank(runs, measure)
    if is_solution(runs, measure):
        return _solution_rank(Tier.ORDINARY, runs, measure)
    tier = Tier.EXCLUDED if measure_of(measure).can_be_infinite else Tier.ORDINARY
    return Rank(tier, mean_cost(runs, measure))


def _outage_rank(runs: Sequence[Row], measure: str) -> Rank:
    mean = mean_cost(runs, measure)
    if not (valid := list(filter(is_valid, runs))):
        return Rank(Tier.INVALID, mean)
    measured = [row for row in valid if row[measure] is not None or not misses_outage(row, measure)]
    if not measured:
        return Rank(Tier.NO_OUTAGE, mean)
    if not is_solution(runs, measure):
        return Rank(Tier.EXCLUDED, mean)
    if any(misses_outage(row, measure) for row in runs):
        return _solution_rank(Tier.SOME_OUTAGES, measured, measure)
    return _solution_rank(Tier.ORDINARY, runs, measure)


def _solution_rank(tier: Tier, runs: Sequence[Row], measure: str) -> Rank:
    if (mean := required_mean(runs, measure)) < inf:
        return Rank(tier, mean)
    return Rank(Tier.INFINITE, fmean(_failed_share(row, measure) for row in runs))


def required_mean(runs: Sequence[Row], measure: str) -> float:
    """Return the mean of a solution as requirements see it; infinite if a run did not recover."""
    values = (required_value_in(row, measure) for row in runs)
    return sum(inf if value is None else value for value in values) / len(runs)


def _failed_share(row: Row, measure: str) -> float:
    """Return the share of a run's elections that failed; 1 for an outage without an end."""
    if not isinstance(measure_of(measure).kind, Percentile):
        return float(isinf(required_mean([row], measure)))
    side, _ = split_side(measure)
    if not (elections := row[with_side(side, "epochs")]):
        return 1.0
    if covered := covered_by(measure):
        return float(1.0 - row[covered] / elections)
    return float(sum(row[with_side(side, name)] for name in ("none_enabled", "several_enabled")))


def is_solution(runs: Sequence[Row], measure: str) -> bool:
    """Return whether no run of a candidate is disqualified, and at least one has a value."""
    is_qualified = all(cost(row, measure) < NEVER for row in runs)
    return is_qualified and any(row[measure] is not None for row in runs)


def mean_cost(runs: Sequence[Row], measure: str) -> float:
    """Return the mean `cost` of some runs."""
    return sum(cost(row, measure) for row in runs) / len(runs)


def cost(row: Row, measure: str) -> float:
    """Return the measure of a run, or at least `NEVER` if the run is not a solution."""
    status = status_in(row)
    if status.ending == COMPLETE:
        value: float | None = row[measure]
        if value is None and misses_outage(row, measure):  # The other seeds may have a time.
            value = required_value_in(row, measure)
        row = with_later_fall_allowed(row)  # `SOLUTION` rejects it, as any other later failure.
        judgement, results = row_judgement(row), results_in(row)
        infeasible = {reason.category for reason in judgement.counted(gates.FEASIBLE)}
        has_no_result = (count := covered_by(measure)) is not None and not row[count]
        if value is None or has_no_result or row["chatter_nm"] or infeasible - {Category.VIOLATION}:
            return NEVER + VIOLATION_MAX * bool(results)
        if violated := violations(results):
            return NEVER + VIOLATION_MAX * sum(map(_severity, violated)) / len(results)
        fails = row.get(STATUS) == Status.FAIL or judgement.counted(row_gate(row, gates.SOLUTION))
        return NEVER if fails else min(value, UNBOUNDED)
    return FELL - row["ended_s"] if status.failure is None else FAILED


def _severity(result: RequirementResult) -> float:
    """Map a violation to the range from 0, at the limit, to 1."""
    distance = excess(result)
    return 1.0 if isinf(distance) else distance / (distance + (abs(result.limit) or 1.0))
