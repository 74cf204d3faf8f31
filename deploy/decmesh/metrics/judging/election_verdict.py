"""The verdict on a custom election, including the failures with which a run ends.

`network/election_recovery` finds the failures that no later election can excuse. A series that is
still open needs the time after the run:

1. In the run itself, it fails once its untouched elections cover `TAIL_S`, unless a follow-up shows
   its end. A shorter one leaves a run without a follow-up undecided.
2. At the end of a follow-up's first stage, it fails on the same condition.
3. Continuing loss or delay, or a cut that a spare link bridges, can touch every election, and would
   so excuse a protocol that is broken for good. If most elections of the last `TAIL_S` fail under
   these, a repeat heals the links at that point, and the protocol must recover in it.
4. A lasting fault can also hide failures that it did not cause. If any election of a scenario's
   follow-up fails, the protocol must pass a repeat without faults. A trial needs none, because its
   search has that run already. Nor does a robot that is never whole, because a cut or an outage
   lasts from its first election to its end.
5. A permanent cut or outage does not excuse a `lost_leader`. Beside loss or delay, that must also
   occur in a repeat in which these end, and the cuts and outages remain.

Free timers that are too far apart are unexcused under a built-in protocol too.
"""

from collections.abc import Iterator

from msgspec.structs import replace

from decmesh.metrics.injected.fault_free import without_faults
from decmesh.metrics.injected.faults import FaultKind
from decmesh.metrics.judging.durations import lasting_end, timed_end
from decmesh.metrics.judging.follow_up import FollowUp
from decmesh.metrics.judging.judgement import Reason
from decmesh.metrics.judging.kinds import Category, RunVerdict, VerdictKind
from decmesh.metrics.judging.lost_leader import lost_leader
from decmesh.metrics.network.election_recovery import OpenSeries, Problem
from decmesh.metrics.network.election_suspects import DELAYS, LOSSES
from decmesh.metrics.network.timer_offsets import drift_text
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.continuation import continuation
from decmesh.recording.repeats import simulated_again
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.lengthening import can_last
from decmesh.scenario.messages.clock_notes import free_timer_remedy
from decmesh.tabular.columns import Flags
from module_agent.assembly import CustomParts
from plant_server.session.record import COMPLETE
from protocol.robot.events import PERFECT, LinkChange, LinkCommand, LinkRepair
from protocol.robot.scenario import Scenario, ScenarioEvent

KIND = VerdictKind.FAILED_ELECTIONS.value
NO_SUCCESSOR = f"if the leader has no successor on purpose, allow {KIND}"
UNIMPAIRED = LinkChange((), {name: getattr(PERFECT, name) for name in (*LOSSES, *DELAYS)})
"""The command that ends loss and delay on all links, and heals no cut."""


def open_series(metrics: RunMetrics) -> Iterator[OpenSeries]:
    """Yield the failed custom elections with which a run ends, for each leg that has some."""
    for _, leg in named_legs(metrics):
        if leg.election_failures and leg.election_failures.open_series:
            yield leg.election_failures.open_series


def is_faulty(leg: RunMetrics, follow_up: FollowUp | None) -> bool:
    """Return whether the elections of a leg or a planar robot fail its run (rule 1)."""
    if links_fail_most(leg):
        return True
    if leg.has_unprovoked_election_failures:
        is_refuted = follow_up is not None and follow_up.without_faults == ()
        return not is_refuted
    stands = any(_stands(leg, series) for series in open_series(leg))
    has_recovered = follow_up is not None and follow_up.next_leader_tick(leg.leg_index) is not None
    return (stands or certain_loss(leg) is not None) and not has_recovered


def links_fail_most(leg: RunMetrics) -> bool:
    """Return whether the run's own elections show `poor_links`."""
    return bool(leg.election_failures and leg.election_failures.links_fail_most)


def certain_loss(leg: RunMetrics) -> Problem | None:
    """Return a lost leader that needs no repeat (rule 5)."""
    lost = lost_leader(leg)
    return Problem(lost.finding, NO_SUCCESSOR) if lost and not lost.is_impaired else None


def drift_reason(metrics: RunMetrics, follow_up: FollowUp | None) -> Reason | None:
    """Return the certain failure of drifting timers, which can lie beyond any follow-up."""
    has_failed = any(is_faulty(leg, follow_up) for _, leg in named_legs(metrics))
    if has_failed or (text := drift_text(metrics.trajectory.scenario)) is None:
        return None
    return Reason(
        Category.FAULTY_ELECTIONS, text, KIND, advice=free_timer_remedy(metrics.trajectory.scenario)
    )


def unexcused_elections(metrics: RunMetrics) -> list[RunVerdict]:
    """Return the warning about custom elections that fail a run, however it would go on."""
    return [
        _warning(name, leg.election_failures.problem)
        for name, leg in named_legs(metrics)
        if leg.election_failures and leg.election_failures.problem
    ][:1]


def unrecovered_elections(longer: RunMetrics, custom: CustomParts | None) -> list[RunVerdict]:
    """Return the warning about the custom elections of a first stage (rules 2, 3 and 5).

    `custom` builds the code of the repeat; None if the run cannot be repeated.
    """
    if found := unexcused_elections(longer):
        return found
    run = longer.trajectory
    ticks = lasting_end(run.scenario, run.end_tick)
    can_repeat = custom is not None and run.ending == COMPLETE and can_last(run.scenario, ticks)
    needs_repeat = has_lost_leader = False
    for name, leg in named_legs(longer):
        failures = leg.election_failures
        may_repeat = can_repeat and failures is not None and failures.is_impaired
        for series in open_series(leg):
            is_whole_stage = lasting_end(run.scenario, series.first_tick) <= run.end_tick
            if series.problem and _stands(leg, series) and (is_whole_stage or not may_repeat):
                return [_warning(name, series.problem)]
        if problem := certain_loss(leg):
            return [_warning(name, problem)]
        has_lost_leader |= can_repeat and lost_leader(leg) is not None
        needs_repeat |= may_repeat and _mostly_fail(leg)
    if custom is None:
        return []
    when = f"at {run.end_tick * run.tick_s:g} s"
    if has_lost_leader:
        repeat = _with_last_link_command(run, UNIMPAIRED, ticks)
        found = _failures_of_repeat(repeat, custom, f"whose loss and delay end {when}")
    if needs_repeat and not found:
        repeat = _with_last_link_command(run, LinkRepair(()), ticks)
        found = _failures_of_repeat(repeat, custom, f"whose links are healed {when}")
    return found


def _warning(prefix: str, problem: Problem) -> RunVerdict:
    return RunVerdict(KIND, prefix + problem.finding, advice=problem.advice)


def hidden_failures(longer: RunMetrics, custom: CustomParts | None) -> list[RunVerdict]:
    """Return the warning about custom elections that fail without the faults too (rule 4)."""
    scenario = longer.trajectory.scenario
    if custom is None or not scenario.has_custom_election or is_never_whole(longer):
        return []
    fault_free, ticks = without_faults(scenario), lasting_end(scenario, 0)
    if fault_free.digest == scenario.digest or not any(
        leg.election_failures and _last_failures(leg, ticks).any() for _, leg in named_legs(longer)
    ):
        return []
    return _failures_of_repeat(fault_free, custom, "without faults")


def is_never_whole(metrics: RunMetrics) -> bool:
    """Return whether a cut or an outage lasts from the first election to the end."""
    run = metrics.trajectory
    return any(
        fault.kind in (FaultKind.CUT, FaultKind.OUTAGE)
        and fault.first_tick < run.scenario.election.period_ticks
        and fault.end_tick >= run.end_tick
        for fault in metrics.fault_log.intervals
    )


def _failures_of_repeat(scenario: Scenario, custom: CustomParts, method: str) -> list[RunVerdict]:
    return [
        each._replace(finding=f"{each.finding}, in a repeat {method}")
        for each in unrecovered_elections(RunMetrics(simulated_again(scenario, custom)), None)
    ]


def _stands(leg: RunMetrics, series: OpenSeries) -> bool:
    """Return whether a series has had its time. A fault also touches an epoch at each end of it."""
    scenario = leg.trajectory.scenario
    needed_ticks = timed_end(scenario, 0) - 2 * scenario.election.period_ticks
    return series.untouched_ticks >= max(needed_ticks, 1)


def _mostly_fail(leg: RunMetrics) -> bool:
    """Return whether most of the last elections failed."""
    failed = _last_failures(leg, timed_end(leg.trajectory.scenario, 0))
    return 2 * int(failed.sum()) > len(failed)


def _last_failures(leg: RunMetrics, ticks: int) -> Flags:
    """Return whether each election of the last `ticks` failed."""
    assert leg.epochs is not None
    election = leg.trajectory.scenario.election
    rows = slice(-max(ticks // election.period_ticks, 1), None)
    return leg.epochs.failed_outright(election, rows)


def _with_last_link_command(run: Trajectory, command: LinkCommand, ticks: int) -> Scenario:
    scenario = continuation(run, {}, ticks)
    before = (event for event in scenario.events if event.tick < run.end_tick)
    after = (
        event
        for event in scenario.events
        if event.tick >= run.end_tick and not isinstance(event.command, LinkCommand)
    )
    return replace(scenario, events=(*before, ScenarioEvent(run.end_tick, command), *after))


def named_legs(metrics: RunMetrics) -> list[tuple[str, RunMetrics]]:
    """Return the parts that elect, each with the prefix of its messages."""
    return [(f"{side} leg: ", leg) for side, leg in metrics.legs.items()] or [("", metrics)]
