"""The events that a run would have after its end, without simulating it."""

from collections.abc import Iterator
from dataclasses import replace
from heapq import merge
from operator import attrgetter, itemgetter
from typing import Any

from decmesh.recording.continuation import unreached_events
from decmesh.recording.schedule import Timed, start_up_ticks
from decmesh.recording.trajectory import Trajectory
from protocol.robot.events import Admission, Event, Plug, Unplug


def planned_range(run: Trajectory, facts: dict[str, Any], tick: int) -> Trajectory:
    """Return an empty time range at a later tick, with the events that are due before it."""
    queued = (*unreached_events(run, facts).events, *run.scenario.rig.late_plugs)
    due = sorted((each for each in queued if each.tick < tick), key=attrgetter("tick"))
    commands = [(each.tick, each.command) for each in due]
    admissions = sorted(_admissions(run, commands, tick), key=itemgetter(0))
    later = list(merge(commands, admissions, key=itemgetter(0)))
    events = [*run.events, *later] if later else run.events  # One list has one fault history.
    return replace(run.rows(slice(0, 0)), events=events, start_tick=tick)


def _admissions(
    run: Trajectory, commands: list[Timed], end_tick: int
) -> Iterator[tuple[int, Event]]:
    """Yield the end of each boot after the run. An unplug cancels a boot."""
    booting = _booting(run)
    for tick, command in commands:
        if not isinstance(command, Plug | Unplug):
            continue
        board = command.board
        if board in booting and booting[board] < tick:
            yield booting.pop(board), Admission(board, 1)
        if isinstance(command, Unplug):
            booting.pop(board, None)
        else:
            booting.setdefault(board, tick + start_up_ticks(run.scenario, board, tick))
    yield from ((tick, Admission(board, 1)) for board, tick in booting.items() if tick < end_tick)


def _booting(run: Trajectory) -> dict[int, int]:
    """Return the boards that are booting when a run ends, each with the end of its boot."""
    plugged: dict[int, int] = {}
    for tick, event in run.events:
        if isinstance(event, Plug):
            plugged.setdefault(event.board, tick)
        elif isinstance(event, Unplug | Admission):
            plugged.pop(event.board, None)
    ends = {board: at + start_up_ticks(run.scenario, board, at) for board, at in plugged.items()}
    return {board: tick for board, tick in ends.items() if tick >= run.end_tick}
