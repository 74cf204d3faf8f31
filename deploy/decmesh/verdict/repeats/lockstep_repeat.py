"""The repeat of a realtime run in lockstep, which shows whether the host is to blame for a failure.

Suppose that a realtime run misses deadlines and falls at 3 s. Its repeat of 5 s misses none. If
that falls too, the robot fails. If it stands, `rules.host_limit` makes the run inconclusive.

It runs in-process, with the commands that the run received. As with a follow-up, `FollowUpPolicy`
decides whether custom code may run again, and the recording stores the result.
"""

from collections.abc import Iterator
from dataclasses import replace as replace_fields
from typing import Any

from msgspec.structs import replace

from decmesh.isolation.machine_errors import MachineError, note_error
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.continuation import continuation
from decmesh.recording.repeats import simulated_again
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.records.follow_up import LockstepRepeat
from decmesh.verdict.records.gates import FAILURES
from decmesh.verdict.records.kinds import Category
from decmesh.verdict.repeats.custom_repeat import (
    HUNG,
    call_again,
    repeat_timeout_s,
    with_note_printed,
)
from decmesh.verdict.rules.detection import detected_warnings
from decmesh.verdict.rules.reasons import run_reasons
from module_agent.assembly import CustomParts
from protocol.process.streams import one_line
from protocol.robot.events import Admission, Departure, Event
from protocol.robot.host_paths import with_code_paths
from protocol.robot.scenario import ConflictError, Scenario, ScenarioError

MARGIN_S = 2.0
"""The repeat outlasts the run by this time, because the same fall comes later with less delay."""


def repeat_in_lockstep(
    metrics: RunMetrics, facts: dict[str, Any], custom: CustomParts, launched: Scenario | None
) -> LockstepRepeat:
    """Simulate the repeat. `launched` has the paths of the custom code, which a recording lacks."""
    run = metrics.trajectory
    ticks = run.end_tick + round(MARGIN_S / run.tick_s)

    def failures() -> LockstepRepeat:
        try:
            commanded = replace_fields(run, events=[*_without_stalls(metrics)])
            scenario = in_lockstep(continuation(commanded, facts, ticks))
            repeat = RunMetrics(
                simulated_again(with_code_paths(scenario, launched or scenario), custom)
            )
        except (ConflictError, ScenarioError, OSError) as error:
            return _obstructed(error)
        kinds = (
            reason.kind
            for reason in run_reasons(repeat, detected_warnings(repeat), (), (), None)
            if reason.category in FAILURES or reason.category is Category.FAULTY_ELECTIONS
        )
        return LockstepRepeat(tuple(dict.fromkeys(filter(None, kinds))))

    if CustomCode.of(run.scenario).is_built_in:
        return failures()
    try:
        located, timeout_s = launched or run.scenario, repeat_timeout_s(run, ticks)
        repeat = with_note_printed(*call_again(failures, located, timeout_s=timeout_s))
        return repeat or LockstepRepeat(obstacle=HUNG)
    except MachineError as error:
        return _obstructed(error)


def _obstructed(error: Exception) -> LockstepRepeat:
    note_error(error)
    return LockstepRepeat(obstacle=one_line(str(error)))


def _without_stalls(metrics: RunMetrics) -> Iterator[tuple[int, Event]]:
    """Yield the recorded events, except for the outages that the host caused."""
    losses, absent = {(loss.board, loss.tick) for loss in metrics.stall_losses}, set[int]()
    for tick, event in metrics.trajectory.events:
        if isinstance(event, Departure) and (event.board, tick) in losses:
            absent.add(event.board)
        elif isinstance(event, Admission) and event.board in absent:
            absent.remove(event.board)
        else:
            yield tick, event


def in_lockstep(scenario: Scenario) -> Scenario:
    """Return the lockstep counterpart of a realtime scenario."""
    boards = tuple(replace(board, ticks_per_period=None) for board in scenario.boards)
    rig = replace(scenario.rig, transport="stream")
    return replace(scenario, realtime=None, boards=boards, rig=rig)
