"""The longer repeat from which `measures.calm` computes `calm_s`."""

from math import inf
from typing import Any

from decmesh.metrics.measures.calm import HORIZON_S, calm_time_s
from decmesh.metrics.measures.record import Outcome, Undefined
from decmesh.metrics.measures.step_indices import DIVERGENCE
from decmesh.metrics.posture.steady_stretches import change_times_s
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.continuation import continuation
from decmesh.recording.repeats import repeat_simulation
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.records.follow_up import UNREPEATED
from decmesh.verdict.records.follow_up_policy import can_follow
from decmesh.verdict.repeats.custom_repeat import (
    HUNG,
    call_again,
    reproduction_timeout_s,
    with_note_printed,
)
from decmesh.verdict.repeats.repeatability import Reproduction, repeats_motion
from decmesh.verdict.rules.durations import permanent_from
from decmesh.verdict.rules.planned_events import planned_range
from plant_server.session.record import DIVERGED
from protocol.robot.scenario import ConflictError, ScenarioError


def calm_s(run: RunMetrics) -> Outcome:
    """Return the time until every controlled variable stays near its reference."""
    own = run.trajectory
    if run.fell:
        return inf
    if own.ending == DIVERGED:
        return DIVERGENCE
    if own.is_excerpt:
        return Undefined("the time range omits a part of the run")
    if not can_follow(own.scenario):
        return Undefined("realtime runs and external programs cannot be repeated in-process")
    if run.recording is not None and CustomCode.of(own.scenario).runs_in_process:
        return Undefined("the analysis of a recording executes no custom code; use decmesh study")
    return _from_repeat(own, run.recording.facts if run.recording else {})


def _from_repeat(own: Trajectory, facts: dict[str, Any]) -> Outcome:
    def repeat(ticks: int) -> Trajectory:
        return repeat_simulation(continuation(own, facts, ticks), counts_traffic=False).finish()

    def measured() -> Outcome:
        try:
            longer = repeat(end_tick)
        except (ConflictError, ScenarioError) as error:
            return Undefined(f"the run cannot be repeated: {error}")
        reproduction.observe(longer)
        return calm_time_s(longer) if repeats_motion(longer, own) else Undefined(UNREPEATED)

    end_tick, reproduction = _end_tick(own, facts), Reproduction(own, lambda: repeat(own.end_tick))
    if not CustomCode.of(own.scenario).runs_in_process:
        return measured()
    timeout_s = reproduction_timeout_s(own, end_tick)
    found = with_note_printed(
        *call_again(measured, own.scenario, timeout_s=timeout_s, counts=reproduction.holds)
    )
    return Undefined(f"{HUNG} in the repeat") if found is None else found


def _end_tick(own: Trajectory, facts: dict[str, Any]) -> int:
    """Return the duration of the repeat."""
    limit_tick = permanent_from(own.scenario, own.end_tick)
    times_s = change_times_s(planned_range(own, facts, limit_tick))
    # An event on the leader is not planned, because it has no board before it acts.
    ticks = [0, *(round(time_s / own.tick_s) for time_s in times_s), *own.scenario.event_ticks]
    last_tick = max(tick for tick in ticks if tick < limit_tick)
    return max(own.end_tick, last_tick + round(HORIZON_S / own.tick_s))
