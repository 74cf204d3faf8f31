"""The joints that a scenario's events for the leader have addressed in a run.

The plant records plain commands. It executes one in each tick while any is due, so the command of
an event lies in the unbroken series of commands that begins in the event's tick. An event without
one found no leader.
"""

from collections.abc import Sequence
from itertools import count, takewhile
from operator import attrgetter
from typing import NamedTuple

from msgspec.structs import replace

from decmesh.recording.leader_cables import with_named_cables
from decmesh.scenario.inverse_events import normalised
from protocol.robot.events import Command, Event, Plug, Scheduled
from protocol.robot.leader_events import LeaderCommand, LeaderEvent, in_order
from protocol.robot.scenario import Scenario, ScenarioEvent


class NamedEvents(NamedTuple):
    """The outcome of a scenario's events for the leader."""

    scenario: Scenario
    """The same scenario with the joints in place of the roles, and without the `unmatched`."""
    unmatched: list[LeaderEvent]
    """The events that found no leader or that the run did not reach, except the ends of faults."""


def named_events(scenario: Scenario, timeline: Sequence[tuple[int, Event]]) -> NamedEvents:
    """Match the events for the leader with the recorded commands."""
    if not scenario.leader_events:
        return NamedEvents(scenario, [])
    scenario, unmatched = with_named_cables(scenario, timeline)
    unclaimed = _unclaimed(scenario, timeline)
    own = ((event.tick, event.command) for event in scenario.events)
    events, ends = list[ScenarioEvent](), dict[object, int]()
    late_plugs = list(scenario.rig.late_plugs)
    for tick, action in in_order(own, scenario.leader_events):
        if not isinstance(action, LeaderCommand):
            events.append(ScenarioEvent(tick, action))
        elif action.is_end:
            if (board := ends.pop((action.leg, action.number), None)) is not None:
                _claim(unclaimed, tick, [Plug(board)])
                is_late = tick >= scenario.run.ticks
                (late_plugs if is_late else events).append(ScenarioEvent(tick, Plug(board)))
        else:
            boards = scenario.legs[action.leg]
            commands = [action.on(board) for board in boards]
            if (index := _claim(unclaimed, tick, commands)) is None:
                unmatched.append(LeaderEvent(tick, 0, action))
            else:
                ends[action.leg, action.number] = boards[index]
                events.append(ScenarioEvent(tick, commands[index]))
    rig = replace(scenario.rig, late_plugs=tuple(sorted(late_plugs, key=attrgetter("tick"))))
    named = replace(scenario, events=tuple(events), leader_events=(), rig=rig)
    return NamedEvents(named, sorted(unmatched, key=attrgetter("tick")))


def _unclaimed(
    scenario: Scenario, timeline: Sequence[tuple[int, Event]]
) -> dict[int, list[Scheduled]]:
    """Return the commands of each tick that had any, without those of events that name a joint."""
    unclaimed: dict[int, list[Scheduled]] = {}
    for tick, recorded in timeline:
        if isinstance(recorded, Scheduled):
            plain = normalised(recorded, scenario) if isinstance(recorded, Command) else recorded
            unclaimed.setdefault(tick, []).append(plain)
    for event in scenario.events:
        if hasattr(event.command, "board"):
            _claim(unclaimed, event.tick, [event.command])
    return unclaimed


def _claim(
    unclaimed: dict[int, list[Scheduled]], due_tick: int, commands: Sequence[Command]
) -> int | None:
    """Find one of some commands in the series from `due_tick`; remove it and return its index."""
    for tick in takewhile(unclaimed.__contains__, count(due_tick)):
        for index, command in enumerate(commands):
            if command in unclaimed[tick]:
                unclaimed[tick].remove(command)
                return index
    return None
