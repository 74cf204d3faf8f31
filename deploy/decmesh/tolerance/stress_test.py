"""A stress test: check the scenario without faults, then run the requested searches."""

from collections.abc import Callable, Iterator

from decmesh.launch.emulation import check_emulation, reject_serial_chips
from decmesh.metrics.judging.requirements import check_in_process, check_requirements
from decmesh.scenario.reading import WrittenScenario
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.budget import Budget, drive, together
from decmesh.tolerance.claim_search import ClaimTest, runs_to_confirm, search_claims
from decmesh.tolerance.claim_spaces import claim_space
from decmesh.tolerance.combinations import CombinationSearch
from decmesh.tolerance.faults import (
    BASIC_KINDS,
    Plan,
    Target,
    further_targets,
    link_targets,
    outage_targets,
    push_target,
    push_ticks,
    seconds,
)
from decmesh.tolerance.finding_files import Findings
from decmesh.tolerance.finding_folder import FindingFolder
from decmesh.tolerance.loss import RATES, LossSearch
from decmesh.tolerance.options import (
    BASELINE_RUNS,
    EARLY_SHARE,
    Shares,
    StressOptions,
    divide_rest,
    divide_runs,
)
from decmesh.tolerance.outages import OutageSearch
from decmesh.tolerance.plan_space import PlanSpace, Push
from decmesh.tolerance.results import ClaimResult, Finding, StressResult
from decmesh.tolerance.row_selection import selected_rows
from decmesh.tolerance.runner import PlanRunner
from decmesh.tolerance.start_times import EARLY_RUNS, EARLY_S, StartTimes
from decmesh.tolerance.subject import Subject
from decmesh.tolerance.trial import Trial, TrialResult
from decmesh.tolerance.untested import LINKS, FaultType, plan_types, target_types, untested_faults
from protocol.robot.scenario import ScenarioError, lockstep_overrides

Runner = Callable[[list[Plan]], list[TrialResult]]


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
        reject_serial_chips(scenario, "stress")
        if scenario.rig.commands:
            raise ScenarioError(
                f"board.{min(scenario.rig.commands)}.command: stress runs in-process and cannot"
                " test an external program; remove the key, or run its firmware with [board.mcu]"
            )
        check_requirements(scenario)
        check_in_process(scenario)
        rows = outage_targets(scenario) + further_targets(scenario, self.subject.longest_ticks)
        self._row_count, selected = len(rows), selected_rows(rows, options.rows)
        self._targets = [target for target in selected if target.kind in BASIC_KINDS]
        self._further = [target for target in selected if target.kind not in BASIC_KINDS]
        has_links = bool(link_targets(scenario, "cut"))
        if options.only in ("loss", "bursts") and not has_links:
            raise ScenarioError(f"--only {options.only}: this robot has no links; remove --only")
        self._claims = self._claim_tests()
        if options.claims:
            wanted = BASELINE_RUNS + runs_to_confirm(self._claims)
            self.shares = Shares(max(options.runs or wanted, BASELINE_RUNS))
        else:
            rates = len(RATES) * has_links
            self.shares = divide_runs(
                options, len(self._targets), rates, len(self._further), legs=len(scenario.legs)
            )
        check_emulation(scenario)
        self.runs = 0
        """The number of runs that have finished."""
        self._early_runs = EARLY_SHARE

    @property
    def has_basic_rows(self) -> bool:
        """Whether the selected rows include one that `--strict` judges."""
        return bool(self._targets)

    def run(self, sweep: Sweep[Trial, TrialResult], on_run: Callable[[], object]) -> StressResult:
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
            legs=len(self.scenario.legs),
        )
        if baseline.failed:
            return result._replace(
                baseline=findings.save("no-fault", Plan(), baseline),
                claims=[
                    ClaimResult(text, kind, limit, "unconfirmed")
                    for kind, limit, text in self.options.claims
                ],
            )
        times = subject.start_times(baseline.motion)
        if self.options.claims:
            result = result._replace(claims=self._test_claims(times, runner.run, findings))
        elif self.options.combines:
            search = self._search_combinations(times, runner.run)
            result = result._replace(search=findings.combinations(search, self.options))
        else:
            outages, loss, bursts = self._search_limits(times, runner.run)
            result = result._replace(
                tolerance=findings.table(outages),
                loss=findings.loss(loss) if loss.budget.runs else None,
                bursts=findings.loss(bursts) if bursts.budget.runs else None,
            )
        if (fall := runner.late_fall()) is not None:
            result = _with_late_baseline(result, findings.save("no-fault", Plan(), fall))
        return self._with_limitations(result, runner, folder)

    def _with_limitations(
        self, result: StressResult, runner: PlanRunner, folder: FindingFolder
    ) -> StressResult:
        budget_notes, searched = _budget_notes(result, self.options), self._searched_types()
        return result._replace(
            runs=self.runs,
            notes=[*runner.notes(), *budget_notes, *self._share_notes(), *folder.notes()],
            untested=untested_faults(self.scenario, searched, runner.plans, runner.rested_plans),
        )

    def _search_limits(
        self, times: StartTimes, run_plans: Runner
    ) -> tuple[list[OutageSearch], LossSearch, LossSearch]:
        subject, shares = self.subject, self.shares

        def rows(targets: list[Target], budgets: tuple[int, ...]) -> list[OutageSearch]:
            longest, seed = subject.longest_ticks, self.scenario.run.seed
            return [
                OutageSearch(target, times, longest, Budget(runs, subject.permits), seed)
                for target, runs in zip(targets, budgets, strict=False)
            ]

        basic, loss = rows(self._targets, shares.targets), LossSearch(Budget(shares.loss))
        drive(together([*(row.run() for row in basic), loss.run()]), run_plans)
        rest = divide_rest(shares, shares.total - self.runs, len(self._further), len(RATES))
        further = rows(self._further, rest.further)
        bursts = LossSearch(Budget(rest.bursts), bursts=True)
        drive(together([*(row.run() for row in further), bursts.run()]), run_plans)
        outages, self._early_runs = [*basic, *further], rest.early
        if rest.early:
            early = (row.search_early_starts(subject.early_ticks, rest.early) for row in outages)
            drive(together(early), run_plans)
        return outages, loss, bursts

    def _claim_tests(self) -> list[ClaimTest]:
        return [ClaimTest(claim, claim_space(claim, self.subject)) for claim in self.options.claims]

    def _test_claims(
        self, times: StartTimes, run_plans: Runner, findings: Findings
    ) -> list[ClaimResult]:
        if not self.subject.extends:  # Fewer faults are possible than the budget has assumed.
            self._claims = self._claim_tests()
        tests, given = self._claims, self.options.runs is not None
        runs = self.shares.total - BASELINE_RUNS if given else runs_to_confirm(tests)
        budget, seed = Budget(runs, self.subject.permits), self.scenario.run.seed
        drive(search_claims(tests, budget, times, seed, spend_all=given), run_plans)
        return [findings.claim(test, budget) for test in tests]

    def _search_combinations(self, times: StartTimes, run_plans: Runner) -> CombinationSearch:
        subject, options = self.subject, self.options
        space = PlanSpace(
            self._targets,
            times,
            faults=options.fault_count,
            longest_ticks=subject.longest_ticks,
            push=Push(push_target(self.scenario), options.push_n, push_ticks(subject.tick_s))
            if options.push_n
            else None,
        )
        budget = Budget(self.shares.search, subject.permits)
        search = CombinationSearch(space, budget, self.scenario.run.seed)
        drive(search.sample(options.random) if options.random else search.guided(), run_plans)
        return search

    def _searched_types(self) -> Iterator[FaultType]:
        """Yield the fault types that the options include."""
        options = self.options
        if options.claims:
            yield from plan_types(plan for test in self._claims for plan in test.required)
        elif options.combines:
            if options.fault_count:
                yield from (*target_types(self._targets), (LINKS, "loss"), (LINKS, "delay"))
        else:
            if options.part in (None, "table"):
                yield from target_types([*self._targets, *self._further])
            if options.part in (None, "loss"):
                yield LINKS, "loss"
            if options.part != "table":
                yield LINKS, "burst"

    def _share_notes(self) -> Iterator[str]:
        """Yield the budget that would complete the test, if it was too small."""
        shares, tests = self.shares, self._claims
        if shares.total < shares.wanted and self.options.rows:
            yield (
                f"The budget is below the default of {shares.wanted:,} runs, so early start times"
                " may have had few runs or none."
            )
        elif shares.total < shares.wanted:
            yield (
                f"The budget is below the default of {shares.wanted:,} runs. Motors, the cut"
                " of all links, flapping links, bursts and early start times get runs last, and"
                " may have had few or none."
            )
        elif shares.total < shares.thorough and self._early_runs < EARLY_RUNS:
            yield (
                f"With two legs, this budget gives a row up to {self._early_runs} further runs that"
                f" start in the first {EARLY_S:g} s, so it can miss a failure at few start times."
                f" For all {EARLY_RUNS}, use --runs {shares.thorough}, or select rows with --rows."
            )
        if omitted := self._row_count - len(self._targets) - len(self._further):
            yield f"--rows left out {omitted} of {self._row_count} rows, which were not tested."
        if any(not test.failures and len(test.plans) < len(test.required) for test in tests):
            yield (
                "The budget is too small to confirm every claim. Omit --runs, or use at least"
                f" --runs {BASELINE_RUNS + runs_to_confirm(tests)}."
            )


def _with_late_baseline(result: StressResult, fall: Finding) -> StressResult:
    """Add a later fall of the scenario itself. It would hide one that an added fault causes."""
    claims = [
        claim._replace(status="unconfirmed") if claim.status == "holds" else claim
        for claim in result.claims
    ]
    return result._replace(late_baseline=fall, claims=claims)


def _budget_notes(result: StressResult, options: StressOptions) -> Iterator[str]:
    """Yield a line for each result that more runs would complete."""
    search = result.search
    for loss, name, part in (
        (result.loss, "loss", "loss"),
        (result.bursts, "burst loss", "bursts"),
    ):
        if loss and loss.tolerated is None and not (loss.rested or loss.curve[0].failures):
            alone = "" if options.only == part else f", or use --only {part}"
            yield (
                f"No {name} rate was confirmed, which takes {loss.runs_to_confirm} runs at one rate"
                f" without a failure. Increase --runs{alone}."
            )
    if search and not all(finding.minimal for finding in search.findings):
        yield "The budget ended before every failure was shrunk. Increase --runs."
