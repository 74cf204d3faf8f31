"""The simulation of a follow-up, and the failures that count in it.

The *first stage* repeats the run and continues it, usually for 20 s. Every kind of failure counts
in that stage, unless the run itself has it already. `extension` adds the later stages, which judge
little more than sway and falls.

If a caller still has the run's own simulation, built-in boards continue in it. That gives the same
ticks as a repeat (`Simulation.can_become`), and saves simulating the run twice.
"""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, lru_cache
from typing import Any

from msgspec import UNSET
from msgspec.structs import replace

from decmesh.isolation.machine_errors import CustomWriteError, MachineError, note_error
from decmesh.launch.local_code import has_all_code
from decmesh.metrics.injected.lost_events import FaultId
from decmesh.metrics.network.failover import first_open_loss
from decmesh.metrics.network.time_to_leader import correct_decisions
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.continuation import continuation
from decmesh.recording.ignored_faults import IgnoredFault
from decmesh.recording.repeats import repeat_simulation, simulated_again
from decmesh.recording.trajectory import Simulation, Trajectory
from decmesh.scenario.lengthening import can_last
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.records.follow_up import UNREPEATED, FollowUp, ObstacleKind
from decmesh.verdict.records.follow_up_policy import FollowUpPlan, can_follow
from decmesh.verdict.records.gates import FAILURES
from decmesh.verdict.records.judgement import beyond
from decmesh.verdict.records.kinds import CATEGORIES, Category, RunWarning, WarningKind
from decmesh.verdict.repeats.custom_repeat import HUNG, Folder, call_again, reproduction_timeout_s
from decmesh.verdict.repeats.edited_inputs import withdrawn_if_edited
from decmesh.verdict.repeats.election_repeat import Failures, failures_without_faults, repeat_ticks
from decmesh.verdict.repeats.extension import extended
from decmesh.verdict.repeats.faded_chatter import decide_chatter
from decmesh.verdict.repeats.failed_repeat import (
    failed_repeat,
    stands_in_plain_run,
    unless_failed_repeat,
)
from decmesh.verdict.repeats.links_repeat import failures_without_events
from decmesh.verdict.repeats.recovery_repeat import hidden_failures, unrecovered_elections
from decmesh.verdict.repeats.repeatability import Reproduction, first_difference, repeats_motion
from decmesh.verdict.rules.detection import detected_warnings
from decmesh.verdict.rules.durations import longest_test_ticks, settling_ends
from decmesh.verdict.rules.election_verdict import unexcused_elections
from decmesh.verdict.rules.late_elections import (
    election_values,
    safety_values,
    with_final_stretches,
)
from decmesh.verdict.rules.leader_violations import first_violations
from decmesh.verdict.rules.open_faults import followed_s, open_epoch_tick
from decmesh.work_count import expect_ticks
from module_agent.assembly import CustomParts
from protocol.process.streams import one_line
from protocol.robot.event_text import Pair, link_lanes
from protocol.robot.host_paths import with_code_paths
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import ConflictError, Scenario, ScenarioError

Continued = Callable[[int], Trajectory]
"""A run that went on after its end, cut to a number of ticks. It may raise `ConflictError`."""
OBSTACLES = ConflictError, ScenarioError, OSError
"""The errors after which a follow-up has decided nothing."""
OWN_RUN_NOTE = (
    "the follow-up did not repeat the motion, so it was judged as a run of its own; seed the"
    " randomness of custom code to follow this very run"
)


def simulate_follow_up(
    metrics: RunMetrics,
    facts: dict[str, Any],
    plan: FollowUpPlan,
    custom: CustomParts,
    continued: Continued | None,
    launched: Scenario | None,
    finished: Simulation | None = None,
) -> FollowUp:
    """Repeat a run, and continue it until the questions of its `plan` are answered.

    Custom code runs in a fork, so that it can neither print, hang nor end this process.
    With `continued`, which only a test has, nothing is simulated. `launched` has the paths of the
    custom code, which a recording lacks. Built-in boards can go on in their `finished` simulation.
    """
    run, repeats = metrics.trajectory, _Repeats(metrics, facts, plan, custom, continued, launched)
    if continued or CustomCode.of(run.scenario).is_built_in:
        return repeats.result(finished=finished)
    reproduction = Reproduction(run, lambda: simulated_again(repeats.lasting(run.end_tick), custom))
    repeat_end = repeat_ticks(run.scenario) if plan.repeats_elections else 0
    all_ticks = repeats.last_tick + repeat_end + (run.end_tick if plan.repeats_links else 0)
    return _isolated(repeats.result, all_ticks, launched or run.scenario, reproduction, plan)


@dataclass(frozen=True)
class _Repeats:
    """The simulations of one follow-up, in their order.

    It keeps no result, because `call_again` may discard one and ask again in another folder.
    """

    metrics: RunMetrics
    facts: dict[str, Any]
    plan: FollowUpPlan
    custom: CustomParts
    continued: Continued | None
    launched: Scenario | None

    @property
    def ends(self) -> list[int]:
        """The ends of the stages in which the motion may settle."""
        run, ticks = self.metrics.trajectory, self.plan.ticks
        ends = settling_ends(run.scenario, run.end_tick, ticks) if self.plan.must_settle else []
        return [end for end in ends if end == ticks or can_last(run.scenario, end)]

    @property
    def last_tick(self) -> int:
        """The end of the longest stage."""
        return max([self.plan.ticks, *self.ends])

    def lasting(self, end: int) -> Scenario:
        """Return the scenario that repeats the run, and goes on to a tick."""
        scenario = continuation(self.metrics.trajectory, self.facts, end)
        return with_code_paths(scenario, self.launched or scenario)

    def result(
        self,
        observe: Callable[[Trajectory], None] = lambda _repeat: None,
        finished: Simulation | None = None,
    ) -> FollowUp:
        """Simulate the follow-up. `observe` gets its first stage."""
        latest = deque[RunMetrics](maxlen=1)
        found = self._all_stages(observe, finished, latest.append)
        if self.plan.is_trial or not latest:
            return found
        violations = first_violations(latest[0], self.metrics.trajectory.scenario.requirements)
        return replace(found, violations=violations or UNSET)

    def _all_stages(
        self,
        observe: Callable[[Trajectory], None],
        finished: Simulation | None,
        on_stage: Callable[[RunMetrics], None],
    ) -> FollowUp:
        run, plan, without_faults = self.metrics.trajectory, self.plan, cache(self._without_faults)
        try:
            if plan.repeats_elections and _starts_afresh(run.scenario):
                # Each repeat of such code may rewrite its log. The follow-up goes last, so that the
                # log ends up with the run's own ticks. An error is ignored here, because it would
                # hide a fall in the first stage. It is raised again below if the result is needed.
                with suppress(*OBSTACLES):
                    without_faults()
            repeat = self.continued or self._simulated(finished)

            @lru_cache(maxsize=1)
            def longer_run(end: int) -> RunMetrics:
                on_stage(longer := RunMetrics(repeat(end)))
                return longer

            if plan.ticks > longest_test_ticks(run.scenario):
                expect_ticks(plan.ticks)
            observe(longer_run(plan.ticks).trajectory)
            found = _judged(self.metrics, longer_run(plan.ticks), plan, self.custom)
            if found.obstacle or found.is_fatal:
                return found
            if plan.repeats_elections:
                found = replace(found, without_faults=without_faults())
            if plan.repeats_links:
                failures = failures_without_events(run, self.facts, self.custom, self.launched)
                found = replace(found, without_events=failures)
            return self._later_stages(found, longer_run)
        except OBSTACLES as error:
            return _obstructed(error)

    def _simulated(self, finished: Simulation | None) -> Continued:
        """Continue the run's own simulation if that gives the same ticks, or else repeat it."""
        longest = self.lasting(self.last_tick)
        # No verdict reads the traffic, and a requirement sees only that of the run itself.
        repeat = cache(lambda: repeat_simulation(longest, self.custom, counts_traffic=False))
        if finished is None or not finished.can_become(longest):
            return repeat().until
        finished.lengthen(longest)
        finished.skip_traffic()

        def until(end: int) -> Trajectory:
            run = finished.until(end)
            # This simulation has had an extra energy check, at the end of the run. That can make
            # its later checks stricter, so only a repeat decides whether the body diverges.
            return repeat().until(end) if finished.plant.body.diverged else run

        return until

    def _without_faults(self) -> Failures:
        return failures_without_faults(
            self.lasting(self.metrics.trajectory.end_tick),
            self.custom,
            is_predicted=self.metrics.has_unprovoked_election_failures,
        )

    def _later_stages(self, found: FollowUp, longer_run: Callable[[int], RunMetrics]) -> FollowUp:
        metrics, run = self.metrics, self.metrics.trajectory
        found, stages = decide_chatter(found, metrics, longer_run, self.plan.ticks, self.ends)
        if not _other_failures(found, metrics).issubset(self.plan.allow):
            return found
        is_slow = bool(self.continued or run.scenario.emulated)
        code = None if self.continued else self.custom
        early = self.plan.may_pass_early
        return extended(
            found, run, longer_run, stages, is_slow=is_slow, may_pass_early=early, custom=code
        )


def _starts_afresh(scenario: Scenario) -> bool:
    """Return whether all custom control laws are C code or JSON programs, which start afresh.

    A class can keep its state in an installed library. After an earlier repeat in the same process,
    it would no longer have the motion of the run.
    """
    laws = CustomCode.of(scenario).laws
    return bool(laws) and all(law.is_program or law.spec for law in laws)


def _isolated(
    work: Callable[[Callable[[Trajectory], None]], FollowUp],
    ticks: int,
    located: Scenario,
    reproduction: Reproduction,
    plan: FollowUpPlan,
) -> FollowUp:
    def checked() -> FollowUp:
        """Simulate and check the follow-up. Only its fork knows which files the code wrote."""
        found = work(reproduction.observe)
        # If this host lacks the code, the protection of the user's files is not the cause.
        if found.obstacle and not has_all_code(located):
            return found
        is_unrepeated = found.obstacle_kind is ObstacleKind.UNREPEATED
        is_other_run = found.differs or is_unrepeated or found.is_own_run
        withdrawn = withdrawn_if_edited(found) if is_other_run else None
        return withdrawn or unless_failed_repeat(found, reproduction, plan.allow)

    def counts(found: FollowUp | None) -> bool:
        """Accept the result of the scratch copy, or not.

        If the code failed only in the copy, a gate tries again in the real folder. A plain run
        must not, so rule 2 of `failed_repeat` decides.
        """
        if found and found.only_in_repeat:
            return plan.needs_copy and stands_in_plain_run(reproduction)
        return reproduction.holds()

    timeout_s = reproduction_timeout_s(reproduction.run, ticks)
    folder = Folder.COPY if plan.needs_copy else Folder.EITHER
    try:
        result, note = call_again(
            checked, located, timeout_s=timeout_s, counts=counts, folder=folder
        )
    except MachineError as error:
        return _obstructed(error)
    result = result or failed_repeat(HUNG)
    return result.noting(note) if note else result


def _other_failures(found: FollowUp, metrics: RunMetrics) -> set[str]:
    """Return the kinds of the failures so far that no further stage can withdraw."""
    kinds = {problem.kind for problem in found.problems} - {WarningKind.GROWING_SWAY}
    if metrics.oscillations.joints and not found.chatter_faded:
        kinds.add(WarningKind.CHATTER)
    return kinds


def _obstructed(error: Exception) -> FollowUp:
    """Turn an error into an obstacle, so that a single run keeps its results.

    `note_error` also passes it to a test or a study, which stops if the machine is to blame.
    """
    note_error(error)
    kind = ObstacleKind.FULL_DISK if isinstance(error, CustomWriteError) else UNSET
    return FollowUp(0.0, obstacle=one_line(str(error)), obstacle_kind=kind)


def _judged(
    metrics: RunMetrics, longer: RunMetrics, plan: FollowUpPlan, custom: CustomParts
) -> FollowUp:
    """Judge the first stage of a follow-up, in which every kind of failure counts."""
    run, scenario = metrics.trajectory, longer.trajectory.scenario
    is_built_in = CustomCode.of(scenario).is_built_in
    is_compared = can_follow(scenario) and not (plan.is_trial or is_built_in)
    differs = bool(is_compared and first_difference(run, longer.trajectory)) or UNSET
    notes = tuple(_trace_notes(run.scenario))
    if is_own_run := not repeats_motion(longer.trajectory, run):
        # Custom code with unseeded noise moves differently each time. If no fault is open, the
        # repeat is as good a sample as the run, so it is judged as a run of its own.
        is_calm = not (plan.has_open_faults and (scenario.events or scenario.link_faults))
        if not (is_compared and is_calm and longer.trajectory.end_tick > run.end_tick):
            kind = ObstacleKind.UNREPEATED
            return FollowUp(0.0, obstacle=UNREPEATED, obstacle_kind=kind, differs=differs)
        notes += (OWN_RUN_NOTE,)
    legs = [each.legs.values() or [each] for each in (metrics, longer)]
    found = FollowUp(
        followed_s(run, longer),
        () if plan.is_trial else _problems(metrics, longer, plan, custom),
        acted_later=() if plan.is_trial else _acted_later(metrics, longer),
        next_leader_ticks=tuple(map(_next_leader_tick, *legs)),
        failover_end_ticks=tuple(map(_failover_end_tick, *legs)),
        election_values=UNSET if plan.is_trial else election_values(metrics, longer) or UNSET,
        limited_values=safety_values(longer),
        ignored_faults=_ignored_later(run, longer.trajectory) or UNSET,
        notes=notes or UNSET,
        differs=differs,
        is_own_run=is_own_run or UNSET,
    )
    return with_final_stretches(found, longer)


def _problems(
    metrics: RunMetrics, longer: RunMetrics, plan: FollowUpPlan, custom: CustomParts
) -> tuple[RunWarning, ...]:
    """Return the failures that only the longer run has. A fatal one hides the others."""
    scenario, problems = longer.trajectory.scenario, beyond(_failures(longer), plan.known)
    if fatal := tuple(each for each in problems if CATEGORIES[each.kind] is Category.FATAL):
        return fatal
    if unexcused_elections(metrics):
        return problems
    parts = custom if can_follow(scenario) else None
    return *problems, *(unrecovered_elections(longer, parts) or hidden_failures(longer, parts))


def _trace_notes(scenario: Scenario) -> Iterator[str]:
    """Name the conditions in which a trace leaves its links. It is not replayed beyond the run."""
    final = {pair: step.changes for step in LinkTraces(scenario).steps for pair in step.pairs}
    by_state: dict[str, list[Pair]] = {}
    for pair, changes in final.items():
        delay_ms = 1e3 * changes.get("delay_ticks", 0.0) * scenario.run.tick_s
        state = f"{delay_ms:g} ms delay and {100 * changes.get('loss', 0.0):.3g} % loss"
        by_state.setdefault(state, []).append(pair)
    if by_state:
        states = (
            f"{state} on {', '.join(link_lanes(pairs, scenario.joints))}"
            for state, pairs in by_state.items()
        )
        kept = "; ".join(states)
        yield f"the follow-up does not replay the trace, which keeps {kept}; other faults continue"


def _next_leader_tick(own: RunMetrics, longer: RunMetrics) -> int | None:
    if (first_tick := open_epoch_tick(own)) is None or longer.epochs is None:
        return None
    decisions = correct_decisions(longer.trajectory, longer.epochs)
    later = decisions[decisions >= first_tick]
    return int(later[0]) if len(later) else None


def _failover_end_tick(own: RunMetrics, longer: RunMetrics) -> int | None:
    if (loss := first_open_loss(own.failovers)) is None:
        return None
    return next((each.leader_tick for each in longer.failovers if each.tick >= loss.tick), None)


def _acted_later(own: RunMetrics, longer: RunMetrics) -> tuple[FaultId, ...]:
    """Return the faults that outlast the run, and act only in the longer one."""
    end_tick, idle = own.trajectory.end_tick, own.fault_log.without_effect
    if not (lasting := [fault.id for fault in idle if fault.requested.end_tick >= end_tick]):
        return ()  # The longer run needs no fault log then.
    acted = {fault.id for fault in longer.fault_log.applied}
    acted -= {fault.id for fault in longer.fault_log.without_effect}
    return tuple(filter(acted.__contains__, lasting))


def _ignored_later(own: Trajectory, longer: Trajectory) -> tuple[IgnoredFault, ...]:
    known = {(fault.sender, fault.receiver) for fault in own.ignored_faults}
    return tuple(
        each for each in longer.ignored_faults if (each.sender, each.receiver) not in known
    )


def _failures(metrics: RunMetrics) -> list[RunWarning]:
    return [
        warning for warning in detected_warnings(metrics) if CATEGORIES[warning.kind] in FAILURES
    ]
