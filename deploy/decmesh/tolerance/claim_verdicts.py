"""The result of each claim, which is saved and reported as soon as the claim is decided.

A fault that has failed in the same folder is rechecked before any search, so that no budget or time
limit lets a refuted claim hold. It decides the claim only if the search finds no failure itself.
A repeated command therefore gives the same result, and a repaired robot that of a new folder.
"""

from collections.abc import Callable

from decmesh.tolerance.execution import Execution
from decmesh.tolerance.plans.fault_tables import describe_plan
from decmesh.tolerance.plans.faults import Plan, seconds
from decmesh.tolerance.searches.claim_search import ClaimTest
from decmesh.tolerance.searches.margins import Margins
from decmesh.tolerance.searches.results import ClaimResult, ClosestRun
from decmesh.tolerance.trials.budget import Budget
from decmesh.tolerance.trials.extended_trial import ExtendedResult
from decmesh.tolerance.trials.loads import SOLE, STANCE
from decmesh.tolerance.trials.trial import TrialResult
from protocol.robot.scenario import Scenario


class ClaimVerdicts:
    """The final results of claims. Each is passed to `on_claim` once."""

    def __init__(
        self,
        budget: Budget,
        execution: Execution,
        scenario: Scenario,
        on_claim: Callable[[ClaimResult], object],
        late_failure: Callable[[], object],
    ) -> None:
        self._late_failure = late_failure
        self._budget, self._execution = budget, execution
        self._tick_s, self._on_claim = scenario.run.tick_s, on_claim
        self._scenario = scenario
        self._still_failing: dict[ClaimTest, tuple[Plan, TrialResult | ExtendedResult]] = {}
        self._confirmed: dict[ClaimTest, ClaimResult] = {}
        self._results: dict[ClaimTest, ClaimResult] = {}

    def is_decided(self, test: ClaimTest) -> bool:
        """Return whether the result of a claim has been reported."""
        return test in self._results

    def recheck(self, test: ClaimTest) -> None:
        """Run the earlier failures within a claim, until one fails again."""
        execution, runner = self._execution, self._execution.runner
        for failure in execution.folder.earlier_failures():
            if test in self._still_failing:
                return
            if (plan := test.space.plan_of(failure.fault, self._scenario)) is None:
                continue
            with execution.until_stopped():  # After a stop, the journal may have the next one.
                if (outcome := runner.recheck(plan)).failed:
                    self._still_failing[test] = plan, outcome
                elif failure.is_extended and not plan.ends and self._late_failure() is None:
                    extended = runner.recheck_extended(plan)
                    if extended.outcome.failed:
                        self._still_failing[test] = plan, extended

    def decide(self, test: ClaimTest) -> ClaimResult:
        """Return the result of a claim that gets no more runs."""
        if test not in self._results:
            result = self.confirm(test)
            if result.status == "holds":  # It can have had further runs since.
                followed_s, result = result.followed_s, self._of_runs(test)
                if not test.failures:
                    result = result._replace(followed_s=followed_s, closest=self._closest(test))
            if result.finding is None and test in self._still_failing:
                result = self._of_earlier_failure(test)
            if result.status == "holds":
                result = self._with_unjudged_elections(result, test)
            self._results[test] = result
            self._on_claim(result)
        return self._results[test]

    def confirm(self, test: ClaimTest) -> ClaimResult:
        """Return the result of the runs so far. If it holds, only a failing run can change that."""
        if test not in self._confirmed:
            execution, result = self._execution, self._of_runs(test)
            with execution.until_stopped():
                # A later failure of the scenario itself would hide one that an added fault causes.
                if result.status == "holds" and self._late_failure() is not None:
                    result = result._replace(status="unconfirmed")
                if test.lasting:
                    result = self._with_extension(result, test)
            if execution.is_stopped and result.finding is None:
                result = result._replace(status="unconfirmed", complete=False)
            self._confirmed[test] = result
        return self._confirmed[test]

    def _of_earlier_failure(self, test: ClaimTest) -> ClaimResult:
        plan, outcome = self._still_failing[test]
        if isinstance(outcome, ExtendedResult):
            finding = self._execution.findings.extended(test.claim, plan, outcome)
            result = self._of_runs(test)
            return result._replace(status="fails", finding=finding, followed_s=outcome.followed_s)
        self._budget.outcomes[plan] = self._execution.outcomes[plan] = outcome
        test.requested = [plan]
        test.collect(self._budget)
        return self._of_runs(test)

    def _of_runs(self, test: ClaimTest) -> ClaimResult:
        return self._with_coverage(self._execution.findings.claim(test, self._budget), test)

    def _with_unjudged_elections(self, result: ClaimResult, test: ClaimTest) -> ClaimResult:
        for plan in test.plans:
            if warning := self._budget.outcomes[plan].unjudged:
                reason = f"with {'; '.join(describe_plan(plan, self._tick_s))}, {warning}"
                return result._replace(status="unconfirmed", undecided=reason, closest=None)
        return result

    def _closest(self, test: ClaimTest) -> ClosestRun | None:
        outcomes = {p: self._budget.outcomes[p] for p in test.plans if p not in test.rested}
        margins = Margins(outcomes, self._execution.runner.baseline)
        if (closest := margins.closest()) is None:
            return None
        plan, load = closest
        is_stance = load.name == SOLE and self._scenario.has_two_legs
        return ClosestRun(
            faults=describe_plan(plan, self._tick_s),
            limit=STANCE if is_stance else load.name,
            value=load.value,
            share=load.share,
            varies=bool(margins.varying),
        )

    def _with_extension(self, result: ClaimResult, test: ClaimTest) -> ClaimResult:
        """Extend trials until one fails, if all have passed. Raises `StoppedError`."""
        plans = test.least_settled(self._budget) if result.status == "holds" else []
        pending = len(test.lasting)
        for plan in plans:
            extended = self._execution.extend(plan)
            pending -= 1
            if extended.outcome.failed:
                finding = self._execution.findings.extended(test.claim, plan, extended)
                result = result._replace(
                    status="fails", finding=finding, followed_s=extended.followed_s, undecided=None
                )
                break
            result = result._replace(followed_s=max(extended.followed_s, result.followed_s or 0.0))
            if extended.undecided and not result.undecided:
                faults = "; ".join(describe_plan(plan, self._tick_s))
                reason = f"with {faults}, {extended.undecided}"
                result = result._replace(status="unconfirmed", undecided=reason)
        self._execution.runner.expect_extensions(-pending)
        return result

    def _with_coverage(self, result: ClaimResult, test: ClaimTest) -> ClaimResult:
        plans = [plan for plan in test.plans if plan not in test.rested]
        outcomes = [self._budget.outcomes[plan] for plan in plans]
        limit = test.space.limit
        if test.claim.is_permanent:
            limit = test.claim.limit
        elif test.claim.unit in ("duration", "time"):
            limit = seconds(limit, self._tick_s)
        return result._replace(
            tested_limit=limit if any(map(test.space.is_at_limit, plans)) else None,
            elections=sum(outcome.elections for outcome in outcomes),
            failed_elections=sum(outcome.failed_elections for outcome in outcomes),
            leaderless=sum(outcome.is_leaderless for outcome in outcomes),
        )
