"""The analysis of one run, which every output reads: summary, report, playback, API and studies.

Create one `RunAnalysis` per run and pass it on. Construction costs nothing, and each result
computes only the results that it depends on. Callers share the results and must not modify them.

Reading a result can start a simulation, through `verdict.repeats`:

- The verdict, the warnings, the requirements and the summary need the follow-up, if the policy
  allows one. `RunAnalysis(run)` without a policy simulates none.
- The verdict on built-in boards gets its `links_repeat` under any policy, unless that is stored.
- `measure` simulates only for `REPEATED_FORMULAS`, and for chatter that may still fade.
- `required_value` also starts the follow-up for a wait for a leader that outlasts the run.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import cached_property
from typing import Any

import msgspec
from msgspec import UNSET

from decmesh.metrics.injected.lost_events import LostEvent
from decmesh.metrics.injected.obstacles import Obstacle
from decmesh.metrics.injected.program_faults import ignored_fault_warning
from decmesh.metrics.measures.names import measure_of
from decmesh.metrics.measures.record import Needs, Outcome, Undefined, value_of
from decmesh.metrics.measures.step_indices import DIVERGENCE
from decmesh.metrics.measures.values import outcome
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.arrays import Recording
from decmesh.recording.time_range import EXCERPT
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.records.follow_up import (
    FACT,
    INTERRUPTED,
    FollowUp,
    KeptVerdict,
    LockstepRepeat,
    ObstacleKind,
    StoredJudging,
    stored_judging,
)
from decmesh.verdict.records.follow_up_policy import (
    FollowUpPlan,
    FollowUpPolicy,
    can_continue,
    can_follow,
)
from decmesh.verdict.records.gates import FAILURES, SETTLING_FAILURES, verdict_gate
from decmesh.verdict.records.judgement import Gate, Judgement, Reason, Status, judge
from decmesh.verdict.records.kinds import CATEGORIES, RunWarning, WarningKind
from decmesh.verdict.records.requirement_result import RequirementResult
from decmesh.verdict.repeats.election_repeat import needs_repeat, with_repeat
from decmesh.verdict.repeats.faded_chatter import without_chatter
from decmesh.verdict.repeats.links_repeat import links_reasons, needs_links_repeat
from decmesh.verdict.repeats.repeated_measures import REPEATED_FORMULAS
from decmesh.verdict.repeats.repeater import AT_ONCE, Repeater
from decmesh.verdict.rules.caveats import run_caveats
from decmesh.verdict.rules.detection import detected_warnings, lost_events, lost_warning
from decmesh.verdict.rules.durations import lasting_end, leader_end
from decmesh.verdict.rules.election_verdict import drift_reason
from decmesh.verdict.rules.host_limit import needs_lockstep_repeat, with_host_limit
from decmesh.verdict.rules.joint_bench_comparison import is_joint_bench_comparison
from decmesh.verdict.rules.late_faults import late_reason, obstacle_reason, with_remedy_for_host
from decmesh.verdict.rules.open_faults import OpenFault, awaits_leader, open_faults
from decmesh.verdict.rules.open_stretches import open_measures
from decmesh.verdict.rules.reasons import run_reasons, without_final_deaths
from decmesh.verdict.rules.requirements import (
    Evidence,
    awaits_follow_up,
    checked_requirement,
    completed_outcome,
    leader_wait_s,
    rejected_result,
    requirement_result,
)
from decmesh.verdict.summary import Summary, summary
from plant_server.session.record import DIVERGED, NATURAL_ENDINGS
from protocol.robot.scenario import ScenarioError


class RunAnalysis(RunMetrics):
    """The metrics of a run, with its warnings, requirements, verdict, summary and measures."""

    def __init__(
        self,
        run: Trajectory | Recording,
        *,
        follow_up: FollowUpPolicy = FollowUpPolicy.NEVER,
        strict: bool | None = None,
        allow: Iterable[str] | None = None,
        facts: dict[str, Any] | None = None,
        is_one_of_many: bool = False,
        repeater: Repeater = AT_ONCE,
        names_causes: bool = True,
    ) -> None:
        """Analyse a run. `strict`, `allow` and `facts` default to those of a recording.

        A run that `is_one_of_many`, as in a claim, gets no `election_repeat` or `links_repeat`.
        The `repeater` makes the further simulations that the policy `follow_up` allows.
        """
        super().__init__(run, names_causes=names_causes)
        self._facts = facts or (self.recording.facts if self.recording else {})
        self._stored = stored_judging(self._facts, lost_events(self))
        self.strict = self._stored.strict if strict is None else strict
        self.allow = self._stored.allow if allow is None else tuple(sorted(set(map(str, allow))))
        self._policy, self._repeater = follow_up, repeater
        self._is_trial = follow_up is FollowUpPolicy.REQUIREMENTS
        self._may_repeat_elections = not (self._is_trial or is_one_of_many)
        self.lockstep_repeat = self._stored.lockstep_repeat
        """The repeat of a realtime run, once its verdict has needed one."""
        self._outcomes: dict[str, Outcome] = {}

    @property
    def _kept(self) -> KeptVerdict | None:
        """The verdict that `recover` took from an existing summary; None for a time range."""
        run = self.trajectory
        return None if run.start_tick > 0 or run.ending == EXCERPT else self._stored.kept

    @cached_property
    def follow_up(self) -> FollowUp | None:
        """The outcome after the end of the run; None if it needs no follow-up or gets none."""
        if isinstance(self.whole, RunAnalysis):
            return self.whole.follow_up
        run = self.trajectory
        if self._stored.follow_up is not None:
            return self._stored.follow_up if run.end_tick == run.scenario.run.ticks else None
        if not self._repeater.can_follow(run.scenario):
            return None
        if self._policy is FollowUpPolicy.NEVER:
            is_missing = self._plan_under(self._stored.due_policy(run.scenario)) is not None
            missing = FollowUp(0.0, obstacle=INTERRUPTED, obstacle_kind=ObstacleKind.INTERRUPTED)
            return missing if is_missing else None
        if (plan := self.follow_up_plan()) is None:
            return None
        return self._repeater.follow_up(self, self._facts, plan)

    @property
    def is_followed(self) -> bool:
        """Whether a follow-up has simulated time beyond the run."""
        return self.follow_up is not None and self.follow_up.simulated_s > 0.0

    @property
    def may_follow(self) -> bool:
        """False if the run was made without a follow-up, as by `--no-follow-up`."""
        return self._stored.follows and self._repeater.follows

    def follow_up_plan(self) -> FollowUpPlan | None:
        """Return the open questions of the run; None if it has none. This simulates nothing."""
        return self._plan_under(self._policy)

    def _plan_under(self, policy: FollowUpPolicy) -> FollowUpPlan | None:
        if policy is FollowUpPolicy.NEVER or not can_continue(self):
            return None
        if is_joint_bench_comparison(self.trajectory, self.allow):
            return None
        repeats = self._may_repeat_elections and needs_repeat(self)
        swing_tick, is_open = self.oscillations.decided_tick, bool(self._open_faults)
        scenario = self.trajectory.scenario
        is_built_in = CustomCode.of(scenario).is_built_in
        repeats_links = self._doubts_links and can_follow(scenario) and not is_built_in
        has_question = is_open or repeats or repeats_links or swing_tick
        if policy is FollowUpPolicy.IF_OPEN and not has_question:
            return None
        ticks = max(
            self._leader_horizon_tick(), swing_tick if self._is_trial else self.followed_ticks
        )
        if ticks <= self.trajectory.end_tick:
            return None
        return FollowUpPlan(
            ticks,
            repeats_elections=repeats,
            repeats_links=repeats_links,
            must_settle=self._must_settle,
            is_trial=self._is_trial,
            known=() if self._is_trial else tuple(self._observed_warnings),
            allow=self.allow if self._must_settle else (),
            needs_copy=policy in (FollowUpPolicy.IN_COPY, FollowUpPolicy.IF_OPEN),
            has_open_faults=is_open,
            may_pass_early=policy.may_pass_early(scenario),
        )

    @cached_property
    def _must_settle(self) -> bool:
        """Whether a follow-up must give evidence that the motion settles."""
        if self._is_trial or not can_continue(self):
            return False
        if not SETTLING_FAILURES.isdisjoint(self.allow):
            return False
        kinds = {warning.kind for warning in self._observed_warnings}.difference(self.allow)
        if self.oscillations.decided_tick:
            kinds.discard(WarningKind.CHATTER)
        return not any(CATEGORIES[kind] in FAILURES for kind in kinds)

    @property
    def followed_ticks(self) -> int:
        """The duration of the run with the first stage of its follow-up; 0 if it cannot go on."""
        run, ends = self.trajectory, (fault.decided_tick for fault in self._open_faults)
        return max(lasting_end(run.scenario, run.end_tick), *ends, 0) if can_continue(self) else 0

    def _leader_horizon_tick(self) -> int:
        """Return the tick up to which the follow-up looks for a leader; 0 if it need not."""
        required_s = leader_wait_s(self) if self._is_trial else None
        if required_s == 0.0 or not awaits_leader(self):
            return 0
        return leader_end(self.trajectory.scenario, self.trajectory.end_tick, required_s)

    @cached_property
    def late_reason(self) -> Reason | None:
        """The failure of the follow-up, or the lack of one that the run needs."""
        follow_up = None if self._is_trial else self.follow_up
        is_interrupted = follow_up and follow_up.obstacle_kind is ObstacleKind.INTERRUPTED
        if follow_up and (is_interrupted or follow_up.only_in_repeat):
            # Such a follow-up may hide a fall. No fall can be allowed, so this always counts.
            return obstacle_reason(follow_up)
        reason = late_reason(self.trajectory, self._undecided_faults, follow_up, self.allow)
        if WarningKind.LATE_FAULT not in self.allow:
            reason = reason or obstacle_reason(follow_up)
        if reason is None or (launched := self._repeater.launched) is None:
            return reason
        # A longer run can replace a follow-up that never began, but not one that has failed.
        faults = [] if follow_up else self._undecided_faults
        return with_remedy_for_host(reason, self.trajectory, faults, launched)

    @cached_property
    def _open_faults(self) -> list[OpenFault]:
        """The faults that a follow-up would have to decide."""
        is_followed = self._repeater.can_follow(self.trajectory.scenario)
        return open_faults(self, self._facts, is_followed=is_followed)

    @cached_property
    def _undecided_faults(self) -> list[OpenFault]:
        """The open faults of the verdict. Without a follow-up, they make it inconclusive."""
        if self._is_trial or self.follow_up is not None:
            return self._open_faults
        return open_faults(self, self._facts, is_followed=False)

    @cached_property
    def _observed_warnings(self) -> list[RunWarning]:
        return without_final_deaths(self.trajectory, detected_warnings(self))

    @property
    def chatter_fades_later(self) -> bool:
        """Whether the follow-up shows that the chatter of the run is turn-taking that fades."""
        follow_up = self.follow_up if self.oscillations.decided_tick else None
        return bool(follow_up and follow_up.chatter_faded)

    @property
    def _upheld_warnings(self) -> list[RunWarning]:
        observed = self._observed_warnings
        return without_chatter(observed) if self.chatter_fades_later else observed

    @cached_property
    def _lost_events(self) -> list[LostEvent]:
        """The events without effect, except for the faults that acted in the follow-up."""
        follow_up, scenario = self.follow_up or FollowUp(0.0), self.trajectory.scenario
        own = [lost for lost in lost_events(self) if not follow_up.withdraws(lost)]
        later = follow_up.ignored_faults or ()
        return own + [ignored_fault_warning(scenario, fault) for fault in later]

    @cached_property
    def verdicts(self) -> list[RunWarning]:
        """All warnings; empty for a healthy run. Those of a leg are the whole robot's.

        The name is that of the public key in `summary.json` and `Result`.
        """
        return self.warnings_except(())

    def warnings_except(self, obstacles: Collection[Obstacle]) -> list[RunWarning]:
        """Return all warnings, except those about events that met one of some obstacles."""
        if isinstance(self.whole, RunAnalysis):
            return self.whole.warnings_except(obstacles)
        if self._kept:
            return list(self._kept.warnings)
        found = self._upheld_warnings + [
            lost_warning(lost) for lost in self._lost_events if lost.obstacle not in obstacles
        ]
        if (late := self.late_reason) is not None and late.kind is not None:
            found.append(
                RunWarning(late.kind, late.finding, late.subject, late.causes, late.advice)
            )
        return found

    @cached_property
    def requirements(self) -> list[RequirementResult]:
        """The result of each of the scenario's requirements."""
        if self._kept:
            return self._kept.requirements
        texts = self.trajectory.scenario.requirements
        return self.requirement_results(texts) if texts else []

    def requirement_results(self, texts: Iterable[str]) -> list[RequirementResult]:
        """Judge the run by any requirements."""
        evidence = self.evidence
        return [self._requirement_result(text, evidence) for text in texts]

    def _requirement_result(self, text: str, evidence: Evidence) -> RequirementResult:
        scenario, is_recorded = self.trajectory.scenario, self.recording is not None
        try:
            requirement = checked_requirement(text, scenario, recorded=is_recorded)
        except ValueError as error:  # A recording can come from a later release.
            return rejected_result(text, error)
        outcomes = {name: self.required_outcome(name) for name in requirement.measures}
        return requirement_result(self, requirement, outcomes, evidence)

    def required_value(self, name: str) -> float | None:
        """Return a measure as a requirement sees it; None if it is undefined."""
        return value_of(self.required_outcome(name))

    def required_outcome(self, name: str) -> Outcome:
        """Return the `required_value`, or the reason why there is none.

        This starts the follow-up only for a wait for a leader that the run leaves open.
        """
        if self.trajectory.ending == DIVERGED:
            return DIVERGENCE
        entry = measure_of(name)
        if entry.needs is Needs.SECOND_RUN:
            return self._second_run_outcome(name)
        if entry.reads_traffic:  # The sizes of the frames can need a repeat.
            return self.outcome(name)
        follow_up = self.follow_up if awaits_follow_up(self, name) else None
        return completed_outcome(self, name, follow_up)

    def _second_run_outcome(self, name: str) -> Outcome:
        if self.trajectory.start_tick:
            return Undefined("the time range omits the start of the run")
        try:
            return self.outcome(name)
        except ScenarioError as error:
            return Undefined(f"this machine cannot simulate the scenario without faults: {error}")

    @property
    def evidence(self) -> Evidence:
        """The caveats of the run, and the values of its follow-up."""
        follow_up = self.follow_up or FollowUp(0.0)
        # A trial has longer runs instead of a follow-up; see `JudgedRun.unended`.
        faults = self._undecided_faults
        names = () if self._is_trial else open_measures(self, self.follow_up, faults)
        caveats = run_caveats(
            self, self.verdicts, falls_later=follow_up.fell, allow=self.allow, open_measures=names
        )
        return Evidence(caveats, follow_up.limited_values or {}, follow_up.election_values or {})

    @cached_property
    def judgement(self) -> Judgement:
        """The reasons why the run might not pass. Those of a leg are the whole robot's."""
        if isinstance(self.whole, RunAnalysis):
            return self.whole.judgement
        if self._kept:
            return Judgement(self._kept.reasons)
        warnings, follow_up = self._upheld_warnings, self.follow_up
        reasons = run_reasons(self, warnings, self._lost_events, self.requirements, follow_up)
        later = self.late_reason, None if self._is_trial else drift_reason(self, follow_up)
        found = with_repeat([*reasons, *filter(None, later)], follow_up, self.allow)
        of_links = links_reasons(self, self._without_events) if self._doubts_links else []
        judgement = judge(self.ending, [*found, *of_links])
        # The repeat without events runs in lockstep, so a slow host cannot explain its failure.
        if Judgement.of(of_links).status(self.gate) is Status.FAIL:
            return judgement
        is_needed = needs_lockstep_repeat(self, judgement, self.gate)
        lockstep = self._repeated_in_lockstep() if is_needed else None
        return with_host_limit(self, judgement, self.gate, lockstep)

    @cached_property
    def _doubts_links(self) -> bool:
        return self._may_repeat_elections and needs_links_repeat(self)

    @cached_property
    def _without_events(self) -> tuple[RunWarning, ...] | None:
        """The failures of the `links_repeat`; None if the run needs none or can get none."""
        if self._stored.without_events is not None or not self._doubts_links:
            return self._stored.without_events
        scenario = self.trajectory.scenario
        code = CustomCode.of(scenario)
        if code.is_built_in and not (code.has_external_programs or scenario.rig.serial):
            return self._repeater.without_events(self, self._facts)
        found = self.follow_up.without_events if self.follow_up else UNSET
        return None if found is UNSET else found

    def _repeated_in_lockstep(self) -> LockstepRepeat | None:
        """Return the stored repeat, or simulate it. A stopped run must end soon, and gets none."""
        run = self.trajectory
        may_simulate = run.ending in NATURAL_ENDINGS and self._policy.may_repeat(run.scenario)
        if self.lockstep_repeat is None and may_simulate:
            self.lockstep_repeat = self._repeater.in_lockstep(self, self._facts)
        return self.lockstep_repeat

    def needed_repeat(self) -> LockstepRepeat | None:
        """Return the repeat in lockstep, simulating it only if the verdict depends on it."""
        if self.realtime is not None:
            _ = self.judgement
        return self.lockstep_repeat

    @property
    def gate(self) -> Gate:
        """The gate of the verdict."""
        if isinstance(self.whole, RunAnalysis):
            return self.whole.gate
        return verdict_gate(strict=self.strict, allow=self.allow)

    @property
    def status(self) -> Status:
        """The verdict."""
        return self.judgement.status(self.gate)

    @cached_property
    def summary(self) -> Summary:
        """The contents of `summary.json`."""
        reasons = self.judgement.counted(self.gate)
        return summary(self, self.verdicts, self.requirements, reasons, self._facts)

    @property
    def judged_recording(self) -> Recording:
        """The analysed recording, with the simulated results and the options as facts."""
        assert self.recording is not None
        facts = {name: value for name, value in self.recording.facts.items() if name != FACT}
        repeat = self.needed_repeat()
        stored = StoredJudging(
            self.follow_up,
            self.strict,
            self.allow,
            repeat,
            self._kept,
            self.may_follow,
            without_events=self._without_events,
        )
        if stored != StoredJudging():
            facts[FACT] = msgspec.json.decode(msgspec.json.encode(stored))
        return replace(self.recording, facts=facts)

    def measure(self, name: str) -> float | None:
        """Return a measure, e.g. `latency_p99_ms`; None if it is undefined.

        `measure_names` lists those that apply to a scenario. Raises KeyError for an unknown name.
        """
        return value_of(self.outcome(name))

    def outcome(self, name: str) -> Outcome:
        """Return the value of `measure`, or the reason why it has none."""
        if name not in self._outcomes:
            self._outcomes[name] = outcome(self, name, REPEATED_FORMULAS)
        return self._outcomes[name]
