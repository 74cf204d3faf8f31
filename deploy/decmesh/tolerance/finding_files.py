"""The results of the searches as tables, with a scenario file for every failure."""

from collections.abc import Callable

from decmesh.studies.fall_rate import clopper_pearson
from decmesh.tolerance.combinations import CombinationSearch
from decmesh.tolerance.faults import Plan, describe, seconds
from decmesh.tolerance.finding_folder import FindingFolder
from decmesh.tolerance.loss import RUNS_TO_CONFIRM, LossSearch
from decmesh.tolerance.options import StressOptions
from decmesh.tolerance.outages import OutageSearch
from decmesh.tolerance.results import Finding, LossResult, Outage, SearchResult, ToleranceRow
from decmesh.tolerance.subject import Subject
from decmesh.tolerance.trial import Outcome


class Findings:
    """The findings of a stress test. Raises `FailedError` if writing fails."""

    def __init__(
        self, subject: Subject, folder: FindingFolder, shown: Callable[[Plan, Outcome], Outcome]
    ) -> None:
        """`shown` selects the run of a failing plan that its file is to reproduce."""
        self._subject, self._folder, self._shown = subject, folder, shown

    def save(self, name: str, plan: Plan, outcome: Outcome) -> Finding:
        """Write the scenario of a failing plan."""
        outcome = self._shown(plan, outcome)
        faults = [describe(fault, self._subject.tick_s) for fault in plan.faults]
        if plan.loss is not None:
            faults.append(f"{100 * plan.loss:g} % loss on every link")
        kinds = list(dict.fromkeys(problem.kind for problem in outcome.problems))
        added = "; ".join(faults) or "nothing"
        comment = f"# Added: {added}\n# Fails with: {', '.join(kinds)}\n"
        text = self._subject.file_text(plan._replace(length=outcome.length), self._folder.path)
        file = self._folder.write(name, comment + text)
        return Finding(file, faults, kinds, [problem.message for problem in outcome.problems])

    def table(self, searches: list[OutageSearch]) -> list[ToleranceRow]:
        """Return the tolerance table, worst first."""
        rows = map(self._row, searches)
        return sorted(rows, key=lambda row: (row.fails_at_s is None, row.fails_at_s))

    def _row(self, search: OutageSearch) -> ToleranceRow:
        tick_s, target, outcomes = self._subject.tick_s, search.target, search.budget.outcomes
        outages = [
            Outage(
                seconds(fault.start_tick, tick_s),
                seconds(fault.ticks, tick_s),
                outcome.failed,
                fault.value if isinstance(fault.value, str) else None,
            )
            for plan, outcome in outcomes.items()
            for fault in plan.faults
        ]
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
        )
        if (fault := search.shortest) is None:
            return row
        plan = Plan((fault,))
        finding = self.save(f"{target.kind}-{target.name.replace('.', '-')}", plan, outcomes[plan])
        return row._replace(
            fails_at_s=seconds(fault.ticks, tick_s),
            start_s=seconds(fault.start_tick, tick_s),
            scenario=finding.scenario,
            sensor_fault=fault.value if isinstance(fault.value, str) else None,
            kinds=finding.kinds,
            messages=finding.messages,
        )

    def loss(self, search: LossSearch) -> LossResult:
        """Return the loss curve, with a failure at the lowest rate that had one."""
        plan = min(search.budget.failures, key=lambda plan: plan.loss or 0.0, default=None)
        finding = plan and self.save("loss", plan, search.budget.outcomes[plan])
        return LossResult(
            search.tolerated, RUNS_TO_CONFIRM, search.curve, finding, search.unrecovered
        )

    def combinations(self, search: CombinationSearch, options: StressOptions) -> SearchResult:
        """Return the failing combinations."""
        outcomes = search.budget.outcomes
        passed = [outcomes[plan].load for plan in search.plans if not outcomes[plan].failed]
        plans, failures = len(search.plans), len(search.plans) - len(passed)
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
        )
