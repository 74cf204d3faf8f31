"""The events that a run would have after its end, without simulating it."""

from typing import Any

from decmesh.metrics.injected.history import fault_history
from decmesh.metrics.injected.intervals import NEVER
from decmesh.recording.continuation import unreached_events
from decmesh.recording.event_range import EventRange
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.execution_order import execution_order
from plant_server.session.command_queue import CommandQueue
from protocol.robot.events import Admission, Event, Plug, Ready


def planned_range(run: Trajectory, facts: dict[str, Any], tick: int) -> EventRange:
    """Return the run's events together with those that it would execute up to a later tick.

    The result is an empty time range at that tick. It has no samples, but the functions on faults
    accept it, and so show when each open fault will end.
    """
    queued = (*unreached_events(run, facts).events, *run.scenario.rig.late_plugs)
    plugs = [  # The boots that outlast the run are repeated, so that the queue gets their ends.
        (boots[-1].first_tick, Plug(board))
        for board, boots in enumerate(fault_history(run).starting)
        if boots and boots[-1].end_tick == NEVER and board not in run.scenario.sockets
    ]
    due = CommandQueue([*plugs, *((each.tick, each.command) for each in queued)])
    later: list[tuple[int, Event]] = []
    for each in execution_order(due, run.scenario, present=()):
        if run.end_tick <= each.tick < tick:
            later += [] if isinstance(each.command, Ready) else [(each.tick, each.command)]
            later += [] if each.admitted is None else [(each.tick, Admission(each.admitted, 1))]
    events = [*run.events, *later] if later else run.events  # One list has one fault history.
    return EventRange(scenario=run.scenario, events=events, ending=run.ending, start_tick=tick)
