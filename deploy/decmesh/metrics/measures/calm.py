"""`calm_s`: the time that the body takes to return to its posture after the last disturbance.

With elections, the sway can pause for seconds and come back, so the end of a run shows little. The
run is therefore repeated until `HORIZON_S` after its last event, or to its own end if that is
later. A short run thus has the value of a long one.

- The time starts at the last change of the inputs (`steady_stretches`), even a harmless one, or
  else at the release of the body. It includes the rest of the rise from the start pose.
- Events that are due after the end of the run count too, as far as a follow-up would await them.
- The time is infinite after a fall, and unless the repeat ends with `CONFIRMATION_S` of calm.
"""

from math import degrees, inf, radians
from typing import Any
from weakref import WeakKeyDictionary

from decmesh.metrics.judging.custom_repeat import (
    HUNG,
    call_again,
    reproduction_timeout_s,
    with_note_printed,
)
from decmesh.metrics.judging.durations import permanent_from
from decmesh.metrics.judging.follow_up import UNREPEATED, can_follow
from decmesh.metrics.judging.planned_events import planned_range
from decmesh.metrics.judging.repeatability import Reproduction, repeats_motion
from decmesh.metrics.measures.record import Outcome, Undefined
from decmesh.metrics.measures.step_indices import DIVERGENCE
from decmesh.metrics.posture.indices import SAMPLES_PER_S
from decmesh.metrics.posture.steady_stretches import change_times_s, disturbance_times_s
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.continuation import continuation
from decmesh.recording.repeats import repeat_simulation
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.user_code.inventory import CustomCode
from plant_server.session.record import DIVERGED
from protocol.robot.scenario import ConflictError, ScenarioError

CALM_RAD = radians(2.0)
HORIZON_S, CONFIRMATION_S = 40.0, 10.0
"""Sway has been seen to pause for 3 s, so a calm of several times that length counts as final."""
NEVER_CALM = f"the body fell or did not stay within {degrees(CALM_RAD):g}° of its references"
_OUTCOMES: WeakKeyDictionary[RunMetrics, Outcome] = WeakKeyDictionary()
"""A run is repeated once, however many requirements and columns read the time."""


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
    if run not in _OUTCOMES:
        _OUTCOMES[run] = _from_repeat(own, run.recording.facts if run.recording else {})
    return _OUTCOMES[run]


def _from_repeat(own: Trajectory, facts: dict[str, Any]) -> Outcome:
    def repeat(ticks: int) -> Trajectory:
        return repeat_simulation(continuation(own, facts, ticks), counts_traffic=False).finish()

    def measured() -> Outcome:
        try:
            longer = repeat(end_tick)
        except (ConflictError, ScenarioError) as error:
            return Undefined(f"the run cannot be repeated: {error}")
        reproduction.observe(longer)
        return _time_in(longer) if repeats_motion(longer, own) else Undefined(UNREPEATED)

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


def _time_in(longer: Trajectory) -> Outcome:
    repeat = RunMetrics(longer)
    if repeat.fell:
        return inf
    if longer.ending == DIVERGED:
        return Undefined("the repeat of the run diverged")
    if longer.lost.faults:  # A crash would restart the time, and so shorten it.
        return Undefined("a board's code failed in the repeat")
    *_, from_s, end_s = disturbance_times_s(longer)
    calm_from_s = from_s
    for board in range(len(longer.joints)):
        for part in repeat.sampled_joints.blocks(board):
            next_samples_s = part.times_s[part.error_rad > CALM_RAD] + 1.0 / SAMPLES_PER_S
            calm_from_s = float(next_samples_s.max(initial=calm_from_s))
    return inf if calm_from_s > end_s - CONFIRMATION_S else round(calm_from_s - from_s, 6)
