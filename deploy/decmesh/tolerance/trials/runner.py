"""The runs of a stress test: the fault-free ones, and those of the plans that a search requests.

A plan runs for up to three durations, and the first failure is its outcome:

1. The scenario's own duration, exactly as in `decmesh run`, so that no longer run can dilute it.
2. The extended duration, if a fault is too late to show its effect and the run has not recovered.
3. The follow-up, if the run has neither failed nor returned to the fault-free motion, as sway can
   grow slowly.

A longer run is not blamed for a problem that the fault-free run of the same duration has too.

Where it can, the worker of the own run continues it and returns the next outcome as well. That
outcome is used only for a trial with the same journal key.
"""

from collections.abc import Callable, Iterable, Iterator

from decmesh.evaluation.recovery import Checkpoints
from decmesh.metrics.injected.rest import moves_at_once
from decmesh.metrics.judging.follow_up_run import FAILURES
from decmesh.metrics.judging.kinds import Category, VerdictKind
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.plans.faults import Length, Plan, seconds
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.trials.rest import (
    has_rested,
    hits_only_holders,
    only_amplifies,
    without_initial_velocity,
)
from decmesh.tolerance.trials.trial import TRIALS, Continuation, Trial, TrialResult
from protocol.counts import counted
from protocol.process.stop_signals import StoppedError

OnOutcome = Callable[[Plan, TrialResult], object]


def _ignore(_plan: Plan, _outcome: TrialResult) -> None:
    pass


class PlanRunner:
    """Turns plans into outcomes. Its methods raise `StoppedError` if they are interrupted."""

    def __init__(
        self,
        subject: Subject,
        sweep: Sweep[Trial, TrialResult],
        allowed: Iterable[str],
        on_run: Callable[[], object],
    ) -> None:
        """`on_run` is called for each finished run of the budget, which excludes longer runs."""
        self._subject, self._sweep, self._allowed, self._on_run = subject, sweep, allowed, on_run
        self._fault_free: dict[Length, TrialResult] = {}
        self._continued: dict[str, TrialResult] = {}
        """The outcomes of the continued runs, by journal key."""
        self._unrecovered = 0
        self._unperturbed = TrialResult(complete=True, problems=())
        """The fault-free run without the initial sideways velocity."""
        self.plans: list[Plan] = []
        """The plans with faults that have been run, except for `rested_plans`."""
        self.rested_plans: list[Plan] = []
        """The plans that passed only in exact rest."""

    def run_fault_free(self) -> TrialResult:
        """Return the outcome of the scenario itself, which later runs are compared with."""
        plans = [Plan(), Plan(length="extended")]
        baseline, extended = self._run(plans, (), lambda *_: self._on_run())
        self._add_fault_free("own", baseline)
        self._add_fault_free("extended", extended)
        self._subject.extends = extended.complete
        if not baseline.failed:
            self._unperturbed = self._without_velocity({Plan(): baseline})[Plan()]
        return baseline

    def late_fall(self) -> TrialResult | None:
        """Return the longer run without added faults in which the body falls, if there is one."""
        if self._subject.extends:
            self._without_faults("follow-up")
        return next((run for run in self._fault_free.values() if not run.complete), None)

    def late_failure(self) -> TrialResult | None:
        """Like `late_fall`, but also for a crash, a lost posture or an exceeded limit."""
        fall = self.late_fall()
        categories = (Category.FATAL,) if VerdictKind.LATE_FAULT in self._allowed else FAILURES
        failed = (
            run
            for run in self._fault_free.values()
            if any(problem.reason.category in categories for problem in run.problems)
        )
        return fall or next(failed, None)

    def _add_fault_free(self, length: Length, outcome: TrialResult) -> None:
        self._fault_free[length] = outcome
        if outcome.complete:
            self._subject.energies[length] = outcome.energies

    def _without_faults(self, length: Length) -> TrialResult:
        if length not in self._fault_free:
            self._add_fault_free(length, self._run([Plan(length=length)], ())[0])
        return self._fault_free[length]

    def run(self, plans: list[Plan], on_failure: OnOutcome = _ignore) -> list[TrialResult]:
        """Return the outcome of each plan. `on_failure` receives each failure when it is found."""

        def finish(plan: Plan, outcome: TrialResult) -> None:
            self._on_run()
            if outcome.failed:
                on_failure(plan, outcome)

        expected = self._fault_free["extended" if self._subject.extends else "own"].checkpoints
        outcomes = dict(zip(plans, self._run(plans, expected, finish), strict=True))
        late = [
            plan
            for plan, outcome in outcomes.items()
            if self._subject.is_late(plan) and outcome.needs("extended")
        ]
        outcomes |= self._lengthened(late, "extended", outcomes, on_failure)
        undecided = [plan for plan in outcomes if outcomes[plan].needs("follow-up")]
        outcomes |= self._lengthened(undecided, "follow-up", outcomes, on_failure)
        self._unrecovered += sum(outcomes[plan].undecided for plan in undecided)
        outcomes = self._with_rest(outcomes)
        for plan in plans:
            (self.rested_plans if outcomes[plan].rested else self.plans).append(plan)
        return [outcomes[plan] for plan in plans]

    def _with_rest(self, outcomes: dict[Plan, TrialResult]) -> dict[Plan, TrialResult]:
        scenario, tick_s = self._subject.scenario, self._subject.tick_s
        passed = {plan: outcome for plan, outcome in outcomes.items() if not outcome.failed}
        fault_free = {plan: self._moves_from(plan, self._unperturbed) for plan in passed}
        disturbed = self._without_velocity(
            {
                plan: outcome
                for plan, outcome in passed.items()
                if not only_amplifies(plan, scenario)
                and (not scenario.has_two_legs or not moves_at_once(fault_free[plan], tick_s))
            }
        )
        for plan, outcome in passed.items():
            moves_from = self._moves_from(plan, disturbed.get(plan, self._unperturbed))
            rested = has_rested(plan, moves_from, fault_free[plan], tick_s)
            passed[plan] = outcome._replace(rested=rested)
        return outcomes | passed

    def _moves_from(self, plan: Plan, run: TrialResult) -> int | None:
        holders = hits_only_holders(plan, self._subject.scenario)
        return run.holders_move_from_tick if holders else run.moves_from_tick

    def _without_velocity(self, outcomes: dict[Plan, TrialResult]) -> dict[Plan, TrialResult]:
        """Repeat runs without the initial sideways velocity, if the body has one."""
        subject = self._subject
        if not (outcomes and subject.scenario.body and subject.scenario.body.initial_left_m_s):
            return outcomes
        expected = self._fault_free["own"].checkpoints
        trials = (
            Trial(without_initial_velocity(subject.scenario_of(plan)), plan, expected)
            for plan in outcomes
        )
        return dict(zip(outcomes, self._outcomes(trials, _ignore), strict=True))

    def with_late_effects(self, plan: Plan, outcome: TrialResult) -> TrialResult:
        """Return the extended run of a late failure if it falls or shows the same problems.

        As a regression test, that run also reveals a repair that only postpones the failure.
        """
        if outcome.length != "own" or not outcome.complete or not self._subject.is_late(plan):
            return outcome
        longer = self._lengthened([plan], "extended", {plan: outcome}).get(plan, outcome)
        undiluted = not outcome.beyond(longer).problems and not self._fault_free["extended"].failed
        return longer if undiluted or not longer.complete else outcome

    def notes(self, *, with_fault_free: bool = True) -> Iterator[str]:
        """Yield the reasons why a late failure may have been missed."""
        for length, outcome in self._fault_free.items():
            if outcome.failed and with_fault_free:
                yield self._fault_free_note(length, outcome)
        scenario = self._subject.scenario
        holders = sum(hits_only_holders(plan, scenario) for plan in self.rested_plans)
        if others := len(self.rested_plans) - holders:
            yield self._rest_note(others)
        if holders:
            yield self._holders_note(holders)
        if self._unrecovered:
            yield (
                f"{counted(self._unrecovered, 'run')} passed without returning to the fault-free"
                " motion. To find a later failure, increase run.duration_s; to make a lasting"
                " deviation fail, add a requirement."
            )

    def _rest_note(self, runs: int) -> str:
        until = self._until(self._unperturbed.moves_from_tick)
        return (
            f"Not counted: {counted(runs, 'run')} in which the fault could have"
            f" no effect, because the robot rests exactly {until}. Start it off balance, e.g. with"
            f" --set board.{self._subject.lowest_joint}.initial_deg=0.5, or add sensor noise."
        )

    def _holders_note(self, runs: int) -> str:
        scenario = self._subject.scenario
        joints = [scenario.joints[board] for board in scenario.holders]
        joint = next((joint for joint in joints if joint.endswith("hip_roll")), joints[0])
        until = self._until(self._unperturbed.holders_move_from_tick)
        return (
            f"Not counted: {counted(runs, 'run')} in which a holder's fault could have no effect,"
            f" because the roll and yaw joints rest {until}. Load them, e.g. with --set"
            f" board.{joint}.sensors.encoder_offset_deg=0.5."
        )

    def _until(self, tick: int | None) -> str:
        return "throughout" if tick is None else f"until {seconds(tick, self._subject.tick_s):g} s"

    def _fault_free_note(self, length: Length, outcome: TrialResult) -> str:
        duration_s = seconds(self._subject.ticks_of(length), self._subject.tick_s)
        messages = "; ".join(problem.message for problem in outcome.problems)
        effect = (
            "Runs of that duration are judged only by their other problems."
            if outcome.complete
            else "No run is lengthened that far, so a late fall can be missed."
        )
        return (
            f"Without faults, the scenario fails when it runs on to {duration_s:g} s ({messages})."
            f" {effect}"
        )

    def _lengthened(
        self,
        plans: list[Plan],
        length: Length,
        shorter: dict[Plan, TrialResult],
        on_failure: OnOutcome = _ignore,
    ) -> dict[Plan, TrialResult]:
        """Return the outcomes of longer runs; none if the body falls by then without faults."""
        if not (plans and self._subject.extends):
            return {}
        if not (fault_free := self._without_faults(length)).complete:
            return {}
        originals = {plan._replace(length=length): plan for plan in plans}
        outcomes: dict[Plan, TrialResult] = {}

        def finish(longer: Plan, outcome: TrialResult) -> None:
            plan = originals[longer]
            load = max(outcome.load, shorter[plan].load)
            outcomes[plan] = outcome.beyond(fault_free)._replace(load=load)
            if outcomes[plan].failed:
                on_failure(plan, outcomes[plan])

        def remaining() -> Iterator[Trial]:
            for trial in (self._trial(plan, fault_free.checkpoints) for plan in originals):
                if self._continued and (result := self._continued.pop(TRIALS.key(trial), None)):
                    finish(trial.plan, self._counted(result))
                else:
                    yield trial

        self._outcomes(remaining(), finish)
        return outcomes

    def _run(
        self, plans: list[Plan], expected: Checkpoints, on_outcome: OnOutcome = _ignore
    ) -> list[TrialResult]:
        return self._outcomes((self._trial(plan, expected) for plan in plans), on_outcome)

    def _trial(self, plan: Plan, expected: Checkpoints) -> Trial:
        subject = self._subject
        scenario = subject.scenario_of(plan)
        if plan.length != "own":
            added = subject.added_energies(plan)
            return Trial(scenario, plan, expected, subject.ticks, added_energies=added)
        is_extended = subject.extends and subject.is_late(plan)
        continuation = self._continuation("extended" if is_extended else "follow-up")
        return Trial(scenario, plan, expected, None, is_extended, continuation)

    def _continuation(self, length: Length) -> Continuation | None:
        """Describe a longer run, once the robot is known to stand that long without faults."""
        fault_free = self._fault_free.get(length)
        if fault_free is None or not fault_free.complete:
            return None
        ticks = self._subject.ticks_of(length)
        return Continuation(length, ticks, fault_free.checkpoints, tuple(self._allowed))

    def _outcomes(self, trials: Iterable[Trial], on_outcome: OnOutcome) -> list[TrialResult]:
        results = self._sweep.run(
            trials, lambda trial, result: on_outcome(trial.plan, self._counted(result))
        )
        if not self._sweep.complete:
            raise StoppedError
        self._continued.update(result.continued for result in results if result.continued)
        return [self._counted(result) for result in results]

    def _counted(self, result: TrialResult) -> TrialResult:
        return result.without(self._allowed)._replace(continued=None)
