"""The highest loss rate whose failure probability is below 5 %, with 95 % confidence.

A rate is confirmed if its first `RUNS_TO_CONFIRM` seeds all pass. That number divides the 5 % risk
of a wrong claim among all rates (Bonferroni), so the claim holds whichever rates are examined, and
in whichever order. Every rate first gets the same few runs, for the curve. The highest rate with no
failure at or below it is then run on, and a failure moves the search one rate down.
"""

from math import ceil, log
from typing import NamedTuple

from decmesh.tabular.confidence import clopper_pearson
from decmesh.tolerance.plans.faults import Impairment, Plan
from decmesh.tolerance.trials.budget import Budget, Search

RATES = (0.01, 0.02, 0.05, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9)
FAILURE_PROBABILITY = 0.05
CONFIDENCE = 0.95
RUNS_TO_CONFIRM = ceil(log((1.0 - CONFIDENCE) / len(RATES)) / log(1.0 - FAILURE_PROBABILITY))
BATCH = 8
"""Runs that are added to a rate at a time. A failure ends the rate after its batch."""
SEEDS_PER_RATE = 1000
"""Each rate has its own seeds, so that the rates' outcomes are independent."""


class LossPoint(NamedTuple):
    """The runs at one loss rate."""

    loss: float
    runs: int
    failures: int
    low: float
    high: float
    """With `low`, the 95 % Clopper-Pearson interval of the failure probability at this rate."""


class LossSearch:
    """The search for the tolerated loss rate. Its runs are kept in `budget`."""

    def __init__(self, budget: Budget, *, bursts: bool = False) -> None:
        """Frames are lost independently of each other, or in `bursts`."""
        self.budget = budget
        self.bursts = bursts

    @property
    def curve(self) -> list[LossPoint]:
        """The outcome at each rate that has runs."""
        return [
            LossPoint(rate, len(failed), sum(failed), *clopper_pearson(sum(failed), len(failed)))
            for rate in RATES
            if (failed := self._failed_at(rate))
        ]

    @property
    def tolerated(self) -> float | None:
        """The confirmed loss rate; None if all rates failed or the runs did not suffice."""
        confirmed = (
            rate
            for rate in RATES
            if len(failed := self._failed_at(rate)) >= RUNS_TO_CONFIRM and not any(failed)
        )
        return max(confirmed, default=None)

    @property
    def unrecovered(self) -> int:
        """The runs at the tolerated rate that ended away from the fault-free motion."""
        rate, outcomes = self.tolerated, self.budget.outcomes
        return sum(outcome.undecided for plan, outcome in outcomes.items() if rate_of(plan) == rate)

    def run(self) -> Search[None]:
        """Measure the curve, then confirm the highest rate that the budget allows."""
        # Three tenths of the runs leave enough for a second rate if the first one fails late.
        curve_runs = min(max(3 * self.budget.runs // 10 // len(RATES), 1), RUNS_TO_CONFIRM)
        with self.budget.until():
            yield from self.budget.failing(
                self._plan(rate, run) for run in range(curve_runs) for rate in RATES
            )
        lowest_failed = min(map(rate_of, self.budget.failures), default=1.0)
        candidates = [rate for rate in RATES if rate < lowest_failed]
        while candidates and self.budget.left >= RUNS_TO_CONFIRM - curve_runs:
            if self.budget.left < 2 * (RUNS_TO_CONFIRM - curve_runs) and lowest_failed < 1.0:
                # This may be the last attempt, so keep a distance from the rate that failed.
                distant = [rate for rate in candidates if rate <= _below(lowest_failed, steps=2)]
                candidates = distant or candidates[:1]
            if (yield from self._confirm(rate := candidates.pop(), curve_runs)):
                return
            lowest_failed = rate

    def _confirm(self, rate: float, first_run: int) -> Search[bool]:
        for start in range(first_run, RUNS_TO_CONFIRM, BATCH):
            runs = range(start, min(start + BATCH, RUNS_TO_CONFIRM))
            if (yield from self.budget.failing(self._plan(rate, run) for run in runs)):
                return False
        return True

    def _failed_at(self, rate: float) -> list[bool]:
        """Return whether each run failed; no runs if all of them passed only in exact rest."""
        runs = [each for plan, each in self.budget.outcomes.items() if rate_of(plan) == rate]
        return [] if all(run.rested for run in runs) else [run.failed for run in runs]

    def _plan(self, rate: float, run: int) -> Plan:
        plan = Plan(impairment=Impairment("bursts", rate)) if self.bursts else Plan(loss=rate)
        return plan._replace(seed_offset=RATES.index(rate) * SEEDS_PER_RATE + run + 1)


def rate_of(plan: Plan) -> float:
    """Return the share of frames that a plan of a loss search loses."""
    return plan.impairments[0].level if plan.loss is None else plan.loss


def _below(rate: float, steps: int) -> float:
    return RATES[max(RATES.index(rate) - steps, 0)]
