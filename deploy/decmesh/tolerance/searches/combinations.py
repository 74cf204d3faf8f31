"""The search for combinations of faults and a push that fail a run.

The guided search draws plans with the longest faults and the strongest push, and varies the one
with the least margin for as long as that reduces the margin. Random sampling draws all values
uniformly instead, and so measures the share of plans that fail.
"""

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from itertools import filterfalse, islice
from random import Random

from decmesh.tolerance.plans.faults import Plan, Target
from decmesh.tolerance.plans.plan_space import PlanSpace
from decmesh.tolerance.searches.shrinking import Shrinker
from decmesh.tolerance.trials.budget import Budget, BudgetSpentError, Search, together
from decmesh.tolerance.trials.trial import TrialResult

BATCH = 4
"""Plans per step. It is fixed, so that the result does not depend on the number of workers."""
FIRST_BATCHES = 2
"""Batches of fresh plans from which each climb starts."""
IDLE_BATCHES = 3
"""A climb ends after this many batches without less margin."""
DRAWS_MAX = 1000
"""Draws per batch, after which the space counts as exhausted."""
SHRINK_RUNS = 100
"""Typical runs to shrink one failure. No climb begins with fewer runs left."""


class CombinationSearch:
    """A search in a space of plans. Its runs are kept in `budget`."""

    def __init__(self, space: PlanSpace, budget: Budget, seed: int) -> None:
        self.budget = budget
        self.plans: list[Plan] = []
        """The plans that were tried, without the runs of shrinking."""
        self._space = space
        self._random = Random(seed)  # noqa: S311 - seeded search
        self._shrinkers: list[Shrinker] = []

    @property
    def findings(self) -> list[Shrinker]:
        """The smallest failure of each set of targets; those of the fewest events come first."""
        smallest: dict[frozenset[Target], Shrinker] = {}
        for shrinker in sorted(self._shrinkers, key=_size):
            smallest.setdefault(_targets(shrinker.plan), shrinker)
        return list(smallest.values())

    def guided(self) -> Search[None]:
        """Climb repeatedly, avoiding the targets of known failures, and shrink each failure."""
        reserve = min(SHRINK_RUNS, self.budget.runs // 2)
        exhausted = False
        while not exhausted:
            tried = len(self.plans)
            with self.budget.until(reserve):
                yield from self._climb()
            yield from self._shrink(self.plans[tried:])
            exhausted = len(self.plans) == tried

    def sample(self, count: int) -> Search[None]:
        """Run `count` random plans, then shrink their failures."""
        with self.budget.until():
            yield from self._try(list(islice(self._new(self._space.draw, count), count)))
        failures = [plan for plan in self.plans if self.budget.outcomes[plan].failed]
        for first in range(0, len(failures), BATCH):
            yield from self._shrink(failures[first : first + BATCH])

    def adopt(self, outcomes: Mapping[Plan, TrialResult]) -> None:
        """After a stop, add the outcomes that the search has not received, without shrinking."""
        self.budget.outcomes.update(outcomes)
        self.plans = [plan for plan in self.plans if plan in self.budget.outcomes]
        for plan in self.budget.failures:
            if not self._is_known(plan):
                self._shrinkers.append(Shrinker(plan, self.budget))

    def _climb(self) -> Search[None]:
        """Reduce the margin of extreme plans until one fails, or progress stops."""
        draw: Callable[[Random], Plan] = partial(self._space.draw, extreme=True)
        tried: list[Plan] = []
        idle = 0
        while idle < IDLE_BATCHES:
            unknown = filterfalse(self._is_known, self._new(draw, BATCH))
            plans = list(islice(unknown, BATCH))
            if not plans or (yield from self._try(plans)):
                return
            tried += plans
            if len(tried) >= FIRST_BATCHES * BATCH:
                best = max(tried, key=lambda plan: self.budget.outcomes[plan].load)
                idle = 0 if best in plans else idle + 1
                draw = partial(self._space.vary, best)

    def _new(self, draw: Callable[[Random], Plan], count: int) -> Iterator[Plan]:
        """Yield distinct, possible plans that have not been run."""
        drawn = set(self.budget.outcomes)
        for _ in range(DRAWS_MAX + 10 * count):
            if (plan := draw(self._random)) not in drawn and self.budget.permits(plan):
                drawn.add(plan)
                yield plan

    def _try(self, plans: list[Plan]) -> Search[list[Plan]]:
        try:
            return (yield from self.budget.failing(plans))
        except BudgetSpentError:
            plans = [plan for plan in plans if plan in self.budget.outcomes]
            raise
        finally:
            self.plans += plans

    def _shrink(self, plans: list[Plan]) -> Search[None]:
        """Shrink the failures among `plans` side by side, unless a finding explains them."""
        shrinkers = [
            Shrinker(plan, self.budget)
            for plan in plans
            if self.budget.outcomes[plan].failed and not self._is_known(plan)
        ]
        self._shrinkers += shrinkers
        yield from together(shrinker.run() for shrinker in shrinkers)

    def _is_known(self, plan: Plan) -> bool:
        """Return whether a plan hits all targets of a finding."""
        return any(_targets(shrinker.plan) <= _targets(plan) for shrinker in self._shrinkers)


def _targets(plan: Plan) -> frozenset[Target]:
    return frozenset(fault.target for fault in plan.faults)


def _size(shrinker: Shrinker) -> tuple[int, int]:
    faults = shrinker.plan.faults
    return len(faults), sum(fault.ticks for fault in faults)
