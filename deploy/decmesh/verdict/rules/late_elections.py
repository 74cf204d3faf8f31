"""The values of a follow-up that the requirements on elections must meet too.

A requirement is normally decided by the run's own ticks. These are the exceptions:

1. A limit on `overlap_ms` or `leaderless_ms` holds for every tick. Under `overlap_ms <= 10`, two
   leaders for 50 ms in the follow-up violate it.
2. With a custom election, `several_enabled == 0` covers the follow-up too. A protocol that
   keeps state can react to a fault many elections later.
3. All requirements on elections cover the follow-up if a fault begins after the start of the run's
   last election, because the run's own values then show nothing about that fault. In a run of 10 s
   that elects every 0.1 s, this applies to a cut at 9.95 s, but not to one at 9.85 s.
4. A limit on `leader_max_ms` covers any wait for a leader that reaches `LEADERLESS_S`. Under
   `leader_max_ms <= 500`, a wait of 6 s in the follow-up violates it by this rule, but one of 2 s
   does not. As in the measure, only a correct election ends the wait, even if a single board is
   enabled meanwhile. If a stage of the follow-up ends in a `leaderless` stretch, its values of
   `overlap_ms` and `leaderless_ms` count too.
5. If the last stage ends within an overlap or a gap, its length is unknown. It can therefore
   confirm no upper limit (`open_stretches`).

Rules 1 to 3 concern only the first stage of the follow-up, and not its extension. Every follow-up
stores the values of rules 1, 2 and 4 even without such a requirement, because `Result.require` and
a resumed study can add one after the run.
"""

from msgspec import UNSET, structs

from decmesh.metrics.measures.names import measure_names, measure_of, with_side
from decmesh.metrics.measures.record import Kind
from decmesh.metrics.measures.values import LONGEST_GAP, LONGEST_OVERLAP, measure
from decmesh.metrics.network import leaderless
from decmesh.metrics.posture.indices import split_side
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.epochs import epoch_numbers
from decmesh.scenario.requirements import parse_requirement
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.rules.open_stretches import final_measures
from protocol.robot.scenario import Scenario

SEVERAL, LONGEST_WAIT = "several_enabled", "leader_max_ms"


def safety_values(longer: RunMetrics) -> dict[str, float | None]:
    """Return the values for rules 1 and 2."""
    scenario = longer.trajectory.scenario
    names = (name for name in measure_names(scenario) if _is_safety(name, scenario))
    return {name: measure(longer, name) for name in names}


def election_values(own: RunMetrics, longer: RunMetrics) -> dict[str, float | None]:
    """Return the values for rule 3."""
    required = map(parse_requirement, own.trajectory.scenario.requirements)
    rated = [each.measure for each in required if measure_of(each.measure).rates_elections]
    if not (rated and _has_late_fault(own)):
        return {}
    # A time to leader counts only up to the end, because loss can fail the last election.
    return {name: measure(longer, name) for name in rated}


def with_final_stretches(found: FollowUp, longer: RunMetrics) -> FollowUp:
    """Apply rules 4 and 5 to the latest stage.

    The value of an earlier stage stays, so that a longer follow-up cannot undo a violation.
    """
    values = dict(found.limited_values or {})
    for side in (None, *longer.legs):
        part, later = longer.legs[side] if side else longer, {}
        if (wait_ms := _longest_wait_ms(part)) >= 1e3 * leaderless.LEADERLESS_S:
            later[with_side(side, LONGEST_WAIT)] = wait_ms
        if part.leaderless:
            for name in (LONGEST_OVERLAP, LONGEST_GAP):
                later[with_side(side, name)] = measure(part, name) or 0.0
        values |= {name: max(values.get(name) or 0.0, value) for name, value in later.items()}
    return structs.replace(
        found,
        limited_values=values,
        leaderless=longer.leaderless or UNSET,
        open_measures=tuple(final_measures(longer)) or UNSET,
    )


def _longest_wait_ms(run: RunMetrics) -> float:
    """Return the longest time to leader, counted up to the end; 0 if it cannot be judged."""
    if run.legs:
        return max(map(_longest_wait_ms, run.legs.values()))
    if (times := run.time_to_leader) is None or run.time_loss is not None:
        return 0.0
    return float(times.time_ms.max(initial=0.0))


def _is_safety(name: str, scenario: Scenario) -> bool:
    if split_side(name)[1] == SEVERAL:
        return scenario.has_custom_election
    return measure_of(name).kind is Kind.LEADER_COUNT


def _has_late_fault(own: RunMetrics) -> bool:
    run = own.trajectory
    last_start_tick = (epoch_numbers(run).stop - 1) * run.scenario.election.period_ticks
    if run.scenario.election.has_own_timers and own.epochs is not None:
        last_start_tick = int(own.epochs.first_tick.max(initial=-1))
    return any(fault.requested.first_tick > last_start_tick for fault in own.fault_log.faults)
