"""The verdict on a custom election, including the failures with which a run ends.

A *series* is a sequence of failed elections, and an election is *untouched* if no injected fault
acted on it. `network/election_recovery` finds the failures that no later election can excuse. A
series that is still *open* at the end of the run may yet recover, so these rules decide it:

1. The run fails if the untouched elections of the series cover `TAIL_S`, less two periods, unless a
   follow-up shows that a leader follows. With a shorter series and no follow-up, it is undecided.
2. The same length fails a series that is open at the end of the follow-up's first stage. Under
   the faults of rule 3, a series that has lasted less than `FOLLOW_UP_S` is left to that rule.
3. Continuing loss or delay, or a cut that a spare link bridges, can touch every election. It would
   so excuse a protocol that is broken for good. If most elections in the last `TAIL_S` of that
   stage fail under such a fault, a repeat heals the links there, and the protocol must recover.
4. A lasting fault can also hide failures that it did not cause. If any election of a scenario's
   follow-up fails, the protocol must therefore pass a repeat without faults. A trial needs none,
   because its search has that run already. Nor does a robot in which a cut or an outage lasts from
   the first election to the end, because it never runs as a whole.
5. A permanent cut or outage does not excuse a `lost_leader`. If loss or delay acts too, the leader
   must also be lost in a repeat in which these end, while the cuts and outages remain.

`recovery_repeat` applies rules 2 to 5 to the follow-up, and simulates their repeats.

Example: with an election every 0.1 s, rule 1 needs 3.8 s. A run of 10 s has a cut from 2 s to 3 s,
after which no election has a winner. These cover about 7 s, so the run fails unless its follow-up
finds a leader. After a cut from 7 s to 8 s, they cover about 2 s, and only a follow-up can decide.

A built-in protocol has one failure without an excuse too: free timers that are too far apart.
"""

from collections.abc import Iterator

from decmesh.metrics.injected.faults import FaultKind
from decmesh.metrics.network.election_recovery import OpenSeries, Problem
from decmesh.metrics.network.timer_offsets import drift_text
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.scenario.messages.clock_notes import free_timer_remedy
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import Category, RunWarning, WarningKind
from decmesh.verdict.rules.durations import timed_end
from decmesh.verdict.rules.lost_leader import lost_leader

KIND = WarningKind.FAILED_ELECTIONS.value
NO_SUCCESSOR = f"if the leader has no successor on purpose, allow {KIND}"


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
    stands = any(has_had_its_time(leg, series) for series in open_series(leg))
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
    """Return the failure that drifting timers must cause some day, perhaps after any follow-up.

    Return None if the timers cause none, or if the run's elections have failed already.
    """
    has_failed = any(is_faulty(leg, follow_up) for _, leg in named_legs(metrics))
    if has_failed or (text := drift_text(metrics.trajectory.scenario)) is None:
        return None
    return Reason(
        Category.FAULTY_ELECTIONS, text, KIND, advice=free_timer_remedy(metrics.trajectory.scenario)
    )


def unexcused_elections(metrics: RunMetrics) -> list[RunWarning]:
    """Return the warning about custom elections that fail a run, however it would go on."""
    return [
        election_warning(name, leg.election_failures.problem)
        for name, leg in named_legs(metrics)
        if leg.election_failures and leg.election_failures.problem
    ][:1]


def election_warning(prefix: str, problem: Problem) -> RunWarning:
    """Return a problem as a warning. The `prefix` names its leg."""
    return RunWarning(KIND, prefix + problem.finding, advice=problem.advice)


def is_never_whole(metrics: RunMetrics) -> bool:
    """Return whether a cut or an outage lasts from the first election to the end."""
    run = metrics.trajectory
    return any(
        fault.kind in (FaultKind.CUT, FaultKind.OUTAGE)
        and fault.first_tick < run.scenario.election.period_ticks
        and fault.end_tick >= run.end_tick
        for fault in metrics.fault_log.intervals
    )


def has_had_its_time(leg: RunMetrics, series: OpenSeries) -> bool:
    """Return whether the untouched elections of an open series last long enough to fail it.

    The limit is two periods below `TAIL_S`, because a fault also touches an epoch at each end.
    """
    scenario = leg.trajectory.scenario
    needed_ticks = timed_end(scenario, 0) - 2 * scenario.election.period_ticks
    return series.untouched_ticks >= max(needed_ticks, 1)


def named_legs(metrics: RunMetrics) -> list[tuple[str, RunMetrics]]:
    """Return the parts that elect, each with the prefix of its messages."""
    return [(f"{side} leg: ", leg) for side, leg in metrics.legs.items()] or [("", metrics)]
