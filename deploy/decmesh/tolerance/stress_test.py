"""A stress test: check the scenario without faults, then run the requested searches."""

from collections.abc import Callable, Iterator

from decmesh.launch.emulation import check_emulation
from decmesh.metrics.requirements import check_requirements
from decmesh.scenario.reading import WrittenScenario
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.budget import Budget, drive, together
from decmesh.tolerance.combinations import CombinationSearch
from decmesh.tolerance.faults import Plan, outage_targets, push_target, seconds
from decmesh.tolerance.finding_files import Findings
from decmesh.tolerance.finding_folder import FindingFolder
from decmesh.tolerance.loss import RATES, LossSearch
from decmesh.tolerance.options import StressOptions, divide_runs
from decmesh.tolerance.outages import OutageSearch
from decmesh.tolerance.plan_space import PlanSpace, Push
from decmesh.tolerance.results import StressResult
from decmesh.tolerance.runner import PlanRunner
from decmesh.tolerance.start_times import StartTimes
from decmesh.tolerance.subject import Subject
from decmesh.tolerance.trial import Outcome, Trial
from decmesh.tolerance.untested import untested_faults
from protocol.robot.scenario import ScenarioError, lockstep_overrides

PUSH_S = 0.1
Runner = Callable[[list[Plan]], list[Outcome]]


class StressTest:
    """The stress test of one scenario. Its searches are seeded by the scenario's `run.seed`."""

    def __init__(self, source: WrittenScenario, options: StressOptions) -> None:
        """Validate scenario and options. Raises `ScenarioError` or `FailedError`."""
        options.validate()
        self.options = options
        self.subject = Subject(source, options.fault_limit_s)
        self.scenario = scenario = self.subject.scenario
        if scenario.realtime is not None:
            overrides = " --set ".join(lockstep_overrides(scenario.rig.transport))
            raise ScenarioError(
                f"stress runs in-process and does not support realtime; add --set {overrides}"
            )
        if scenario.rig.commands:
            raise ScenarioError(
                f"board.{min(scenario.rig.commands)}.command: stress runs in-process and cannot"
                " test an external program; remove the key, or run its firmware with [board.mcu]"
            )
        check_requirements(scenario)
        self._targets = outage_targets(scenario)
        has_links = any(target.kind == "cut" for target in self._targets)
        if options.only == "loss" and not has_links:
            raise ScenarioError("--only loss: a robot with one board has no links; remove --only")
        self.shares = divide_runs(options, len(self._targets), len(RATES) * has_links)
        check_emulation(scenario)
        self.runs = 0
        """The number of runs that have finished."""

    def run(self, sweep: Sweep[Trial, Outcome], on_run: Callable[[], object]) -> StressResult:
        """Run the test, and write its findings to the sweep's folder.

        Raises `StoppedError` if it is interrupted, or `FailedError` if a file cannot be written.
        """
        subject = self.subject

        def count_run() -> None:
            self.runs += 1
            on_run()

        runner = PlanRunner(subject, sweep, self.options.allow, count_run)
        baseline = runner.run_fault_free()
        folder = FindingFolder(sweep.folder, subject.file)
        findings = Findings(subject, folder, runner.with_late_effects)
        result = StressResult(
            scenario=self.scenario.name,
            folder=sweep.folder,
            duration_s=seconds(subject.ticks, subject.tick_s),
            longest_s=seconds(subject.longest_ticks, subject.tick_s),
            runs=self.runs,
            baseline=None,
            tolerance=[],
            loss=None,
            search=None,
            notes=[],
            untested=[],
        )
        if baseline.failed:
            return result._replace(baseline=findings.save("no-fault", Plan(), baseline))
        event_ticks = [event.tick for event in self.scenario.events]
        times = StartTimes(subject.ticks, baseline.motion, event_ticks, subject.busy_ticks)
        if self.options.combines:
            search = self._search_combinations(times, runner.run)
            result = result._replace(search=findings.combinations(search, self.options))
        else:
            outages, loss = self._search_limits(times, runner.run)
            result = result._replace(
                tolerance=findings.table(outages), loss=findings.loss(loss) if loss else None
            )
        return result._replace(
            runs=self.runs,
            notes=[*runner.notes(), *_budget_notes(result), *folder.notes()],
            untested=untested_faults(self.scenario, self.options, runner.plans),
        )

    def _search_limits(
        self, times: StartTimes, run_plans: Runner
    ) -> tuple[list[OutageSearch], LossSearch | None]:
        subject, shares = self.subject, self.shares
        outages = [
            OutageSearch(
                target,
                times,
                subject.longest_ticks,
                Budget(runs, subject.permits),
                self.scenario.run.seed,
            )
            for target, runs in zip(self._targets, shares.targets, strict=False)
        ]
        loss = LossSearch(Budget(shares.loss)) if shares.loss else None
        searches = [search.run() for search in outages] + ([loss.run()] if loss else [])
        drive(together(searches), run_plans)
        return outages, loss

    def _search_combinations(self, times: StartTimes, run_plans: Runner) -> CombinationSearch:
        subject, options = self.subject, self.options
        push_ticks = max(1, round(PUSH_S / subject.tick_s))
        space = PlanSpace(
            self._targets,
            times,
            faults=options.fault_count,
            longest_ticks=subject.longest_ticks,
            push=Push(push_target(self.scenario), options.push_n, push_ticks)
            if options.push_n
            else None,
        )
        budget = Budget(self.shares.search, subject.permits)
        search = CombinationSearch(space, budget, self.scenario.run.seed)
        drive(search.sample(options.random) if options.random else search.guided(), run_plans)
        return search


def _budget_notes(result: StressResult) -> Iterator[str]:
    """Yield a line for each result that more runs would complete."""
    loss, search = result.loss, result.search
    if loss and loss.tolerated is None and not loss.curve[0].failures:
        yield (
            f"No loss rate was confirmed, which takes {loss.runs_to_confirm} runs at one rate"
            " without a failure. Increase --runs, or use --only loss."
        )
    if search and not all(finding.minimal for finding in search.findings):
        yield "The budget ended before every failure was shrunk. Increase --runs."
