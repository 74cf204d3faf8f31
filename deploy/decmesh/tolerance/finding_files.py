"""The results of the searches as tables, with a scenario file for every failure."""

import re
from collections.abc import Callable, Collection
from functools import partial
from math import inf
from pathlib import Path

from decmesh.metrics.network.recovery_parts import RecoveryParts
from decmesh.tabular.confidence import clopper_pearson
from decmesh.tolerance.finding_folder import FindingFolder
from decmesh.tolerance.plans.claims import Claim
from decmesh.tolerance.plans.fault_tables import describe_plan
from decmesh.tolerance.plans.faults import Fault, Plan, seconds
from decmesh.tolerance.plans.kinds import BURST_S
from decmesh.tolerance.plans.options import StressOptions
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.claim_search import ClaimTest
from decmesh.tolerance.searches.combinations import CombinationSearch
from decmesh.tolerance.searches.loss import RUNS_TO_CONFIRM, LossSearch, rate_of
from decmesh.tolerance.searches.outages import OutageSearch
from decmesh.tolerance.searches.results import (
    ClaimResult,
    Finding,
    LossResult,
    Outage,
    SearchResult,
    ToleranceRow,
    untested_claim,
)
from decmesh.tolerance.trials.budget import Budget
from decmesh.tolerance.trials.extended_trial import ExtendedResult
from decmesh.tolerance.trials.trial import ERROR, TrialResult
from decmesh.verdict.repeats.repeatability import Difference

PATTERN_LENGTH_MAX = 80
"""The characters of a claim's pattern that the name of its finding can contain."""


class Findings:
    """The findings of a stress test. Raises `FailedError` if writing fails."""

    def __init__(
        self,
        subject: Subject,
        folder: FindingFolder,
        shown: Callable[[Plan, TrialResult], TrialResult],
        difference: Callable[[Plan], Difference | None],
        allowed: Collection[str],
    ) -> None:
        """`shown` selects the run of a failing plan that its file is to reproduce.

        `difference` compares two runs of a plan. Each file gets the `allowed` warnings.
        """
        self._difference = difference
        self.unrepeated: dict[Path, Difference] = {}
        """The findings that did not repeat, by their files."""
        self._subject, self._folder, self._shown = subject, folder, shown
        self._file_text = partial(subject.file_text, allow=allowed)

    def save(self, name: str, plan: Plan, outcome: TrialResult) -> Finding:
        """Write the scenario of a failing plan."""
        outcome = self._shown(plan, outcome)
        text = self._file_text(plan._replace(length=outcome.length), self._folder.path)
        return self._write(name, plan, outcome, text)

    def extended(self, claim: Claim, plan: Plan, result: ExtendedResult) -> Finding:
        """Write the scenario of a claim's plan that fails as an extended trial."""
        ticks = self._subject.failure_ticks(plan, result.followed_s)
        text = self._file_text(plan, self._folder.path, ticks)
        return self._write(_file_stem(claim), plan, result.outcome, text)

    def _write(self, name: str, plan: Plan, outcome: TrialResult, text: str) -> Finding:
        faults = describe_plan(plan, self._subject.tick_s)
        added = "; ".join(faults) or "nothing"
        comment = f"# Added: {added}\n# Fails with: {', '.join(outcome.kinds)}\n"
        messages, difference = [problem.message for problem in outcome.problems], None
        if ERROR not in outcome.kinds:  # Code that hung or ended its worker gets no second run.
            difference = self._difference(plan._replace(length=outcome.length))
        if difference:
            messages.append(difference.finding_note)
            comment += f"# Note: {difference.finding_note}\n"
        file = self._folder.write(name, comment + text)
        if difference:
            self.unrepeated[file] = difference
        return Finding(file, faults, outcome.kinds, messages, requirements=outcome.violated)

    def table(self, searches: list[OutageSearch], *, is_thorough: bool) -> list[ToleranceRow]:
        """Return the tolerance table, worst first.

        Only a thorough search reports a safe duration, because an untried start can fail far
        sooner than the tried ones.
        """
        rows = (self._row(search, is_thorough=is_thorough) for search in searches)
        return sorted(rows, key=lambda row: (row.fails_at_s is None, row.fails_at_s))

    def _row(self, search: OutageSearch, *, is_thorough: bool) -> ToleranceRow:
        tick_s, target, outcomes = self._subject.tick_s, search.target, search.budget.evidence
        outages = [
            Outage(
                seconds(fault.start_tick, tick_s),
                seconds(fault.ticks, tick_s),
                outcome.failed,
                fault.value if isinstance(fault.value, str) else None,
                self._period_s(fault),
            )
            for plan, outcome in outcomes.items()
            for fault in plan.faults
        ]
        boards = self._subject.scenario.boards
        passed_ticks = search.passed_ticks if is_thorough else 0
        passed = [each for plan, each in outcomes.items() if plan.faults[0].ticks <= passed_ticks]
        recovery = max((each.recovery_parts_ms for each in passed), key=_total_ms, default=None)
        row = ToleranceRow(
            fault=target.kind,
            target=target.name,
            fails_at_s=None,
            start_s=None,
            scenario=None,
            sensor_fault=None,
            kinds=[],
            messages=[],
            runs=len(outages),
            coverage=search.coverage,
            outages=outages,
            rested=search.budget.rested,
            holder=any(board in self._subject.scenario.holders for board in search.target.boards),
            passes_at_s=seconds(search.safe_ticks, tick_s) if passed_ticks else None,
            passed_runs=len(passed),
            narrowed=search.is_narrowed,
            recovery_ms=_total_ms(recovery) if recovery else None,
            recovery_parts_ms=recovery,
        )
        if (fault := search.shortest) is None:
            return row
        boots = target.traits.is_swap and boards[target.boards[0]].clock.start_up_ticks > 0
        plan = Plan((fault,))
        name = f"{target.kind}-{target.name.replace('.', '-')}"
        finding = self.save(
            target.kind if target.traits.has_one_target else name, plan, outcomes[plan]
        )
        return row._replace(
            fails_at_s=seconds(fault.ticks, tick_s),
            start_s=seconds(fault.start_tick, tick_s),
            scenario=finding.scenario,
            sensor_fault=fault.value if isinstance(fault.value, str) else None,
            kinds=finding.kinds,
            messages=finding.messages,
            requirements=finding.requirements,
            period_s=self._period_s(fault),
            boot_too_long=boots and fault.ticks == 1,
        )

    def _period_s(self, fault: Fault) -> float | None:
        return seconds(fault.amount, self._subject.tick_s) if fault.target.periods else None

    def loss(self, search: LossSearch) -> LossResult:
        """Return the loss curve, with a failure at the lowest rate that had one."""
        plan = min(search.budget.failures, key=rate_of, default=None)
        name, burst_s = ("bursts", BURST_S) if search.bursts else ("loss", None)
        finding = plan and self.save(name, plan, search.budget.outcomes[plan])
        result = LossResult(
            search.tolerated, RUNS_TO_CONFIRM, search.curve, finding, search.unrecovered, burst_s
        )
        return result._replace(rested=search.budget.rested)

    def claim(self, test: ClaimTest, budget: Budget) -> ClaimResult:
        """Return the verdict on a claim, with the shortest of its failures."""
        outcomes = budget.outcomes
        plan = min(test.failures, key=_durations, default=None)
        return untested_claim(test.claim)._replace(
            status=test.status,
            runs=len(test.plans) - len(test.rested),
            runs_to_confirm=len(test.required),
            finding=plan and self.save(_file_stem(test.claim), plan, outcomes[plan]),
            unrecovered=sum(outcomes[plan].undecided for plan in test.plans),
            impossible=test.missing_targets,
            rested=len(test.rested),
        )

    def combinations(self, search: CombinationSearch, options: StressOptions) -> SearchResult:
        """Return the failing combinations."""
        outcomes = search.budget.outcomes
        tested = [outcomes[plan] for plan in search.plans if not outcomes[plan].rested]
        passed = [outcome.load for outcome in tested if not outcome.failed]
        plans, failures = len(tested), len(tested) - len(passed)
        findings = [
            self.save(f"combination-{number}", shrinker.plan, outcomes[shrinker.plan])._replace(
                minimal=shrinker.minimal
            )
            for number, shrinker in enumerate(search.findings, 1)
        ]
        return SearchResult(
            faults=options.fault_count,
            push_n=options.push_n or 0.0,
            plans=plans,
            failures=failures,
            interval=clopper_pearson(failures, plans) if options.random and plans else None,
            margin=round(1.0 - max(passed), 3) if passed else None,
            findings=findings,
            rested=len(search.plans) - plans,
        )


def _total_ms(recovery: RecoveryParts | None) -> float:
    """Return the time of a recovery. A missing one is slower than any other."""
    return inf if recovery is None else round(sum(recovery.values()), 6)


def _durations(plan: Plan) -> list[tuple[bool, int]]:
    """Return a sort key that puts an outage that ends before a permanent one."""
    return [(fault.lasting, fault.ticks) for fault in plan.faults]


def _file_stem(claim: Claim) -> str:
    """Name the finding of a claim, e.g. `claim-sensor-any-imu` for `sensor *.imu`."""
    words = re.findall(r"\w+", (claim.parts or "").replace("*", "any")[:PATTERN_LENGTH_MAX])
    return "-".join(["claim", claim.kind, *words])
