"""A stress test in progress: the outcomes that are known so far, and whether it was stopped."""

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress

from decmesh.evaluation.judged_run import JudgedRun
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.failure_log import LoggedFailure
from decmesh.tolerance.finding_files import Findings
from decmesh.tolerance.finding_folder import FindingFolder
from decmesh.tolerance.plans.fault_tables import describe_plan
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.plans.options import BASELINE_RUNS
from decmesh.tolerance.plans.stored_faults import stored_fault
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.results import Failure
from decmesh.tolerance.trials.extended_trial import ExtendedResult
from decmesh.tolerance.trials.runner import PlanRunner
from decmesh.tolerance.trials.trial import Trial, TrialResult
from decmesh.verdict.repeats.repeatability import Difference
from decmesh.work_count import WorkCount
from protocol.process.stop_signals import StoppedError


class Execution:
    """Runs plans, keeps their outcomes, and reports the first failure of each set of targets."""

    def __init__(
        self,
        subject: Subject,
        sweep: Sweep[Trial, JudgedRun],
        folder: FindingFolder,
        allowed: Collection[str],
        on_run: Callable[[], object],
        on_failure: Callable[[Failure], object],
        *,
        work: WorkCount | None = None,
    ) -> None:
        self._sweep, self._tick_s, self._scenario = sweep, subject.tick_s, subject.scenario
        self._on_run, self._on_failure = on_run, on_failure
        self.runner = PlanRunner(subject, sweep, allowed, self._count_run, work)
        self.folder = folder
        self.findings = Findings(
            subject, self.folder, self._with_late_effects, self.difference, allowed
        )
        self.runs = 0
        self.is_stopped = False
        self.interruption: BaseException | None = None
        """The stop request, unless only the deadline has stopped the test."""
        self.outcomes: dict[Plan, TrialResult] = {}
        self._batch: list[Plan] = []
        self._reported: set[frozenset[object]] = set()

    @contextmanager
    def until_stopped(self) -> Iterator[None]:
        """Leave the block at the deadline or on Ctrl-C. Later blocks get only stored runs."""
        try:
            yield
        except (StoppedError, KeyboardInterrupt) as stop:
            if isinstance(stop, KeyboardInterrupt) or not (
                self.is_stopped or self._sweep.timed_out
            ):
                self.interruption = self.interruption or stop
                self._sweep.stop()
            if not self.is_stopped:
                self.is_stopped = True
                self._collect_finished()

    def run(self, plans: list[Plan]) -> list[TrialResult]:
        """Return the outcome of each plan. Raises `StoppedError` if it is interrupted."""
        if self.is_stopped:
            raise StoppedError
        self._batch = plans
        outcomes = self.runner.run(plans, self._add)
        for plan, outcome in zip(plans, outcomes, strict=True):
            self._add(plan, outcome)
        return outcomes

    def run_once(self, plans: list[Plan]) -> list[TrialResult]:
        """Return the outcome of each plan, running only those without one."""
        if new := [plan for plan in plans if plan not in self.outcomes]:
            self.run(new)
        return [self.outcomes[plan] for plan in plans]

    def extend(self, plan: Plan) -> ExtendedResult:
        """Follow a plan until its motion settles. Raises `StoppedError` if it is interrupted."""
        if self.is_stopped:
            raise StoppedError
        extended = self.runner.extend(plan)
        self._report(plan, extended.outcome, is_extended=True)
        return extended

    def difference(self, plan: Plan) -> Difference | None:
        """Return the difference between two runs of a plan; None if the test is stopped first."""
        with self.until_stopped():
            return self.runner.difference(plan)
        return None

    def _count_run(self) -> None:
        if not self.is_stopped:
            self.runs += 1
            self._on_run()

    def _with_late_effects(self, plan: Plan, outcome: TrialResult) -> TrialResult:
        with self.until_stopped():
            return self.runner.with_late_effects(plan, outcome)
        return outcome

    def _collect_finished(self) -> None:
        """Look up the finished part of the last batch in the journal."""
        unknown = [plan for plan in self._batch if plan not in self.outcomes]
        for plan in unknown[: max(self.runs - BASELINE_RUNS - len(self.outcomes), 0)]:
            with suppress(StoppedError):  # The plan needs a further run.
                self._add(plan, self.runner.run([plan])[0])

    def _add(self, plan: Plan, outcome: TrialResult) -> None:
        self.outcomes[plan] = outcome
        self._report(plan, outcome)

    def _report(self, plan: Plan, outcome: TrialResult, *, is_extended: bool = False) -> None:
        if outcome.failed and (fault := stored_fault(plan, self._scenario)):
            self.folder.log.add(LoggedFailure(fault, self.folder.prefix, is_extended))
        targets = frozenset([*(f.target for f in plan.faults), *(i.kind for i in plan.impairments)])
        if outcome.failed and targets not in self._reported:
            self._reported.add(targets)
            faults = describe_plan(plan, self._tick_s)
            self._on_failure(Failure(faults, outcome.kinds, outcome.violated))
