"""The search for the causes of a failure.

A cause is a set of factors that gives the failure without the others, and from which none can be
dropped. Failure is not monotonic: one push can undo another. Only a search of all subsets can
therefore show that a factor is part of no cause. With too many factors for that, the shrinker finds
one cause, then one among the remaining factors, and so on.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from itertools import combinations, takewhile

from decmesh.metrics.judging.judgement import Status
from decmesh.tolerance.explanation.factors import Factor, Selection
from decmesh.tolerance.explanation.outcome import Failure, Outcome
from decmesh.tolerance.searches.shrinking import Candidates, Reduction
from decmesh.tolerance.trials.budget import BudgetSpentError

EXHAUSTIVE_FACTORS_MAX = 6


@dataclass
class Cause:
    """Factors that give the failure."""

    factors: Selection
    shortest: Selection
    """The same factors, shortened as far as they still give it."""
    minimal: bool = True
    """False if the runs were spent before each factor was shown to be needed."""


class CauseSearch:
    """The causes that are known so far, and the runs that show them."""

    def __init__(
        self,
        factors: Selection,
        failure: Failure,
        run: Callable[[Selection], Outcome | None],
        runs: int,
    ) -> None:
        """All `factors` together give the failure. `run` returns None for an invalid scenario."""
        self.factors, self.failure = factors, failure
        self._run, self._runs = run, runs
        self.outcomes: dict[Selection, Outcome | None] = {}
        self.causes: list[Cause] = []
        self.exhaustive = False
        """Whether there is no further cause."""
        self.complete = False
        """Whether the search ended within its runs."""

    @property
    def others(self) -> Selection:
        """The factors that are in none of the causes."""
        used = {factor for cause in self.causes for factor in cause.factors}
        return tuple(factor for factor in self.factors if factor not in used)

    @property
    def smallest(self) -> Selection:
        """The fewest factors that are known to give the failure."""
        return min((cause.shortest for cause in self.causes), key=len, default=self.factors)

    def longest_passed(self, factor: Factor) -> Factor | None:
        """Return the longest form of a factor that passed alone, as did all shorter ones tried."""
        alone = {
            selection[0]: outcome.status
            for selection, outcome in self.outcomes.items()
            if outcome and [each.number for each in selection] == [factor.number]
        }
        return max(takewhile(lambda each: alone[each] is Status.PASS, sorted(alone)), default=None)

    def run(self) -> None:
        """Search until the causes are found and shortened, or the runs are spent."""
        with suppress(BudgetSpentError):
            self._fails(self.factors)
            if self._fails(()):
                self.causes, self.exhaustive = [Cause((), ())], True
            elif len(self.factors) <= EXHAUSTIVE_FACTORS_MAX:
                self._try_all_subsets()
            else:
                while self._fails(self.others):
                    self._shrink(self.others)
            for cause in self.causes:
                self._shorten(cause)
            for cause in self.causes:
                self._look_for_pass(cause.shortest)
            self.complete = True

    def _try_all_subsets(self) -> None:
        for size in range(1, len(self.factors) + 1):
            for subset in combinations(self.factors, size):
                is_new = not any(set(cause.factors) <= set(subset) for cause in self.causes)
                if is_new and self._fails(subset):
                    self.causes.append(Cause(subset, subset))
        self.exhaustive = all(outcome.decided for outcome in self.outcomes.values() if outcome)

    def _shrink(self, factors: Selection) -> None:
        reduction, count, minimal = Reduction(factors), len(factors), False
        try:
            while not minimal:
                previous, count = reduction.events, (count + 1) // 2
                self._drive(reduction.drop(count))
                minimal = count == 1 and reduction.events == previous
        finally:
            self.causes.append(Cause(reduction.events, reduction.events, minimal))

    def _shorten(self, cause: Cause) -> None:
        reduction, previous = Reduction(cause.factors), None
        try:
            while reduction.events != previous:
                previous = reduction.events
                for index, factor in enumerate(previous):
                    self._drive(reduction.reduce(index, factor.ticks, ended_earlier))
        finally:
            cause.shortest = reduction.events

    def _look_for_pass(self, factors: Selection) -> None:
        """Shorten a single factor further, as long as the robot fails in any way."""
        unperturbed = self.outcomes[()]
        if len(factors) == 1 and unperturbed and not unperturbed.failures:
            candidates = Reduction(factors).reduce(0, factors[0].ticks, ended_earlier)
            self._drive(candidates, in_any_way=True)

    def _drive(self, candidates: Candidates[Factor], *, in_any_way: bool = False) -> None:
        with suppress(StopIteration):
            selection = next(candidates)
            while True:
                selection = candidates.send(self._fails(selection, in_any_way=in_any_way))

    def _fails(self, selection: Selection, *, in_any_way: bool = False) -> bool:
        if selection not in self.outcomes:
            if len(self.outcomes) >= self._runs:
                raise BudgetSpentError
            self.outcomes[selection] = self._run(selection)
        outcome = self.outcomes[selection]
        failures = outcome.failures if outcome else ()
        return bool(failures) if in_any_way else self.failure in failures


def ended_earlier(factor: Factor, ticks: int) -> Factor:
    """Shorten a factor."""
    return factor._replace(ticks=factor.ticks - ticks)
