"""The ticks in which the plant will execute a scenario's commands, from its own queue (S15).

The prediction holds for a lockstep run without live commands or board failures. Only a run shows
which board leads, so a command for the leader takes its tick but starts no board. One for the
leader's cables is left out, because their number and their links are unknown.
"""

from collections.abc import Iterator
from typing import NamedTuple

from plant_server.session.command_queue import StartUp, scenario_queue
from plant_server.session.config import plant_config
from protocol.robot.cables import Cables
from protocol.robot.events import Command, Plug, Ready, Scheduled, Unplug
from protocol.robot.leader_events import LeaderCommand, in_order
from protocol.robot.link_stack import LinkStack
from protocol.robot.modules import Attach
from protocol.robot.scenario import Scenario


class QueuedCommand(NamedTuple):
    """One tick of the queue. A link action can give several, or none."""

    action: Command | LeaderCommand | None
    """The scenario's event; None for the end of a start-up."""
    command: Scheduled
    """The plain command that the plant executes and records."""
    due_tick: int
    tick: int
    admitted: int | None
    """The board that joins the run in this tick."""


def execution_order(scenario: Scenario) -> Iterator[QueuedCommand]:
    """Drain the queue of a scenario, also beyond the end of its run."""
    config = plant_config(scenario)
    actions = in_order(config.events, config.leader_events)
    stack = LinkStack(config.adjacency, config.initial_link_actions)
    queue = scenario_queue(actions, config.adjacency, config.timed_unplugs, stack)
    start_up, present, tick = StartUp(config, queue), set(scenario.built_in), -1
    leader = 0 if scenario.election.enabled or len(scenario.boards) == 1 else None

    def board_for(action: LeaderCommand) -> int | None:
        return None if isinstance(action.command, Cables) else leader

    while (next_tick := queue.next_tick) is not None:
        tick = max(tick + 1, next_tick)
        if (entry := queue.due_entry(tick, board_for=board_for)) is None:
            continue
        command = entry.plain
        action = actions[entry.number][1] if entry.number < len(actions) else None
        is_named = not isinstance(action, LeaderCommand)
        admitted = _hot_plug(command, tick, start_up, present) if is_named else None
        yield QueuedCommand(action, command, entry.tick, tick, admitted)


def _hot_plug(command: Scheduled, tick: int, start_up: StartUp, present: set[int]) -> int | None:
    """Apply a command to the boards that are present or starting; return one that it admits."""
    if isinstance(command, Unplug):
        start_up.unplug(command.board)
        present.discard(command.board)
    if not isinstance(command, Plug | Ready | Attach) or command.board in present:
        return None
    if isinstance(command, Plug) and not start_up.plug(command.board, tick, present=False):
        return None
    present.add(command.board)
    return command.board
