"""The test of claims: a first pass, the runs that confirm each, a climb, then random runs.

A claim holds only if all its required runs were possible, fitted the budget and passed, none of
them only in exact rest. The first failure decides a claim, which then gets no more runs. If the
fault lasts, the `least_settled` runs must also pass as an `ExtendedTrial`.
"""

from collections.abc import Callable, Iterable
from itertools import islice, zip_longest
from random import Random

from decmesh.tolerance.plans.claims import Claim
from decmesh.tolerance.plans.faults import Plan, Target
from decmesh.tolerance.plans.start_times import StartTimes
from decmesh.tolerance.searches.claim_spaces import ClaimSpace, TimedSpace
from decmesh.tolerance.searches.climb import BATCH, next_batch
from decmesh.tolerance.searches.first_pass import first_plans
from decmesh.tolerance.searches.margins import Margins
from decmesh.tolerance.searches.results import ClaimStatus
from decmesh.tolerance.trials.budget import Budget, Search
from decmesh.tolerance.trials.trial import TrialResult

FIRST_BATCH, BATCH_MAX = 8, 64
"""Batches grow, so that a claim that is far from true costs few runs."""
DRAWS_MAX = 2000
"""Draws per batch, after which a claim counts as tested exhaustively."""
CLIMB_BATCHES = 8
CLIMB_RUNS = CLIMB_BATCHES * BATCH
"""The runs per target after the required ones."""


class ClaimTest:
    """The runs of one claim. Claims share a budget, and thereby the runs that they both need."""

    def __init__(self, claim: Claim, space: ClaimSpace) -> None:
        self.claim, self.space = claim, space
        self.required = space.required()
        self.missing_targets = space.missing_targets(self.required)
        """The targets that can never have a fault at the limit in this scenario."""
        self.lasting = _lasting_groups(filter(space.is_at_limit, self.required), claim)
        """The groups of plans of which one each must be extended; none if the faults end."""
        self.plans: list[Plan] = []
        """The plans that have been run."""
        self.failures: list[Plan] = []
        self.rested: set[Plan] = set()
        """The plans that passed only in exact rest."""
        self.requested: list[Plan] = []
        """The plans whose outcomes are still to be collected."""

    @property
    def status(self) -> ClaimStatus:
        """The verdict so far."""
        if self.failures:
            return "fails"
        complete = len(self.plans) >= len(self.required) and not self.missing_targets
        return "holds" if complete and self.rested.isdisjoint(self.required) else "unconfirmed"

    def confirm(self, budget: Budget) -> Search[None]:
        """Run the required plans, up to the first failure or the end of the budget."""
        size, done = FIRST_BATCH, set(self.plans)
        remaining = (plan for plan in self.required if plan not in done)
        with budget.until():
            while not self.failures and (batch := list(islice(remaining, size))):
                yield from _run({self: batch}, budget)
                size = min(2 * size, BATCH_MAX)

    def climb(self, budget: Budget, fault_free: TrialResult) -> Search[None]:
        """Climb at the limit, up to the first failure. Raises `BudgetSpentError`."""
        for _ in range(CLIMB_BATCHES):
            if self.failures or not (batches := self._climbing_batches(budget, fault_free)):
                return
            # The targets take turns, so that they share the end of a budget.
            plans = [plan for turn in zip_longest(*batches) for plan in turn if plan]
            yield from _run({self: plans}, budget)

    def runs_to_climb(self, budget: Budget, fault_free: TrialResult) -> int:
        """Return the most runs that `climb` needs; 0 unless the claim holds so far."""
        if self.status != "holds":
            return 0
        return CLIMB_RUNS * len(self._climbing_batches(budget, fault_free))

    def _climbing_batches(self, budget: Budget, fault_free: TrialResult) -> list[list[Plan]]:
        """Return the next batch of each target that has one. A random fault has no start."""
        if not isinstance(space := self.space, TimedSpace):
            return []
        by_target: dict[Target, dict[Plan, TrialResult]] = {target: {} for target in space.targets}
        for plan in self.plans:
            by_target[plan.faults[0].target][plan] = budget.outcomes[plan]
        batches = []
        for outcomes in by_target.values():
            tested = list(filter(space.is_at_limit, outcomes))
            margins = Margins(outcomes, fault_free)
            batches.append(next_batch(tested, margins, space.subject.ticks, budget.permits))
        return list(filter(None, batches))

    def first_rounds(self, times: StartTimes) -> list[list[Plan]]:
        """Return the batches of the first pass, each with at most one plan per target."""
        chosen = first_plans(filter(self.space.is_at_limit, self.required), times)
        return [list(filter(None, plans)) for plans in zip_longest(*chosen)]

    def least_settled(self, budget: Budget) -> list[Plan]:
        """Return the `lasting` plans to extend, the least settled first, once all have passed."""

        def rank(plan: Plan) -> tuple[float, ...]:
            return budget.outcomes[plan].sway_rank

        return sorted((max(plans, key=rank) for plans in self.lasting), key=rank, reverse=True)

    def collect(self, budget: Budget) -> None:
        """Record those of the requested plans that have an outcome."""
        done = [plan for plan in self.requested if plan in budget.outcomes]
        self.failures += [plan for plan in done if budget.outcomes[plan].failed]
        self.rested.update(plan for plan in done if budget.outcomes[plan].rested)
        self.requested = [plan for plan in self.requested if plan not in budget.outcomes]
        self.plans += done


def _lasting_groups(at_limit: Iterable[Plan], claim: Claim) -> list[list[Plan]]:
    """Group the lasting faults. Each permanent outage leaves a robot with different dynamics."""
    groups: dict[object, list[Plan]] = {}
    for plan in at_limit:
        if not plan.ends:
            outage = (plan.faults[0].target, plan.faults[0].value) if claim.is_permanent else None
            groups.setdefault(outage, []).append(plan)
    return list(groups.values())


def _run(batches: dict[ClaimTest, list[Plan]], budget: Budget) -> Search[None]:
    """Run the plans of some claims together. Raises `BudgetSpentError` after those that fit."""
    for test, plans in batches.items():
        test.requested = plans
    try:
        yield from budget.failing(plan for plans in batches.values() for plan in plans)
    finally:
        for test in batches:
            test.collect(budget)


def runs_to_confirm(tests: Iterable[ClaimTest]) -> int:
    """Return the number of runs that confirm all claims."""
    return len({plan for test in tests for plan in test.required})


def default_runs(tests: list[ClaimTest]) -> int:
    """Return the number of runs that confirm all claims and suffice for their climbs."""
    targets = sum(len(test.space.targets) for test in tests if isinstance(test.space, TimedSpace))
    return runs_to_confirm(tests) + CLIMB_RUNS * targets


def _cheapest_first(tests: list[ClaimTest]) -> list[ClaimTest]:
    return sorted(tests, key=lambda test: len(test.required))


def refute_claims(
    tests: list[ClaimTest],
    budget: Budget,
    times: StartTimes,
    on_decided: Callable[[ClaimTest], object] = lambda _test: None,
) -> Search[None]:
    """Run the first pass of all claims. `on_decided` receives each claim that fails."""
    ordered = _cheapest_first(tests)
    with budget.until():
        for round_ in zip_longest(*(test.first_rounds(times) for test in ordered)):
            pairs = zip(ordered, round_, strict=True)
            batches = {test: batch for test, batch in pairs if batch and not test.failures}
            yield from _run(batches, budget)
            for test in batches:
                if test.failures:
                    on_decided(test)


def confirm_claims(
    tests: list[ClaimTest],
    budget: Budget,
    on_tested: Callable[[ClaimTest], object] = lambda _test: None,
) -> Search[None]:
    """Test open claims, the cheapest first, so that a small budget confirms as many as it can.

    `on_tested` receives each claim after its last required run.
    """
    for test in [test for test in _cheapest_first(tests) if not test.failures]:
        yield from test.confirm(budget)
        on_tested(test)


def sample_claims(
    tests: list[ClaimTest], budget: Budget, times: StartTimes, seed: int
) -> Search[None]:
    """Spend the rest of the budget on random faults within the claims that have not failed."""
    random = Random(seed)  # noqa: S311 - seeded search
    remaining = list(tests)
    with budget.until():
        while budget.left and (remaining := [test for test in remaining if not test.failures]):
            size = min(max(budget.left // len(remaining), 1), BATCH_MAX)
            for test in list(remaining):
                if plans := _new_plans(test.space, budget, times, random, size):
                    yield from _run({test: plans}, budget)
                else:
                    remaining.remove(test)


def _new_plans(
    space: ClaimSpace, budget: Budget, times: StartTimes, random: Random, count: int
) -> list[Plan]:
    drawn = (space.further(random, times) for _ in range(DRAWS_MAX))
    new = (plan for plan in drawn if plan not in budget.outcomes and budget.permits(plan))
    return list(dict.fromkeys(islice(new, count)))
