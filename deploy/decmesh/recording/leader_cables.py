"""The boards whose cables a scenario's events for the leader have addressed in a run.

The plant records a link command for each cable, in the unbroken series of commands that begins in
the event's tick. The leader is the board with the most cables in that series.
"""

from collections.abc import Iterator, Sequence
from itertools import count, takewhile

from msgspec.structs import replace

from decmesh.scenario.execution_order import execution_order
from decmesh.scenario.inverse_events import normalised
from decmesh.scenario.link_events import split_leader_events
from plant_server.session.command_queue import scenario_queue
from plant_server.session.link_actions import link_actions
from protocol.robot.cables import Cables
from protocol.robot.events import (
    PERFECT,
    Command,
    Event,
    LinkChange,
    LinkCommand,
    LinkRepair,
    Pairs,
    Plug,
    Scheduled,
)
from protocol.robot.leader_events import LeaderCommand, LeaderEvent, in_order
from protocol.robot.link_stack import FaultStart, LinkSchedule, LinkStack, most_severe
from protocol.robot.scenario import Scenario, ScenarioEvent


def with_named_cables(
    scenario: Scenario, timeline: Sequence[tuple[int, Event]]
) -> tuple[Scenario, list[LeaderEvent]]:
    """Return the scenario that names these boards, and the events that addressed none."""
    if not any(isinstance(event.action.command, Cables) for event in scenario.leader_events):
        return scenario, []
    initial, own = link_actions(scenario)
    recorded = _RecordedLinks(scenario, timeline)
    actions = in_order(own, scenario.leader_events)
    scheduled, leader_events = split_leader_events(list(_named(actions, scenario, recorded)))
    events, late_plugs = list[ScenarioEvent](), list[ScenarioEvent]()
    for tick, command in LinkStack(scenario.adjacency, initial).expand(scheduled):
        is_late = isinstance(command, Plug) and tick >= scenario.run.ticks
        (late_plugs if is_late else events).append(ScenarioEvent(tick, command))
    schedule = replace(
        scenario.rig.link_schedule or LinkSchedule(initial),
        events=tuple((tick, each) for tick, each in scheduled if isinstance(each, LinkCommand)),
    )
    rig = replace(
        scenario.rig, link_schedule=schedule, late_plugs=(*late_plugs, *scenario.rig.late_plugs)
    )
    named = replace(
        scenario,
        events=tuple(events),
        leader_events=tuple(leader_events),
        timed_unplugs=(),
        rig=rig,
    )
    return named, recorded.unmatched


class _RecordedLinks:
    """The link commands of a run that no event has claimed yet."""

    def __init__(self, scenario: Scenario, timeline: Sequence[tuple[int, Event]]) -> None:
        self._scenario = scenario
        self._unclaimed: dict[int, Command | None] = {
            tick: normalised(event, scenario) if isinstance(event, LinkCommand) else None
            for tick, event in timeline
            if isinstance(event, Scheduled)
        }
        """Has every tick with a command of any kind."""
        self.unmatched: list[LeaderEvent] = []
        for event in scenario.events:
            if isinstance(event.command, LinkCommand):
                self.claim(event.tick, event.command)

    def claim(self, due_tick: int, command: LinkCommand) -> None:
        """Remove a command of another event, which could pass for one of the leader's."""
        expected = normalised(command, self._scenario)
        for tick in self._series(due_tick):
            if self._unclaimed[tick] == expected:
                self._unclaimed[tick] = None
                return

    def claim_board(self, due_tick: int, action: LeaderCommand, cables: Cables) -> int | None:
        """Return the board that an event has addressed, and remove its commands."""
        best: tuple[int, bool] = (0, True)
        leader, claimed = None, list[int]()
        for board in self._scenario.legs[action.leg]:
            pairs = cables.pairs(board, self._scenario.adjacency)
            ticks = list(self._ticks(due_tick, pairs, cables.command))
            # The run may have ended before the last cable.
            if (match := (len(ticks), len(ticks) == len(pairs))) > best:
                best, leader, claimed = match, board, ticks
        self._unclaimed.update(dict.fromkeys(claimed))
        if leader is None:
            self.unmatched.append(LeaderEvent(due_tick, 0, action))
        return leader

    def _ticks(self, due_tick: int, cables: list[Pairs], command: LinkCommand) -> Iterator[int]:
        """Yield the tick of each cable's command, up to the first that is missing."""
        for pairs in cables:
            for tick in self._series(due_tick):
                if _results_from(self._unclaimed[tick], command, pairs):
                    yield tick
                    break
            else:
                return

    def _series(self, due_tick: int) -> Iterator[int]:
        return takewhile(self._unclaimed.__contains__, count(due_tick))


def _results_from(recorded: Command | None, command: LinkCommand, pairs: Pairs) -> bool:
    """Return whether a command can give the recorded one. A protected fault may alter it."""
    if not (isinstance(recorded, LinkCommand) and set(recorded.pairs) <= set(pairs)):
        return False
    if isinstance(command, LinkRepair):
        return isinstance(recorded, LinkRepair) or len(recorded.changes) == len(PERFECT)
    return (
        isinstance(recorded, LinkChange)
        and recorded.changes.keys() == command.changes.keys()
        and all(
            value == most_severe(name, (value, command.changes[name]))
            for name, value in recorded.changes.items()
        )
    )


def _named(
    actions: Sequence[tuple[int, Command | LeaderCommand]],
    scenario: Scenario,
    recorded: _RecordedLinks,
) -> Iterator[tuple[int, Command | LeaderCommand]]:
    """Drain a queue as the plant did. The other commands for the leader stay as they are."""
    due_ticks = {id(action): tick for tick, action in actions}
    end_ticks = {each: tick for tick, each in actions if isinstance(each, LeaderCommand)}

    def board_for(action: LeaderCommand) -> int | None:
        if isinstance(action.command, Cables):
            return recorded.claim_board(due_ticks[id(action)], action, action.command)
        return 0

    queue = scenario_queue(actions, scenario.adjacency, scenario.timed_unplugs)
    for each in execution_order(queue, board_for=board_for):
        _, action = actions[each.number]
        command = each.command if isinstance(each.command, LinkCommand) else action
        if isinstance(command, FaultStart) and isinstance(action, LeaderCommand):
            start_tick = due_ticks[id(action)]
            command = replace(command, ticks=end_ticks.get(action.end, start_tick) - start_tick)
        yield each.due_tick, command
