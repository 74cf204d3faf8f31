"""The stages of the claims of one scenario: the first pass, the confirmation and the climb.

A claim holds without its climb, which can only refute it. Everything that a verdict needs therefore
precedes all climbs, so that a budget or a time limit that suffices for the verdicts keeps them.
"""

from collections.abc import Iterator

from decmesh.tolerance.claim_verdicts import ClaimVerdicts
from decmesh.tolerance.execution import Execution
from decmesh.tolerance.plans.options import BASELINE_RUNS
from decmesh.tolerance.plans.start_times import StartTimes
from decmesh.tolerance.searches.claim_search import (
    ClaimTest,
    confirm_claims,
    default_runs,
    refute_claims,
    sample_claims,
)
from decmesh.tolerance.searches.results import ClaimResult
from decmesh.tolerance.trials.budget import Budget, Search, drive
from decmesh.tolerance.trials.loads import is_upper_limit
from protocol.robot.scenario import Scenario


class ClaimStages:
    """Call `refute`, `confirm` and `finish` in this order. Other tests can run in between."""

    def __init__(
        self,
        tests: list[ClaimTest],
        budget: Budget,
        execution: Execution,
        verdicts: ClaimVerdicts,
        *,
        scenario: Scenario,
        times: StartTimes,
        spends_all: bool,
    ) -> None:
        """With `spends_all`, random faults get the runs that the climbs leave."""
        self._tests, self._budget = tests, budget
        self._execution, self._verdicts = execution, verdicts
        self._scenario, self._times, self._spends_all = scenario, times, spends_all
        self._climbs: dict[ClaimTest, int] = {}
        """The most runs of each climb that has not ended."""
        self._has_verdicts = False

    @property
    def lacks_only_climbs(self) -> bool:
        """Whether all verdicts stand, so that a time limit has left the test complete."""
        return self._has_verdicts and bool(self._climbs)

    def refute(self) -> None:
        """Recheck the failures of earlier tests, and run the first pass."""
        for test in self._tests:
            self._verdicts.recheck(test)
        self._drive(refute_claims(self._tests, self._budget, self._times, self._verdicts.decide))

    def confirm(self) -> None:
        """Run the required plans and their follow-ups."""
        self._drive(confirm_claims(self._tests, self._budget, self._on_tested))
        if self._spends_all and self._budget.left > sum(self._climbs.values()):
            return  # The user has asked for random runs too, so the verdicts wait for them.
        for test in self._tests:
            self._secure(test)
        self._has_verdicts = not self._execution.is_stopped

    def finish(self) -> list[ClaimResult]:
        """Climb, spend the rest of a given budget, and return the result of each claim."""
        self._drive(self._climb())
        if self._spends_all:
            tests = [test for test in self._tests if not self._verdicts.is_decided(test)]
            self._drive(sample_claims(tests, self._budget, self._times, self._scenario.run.seed))
        return list(map(self._verdicts.decide, self._tests))

    def notes(self) -> Iterator[str]:
        """Yield the limitations of the climbs, after `finish`."""
        held = [test for test in self._tests if self._verdicts.decide(test).status == "holds"]
        if names := ", ".join(test.claim.text for test in held if test in self._climbs):
            fix = f"use at least --runs {BASELINE_RUNS + default_runs(self._tests)}"
            if self._execution.is_stopped:
                fix = "resume the test with the same --out"
            yield (
                f"The climb towards the closest runs was cut short for {names}, so a failure at"
                f" few start times is more likely to remain. To finish it, {fix}."
            )
        others = [text for text in self._scenario.requirements if not is_upper_limit(text)]
        if others and held:
            yield (
                "Equalities and lower limits are checked in every run, but neither steer the"
                f" search nor count for the closest run: {', '.join(others)}."
            )

    def _on_tested(self, test: ClaimTest) -> None:
        if runs := test.runs_to_climb(self._budget, self._execution.runner.baseline):
            self._climbs[test] = runs
        if test.failures or not self._spends_all:
            self._secure(test)

    def _secure(self, test: ClaimTest) -> None:
        """Fix the verdict of the required runs, and report it unless more runs can change it."""
        holds = test.status == "holds" and self._verdicts.confirm(test).status == "holds"
        if not (holds and (self._spends_all or test in self._climbs)):
            self._climbs.pop(test, None)
            self._verdicts.decide(test)

    def _climb(self) -> Search[None]:
        for test in list(self._climbs):
            with self._budget.until():
                yield from test.climb(self._budget, self._execution.runner.baseline)
                del self._climbs[test]
            if test.failures or not self._spends_all:
                self._verdicts.decide(test)

    def _drive(self, search: Search[None]) -> None:
        """Run a search. If it is stopped, the claims keep the finished part of its last batch."""
        execution = self._execution
        if not execution.is_stopped:
            with execution.until_stopped():
                drive(search, execution.run)
        self._budget.outcomes.update(execution.outcomes)
        for test in self._tests:
            test.collect(self._budget)
