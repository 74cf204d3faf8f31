"""The faults and elections whose outcome a run does not show, so that a follow-up must decide.

`durations` has the time for which each is followed. A cut that heals at 9 s of a run of 10 s, for
example, is open until 13 s. One that heals at 5 s is decided within the run.
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any, NamedTuple

from decmesh.metrics.injected.fault_log import fault_intervals
from decmesh.metrics.injected.faults import Fault, FaultKind
from decmesh.metrics.network.failover import first_open_loss
from decmesh.metrics.posture.loose_joints import joints_at_limit
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.event_range import EventRange
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.lengthening import can_last
from decmesh.verdict.records.follow_up_policy import can_continue
from decmesh.verdict.rules.bad_stretches import bad_stretches
from decmesh.verdict.rules.durations import lasting_end, loss_end, permanent_from, timed_end
from decmesh.verdict.rules.election_verdict import open_series
from decmesh.verdict.rules.long_outages import long_outages
from decmesh.verdict.rules.planned_events import planned_range

_NEVER_TICK = 2**53
_AWAITED = FaultKind.CUT, FaultKind.LINK, FaultKind.SENSOR, FaultKind.MOTOR, FaultKind.OUTAGE


class OpenFault(NamedTuple):
    """A fault or disturbance whose outcome a run does not show."""

    fault: Fault
    decided_tick: int
    """The tick up to which a run must go on to show the outcome."""
    is_lasting: bool = False
    """Whether it counts as permanent."""


def followed_s(run: Trajectory, longer: RunMetrics) -> float:
    """Return the time from the end of a run to the end or the collapse of its longer repeat."""
    end_tick = longer.collapse.tick if longer.collapse else longer.trajectory.end_tick
    return round(max(end_tick - run.end_tick, 0) * run.tick_s, 9)


def open_faults(
    metrics: RunMetrics, facts: dict[str, Any], *, is_followed: bool
) -> list[OpenFault]:
    """Return the faults whose outcome a run does not show; none after a stop, a fall or a crash.

    If the run `is_followed`, these are the faults that its follow-up must decide.
    """
    run, scenario = metrics.trajectory, metrics.trajectory.scenario
    if not can_continue(metrics):
        return []
    horizon_tick = lasting_end(scenario, run.end_tick)
    planned = planned_range(run, facts, horizon_tick)
    # Without a follow-up, constant link conditions are a property of the robot.
    initial = set() if is_followed else set(_faults(replace(planned, events=[]), run.end_tick))
    faults = _faults(planned, run.end_tick)
    later = _ending_later(run, facts, faults, horizon_tick) if is_followed else {}
    found = []
    for fault in faults:
        if is_followed and fault.is_lasting_change:
            held = fault._replace(end_tick=horizon_tick)
            found.append(OpenFault(held, horizon_tick, is_lasting=True))
        elif fault in initial or (fault.is_trace and not is_followed):
            continue
        elif fault.end_tick < horizon_tick or fault in later:
            timed = later.get(fault, fault)
            found.append(OpenFault(timed, timed_end(scenario, timed.end_tick)))
        else:
            slow_tick = loss_end(scenario, fault.first_tick) if fault.kind.removes_drive else 0
            # Without a follow-up, only a run that is long enough itself can decide.
            own_tick = horizon_tick if is_followed else lasting_end(scenario, fault.first_tick)
            found.append(OpenFault(fault, max(own_tick, slow_tick), is_lasting=True))
    for joint, tick in joints_at_limit(run):
        fault = Fault(tick, run.end_tick, f"{joint} at its torque limit")
        found.append(OpenFault(fault, timed_end(scenario, run.end_tick)))
    for series in open_series(metrics):
        fault = Fault(series.first_tick, run.end_tick, "the failed elections")
        if is_followed:
            found.append(OpenFault(fault, horizon_tick))
        elif series.untouched_ticks:
            found.append(OpenFault(fault, timed_end(scenario, run.end_tick)))
    return [each for each in found if each.decided_tick > run.end_tick]


def _faults(planned: EventRange, end_tick: int) -> list[Fault]:
    """Return the injected faults, and the parts of link traces that count as faults.

    A bad stretch that lies within a long outage is left out, because it is the same fault.
    """
    outages = long_outages(planned, end_tick)
    stretches = (
        each
        for each in bad_stretches(planned, end_tick)
        if not any(o.first_tick <= each.first_tick and each.end_tick <= o.end_tick for o in outages)
    )
    return [*fault_intervals(planned), *outages, *stretches]


def _ending_later(
    run: Trajectory, facts: dict[str, Any], faults: Iterable[Fault], horizon_tick: int
) -> dict[Fault, Fault]:
    """Find the real ends of the timed faults that are still active at the horizon.

    `faults` are cut off at the horizon, so they look permanent. Each one that does end is mapped to
    itself with that end, or with the latest end that a follow-up awaits. After a run of 10 s, the
    horizon is at 30 s. A cut until 40 s then gets that end, and a cut until 1,000 s gets 310 s.
    """
    reaching = {
        each
        for each in faults
        if each.end_tick >= horizon_tick and each.kind in _AWAITED and not each.is_trace
    }
    if not reaching:
        return {}
    last_tick = permanent_from(run.scenario, run.end_tick)
    return {
        cut_off: each.until(end_tick)
        for each in fault_intervals(planned_range(run, facts, _NEVER_TICK))
        if horizon_tick <= each.end_tick < _NEVER_TICK
        and (cut_off := each.until(horizon_tick)) in reaching
        and (end_tick := min(each.end_tick, last_tick))
        and can_last(run.scenario, timed_end(run.scenario, end_tick))
    }


def open_epoch_tick(leg: RunMetrics) -> int | None:
    """Return the first tick of a robot's or leg's last epoch, if no correct decision followed."""
    times = leg.time_to_leader
    return int(times.first_tick[-1]) if times is not None and times.lower_bound.any() else None


def awaits_leader(metrics: RunMetrics) -> bool:
    """Return whether only a follow-up can show the last time to leader or fail-over."""
    legs = metrics.legs.values() or [metrics]
    return can_continue(metrics) and any(
        open_epoch_tick(leg) is not None or first_open_loss(leg.failovers) for leg in legs
    )
