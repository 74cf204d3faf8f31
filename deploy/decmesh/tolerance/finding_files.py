"""The results of the searches as tables, with a scenario file for every failure."""

from pathlib import Path

from decmesh.atomic_file import atomic_text
from decmesh.failure import writing
from decmesh.studies.fall_rate import clopper_pearson
from decmesh.tolerance.combinations import CombinationSearch
from decmesh.tolerance.faults import Plan, describe, seconds
from decmesh.tolerance.loss import RUNS_TO_CONFIRM, LossSearch
from decmesh.tolerance.options import StressOptions
from decmesh.tolerance.outages import OutageSearch
from decmesh.tolerance.results import Finding, LossResult, Outage, SearchResult, ToleranceRow
from decmesh.tolerance.subject import Subject
from decmesh.tolerance.trial import Outcome

FOLDER = "findings"
HEADER = "# Written by decmesh stress."


class Findings:
    """The folder `findings` of a stress test. Raises `FailedError` if writing fails."""

    def __init__(self, subject: Subject, folder: Path) -> None:
        """Remove the findings of an earlier test in the same folder, which may no longer hold."""
        self._subject = subject
        self._folder = folder / FOLDER
        with writing(self._folder):
            for file in self._folder.glob("*.toml"):
                if file.read_bytes().startswith(HEADER.encode()):
                    file.unlink()

    def save(self, name: str, plan: Plan, outcome: Outcome) -> Finding:
        """Write the scenario of a failing plan."""
        faults = [describe(fault, self._subject.tick_s) for fault in plan.faults]
        if plan.loss is not None:
            faults.append(f"{100 * plan.loss:g} % loss on every link")
        kinds = list(dict.fromkeys(problem.kind for problem in outcome.problems))
        added = "; ".join(faults) or "nothing"
        comment = f"{HEADER}\n# Added: {added}\n# Fails with: {', '.join(kinds)}\n"
        text = self._subject.file_text(plan._replace(follow_up=outcome.followed_up), self._folder)
        file = self._folder / f"{name}.toml"
        with writing(file):
            self._folder.mkdir(exist_ok=True)
            with atomic_text(file) as output:
                output.write(comment + text)
        return Finding(file, faults, kinds, [problem.message for problem in outcome.problems])

    def table(self, searches: list[OutageSearch]) -> list[ToleranceRow]:
        """Return the tolerance table, worst first."""
        rows = map(self._row, searches)
        return sorted(rows, key=lambda row: (row.fails_at_s is None, row.fails_at_s))

    def _row(self, search: OutageSearch) -> ToleranceRow:
        tick_s, target, outcomes = self._subject.tick_s, search.target, search.budget.outcomes
        outages = [
            Outage(seconds(fault.start_tick, tick_s), seconds(fault.ticks, tick_s), outcome.failed)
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
        return LossResult(search.tolerated, RUNS_TO_CONFIRM, search.curve, finding)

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
