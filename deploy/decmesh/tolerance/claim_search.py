"""The test of claims: first the runs that confirm each, then random runs within them.

A claim holds only if all its required runs were possible, fitted the budget and passed, none of
them only in exact rest. The first failure decides a claim, which then gets no more runs.
"""

from collections.abc import Iterable
from itertools import islice
from random import Random

from decmesh.tolerance.budget import Budget, Search
from decmesh.tolerance.claim_spaces import ClaimSpace
from decmesh.tolerance.claims import Claim
from decmesh.tolerance.faults import Plan
from decmesh.tolerance.results import ClaimStatus
from decmesh.tolerance.start_times import StartTimes

FIRST_BATCH, BATCH_MAX = 8, 64
"""Batches grow, so that a claim that is far from true costs few runs."""
DRAWS_MAX = 2000
"""Draws per batch, after which a claim counts as tested exhaustively."""


class ClaimTest:
    """The runs of one claim. Claims share a budget, and thereby the runs that they both need."""

    def __init__(self, claim: Claim, space: ClaimSpace) -> None:
        self.claim, self.space = claim, space
        self.required = space.required()
        self.missing_targets = space.missing_targets(self.required)
        """The targets that can never have a fault at the limit in this scenario."""
        self.plans: list[Plan] = []
        """The plans that have been run."""
        self.failures: list[Plan] = []
        self.rested: set[Plan] = set()
        """The plans that passed only in exact rest."""

    @property
    def status(self) -> ClaimStatus:
        """The verdict so far."""
        if self.failures:
            return "fails"
        complete = len(self.plans) >= len(self.required) and not self.missing_targets
        return "holds" if complete and self.rested.isdisjoint(self.required) else "unconfirmed"

    def confirm(self, budget: Budget) -> Search[None]:
        """Run the required plans, up to the first failure or the end of the budget."""
        size = FIRST_BATCH
        with budget.until():
            while not self.failures and (batch := self.required[len(self.plans) :][:size]):
                yield from self.run(batch, budget)
                size = min(2 * size, BATCH_MAX)

    def run(self, plans: list[Plan], budget: Budget) -> Search[None]:
        """Run plans. Raises `BudgetSpentError` after those that fit."""
        try:
            yield from budget.failing(plans)
        finally:
            done = [plan for plan in plans if plan in budget.outcomes]
            self.plans += done
            self.failures += [plan for plan in done if budget.outcomes[plan].failed]
            self.rested.update(plan for plan in done if budget.outcomes[plan].rested)


def runs_to_confirm(tests: Iterable[ClaimTest]) -> int:
    """Return the number of runs that confirm all claims."""
    return len({plan for test in tests for plan in test.required})


def search_claims(
    tests: list[ClaimTest], budget: Budget, times: StartTimes, seed: int, *, spend_all: bool
) -> Search[None]:
    """Test claims, the cheapest first, so that a small budget confirms as many as it can."""
    for test in sorted(tests, key=lambda test: len(test.required)):
        yield from test.confirm(budget)
    random = Random(seed)  # noqa: S311 - seeded search
    remaining = list(tests) if spend_all else []
    with budget.until():
        while budget.left and (remaining := [test for test in remaining if not test.failures]):
            size = min(max(budget.left // len(remaining), 1), BATCH_MAX)
            for test in list(remaining):
                if plans := _new_plans(test.space, budget, times, random, size):
                    yield from test.run(plans, budget)
                else:
                    remaining.remove(test)


def _new_plans(
    space: ClaimSpace, budget: Budget, times: StartTimes, random: Random, count: int
) -> list[Plan]:
    drawn = (space.further(random, times) for _ in range(DRAWS_MAX))
    new = (plan for plan in drawn if plan not in budget.outcomes and budget.permits(plan))
    return list(dict.fromkeys(islice(new, count)))
