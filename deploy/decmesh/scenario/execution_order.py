"""The tick in which the plant executes each command, predicted from its own queue (S15).

The prediction holds for a lockstep run without live commands or board failures. Only a run shows
which board leads, so a command for the leader takes its tick but starts no board. One for the
leader's cables is left out, because their number and their links are unknown.
"""

from collections.abc import Callable, Container, Iterable, Iterator
from typing import NamedTuple

from plant_server.session.command_queue import CommandQueue, StartUp, scenario_queue
from plant_server.session.config import plant_config
from protocol.robot.cables import Cables
from protocol.robot.events import HotPlug, LinkRepair, Plug, Ready, Scheduled, Unplug
from protocol.robot.leader_events import LeaderCommand, in_order
from protocol.robot.link_stack import LinkStack
from protocol.robot.scenario import Scenario

ANY_COMMAND = LinkRepair(())
"""Stands for a command of which only its tick matters."""


class Execution(NamedTuple):
    """One command of a queue, as the plant executes and records it."""

    number: int
    """Its place among the queued commands. A link action can give several, or none."""
    command: Scheduled
    due_tick: int
    tick: int
    admitted: int | None
    """The board that joins the run through this command."""
    removed: int | None
    """The board that leaves the run."""


def execution_order(
    queue: CommandQueue,
    scenario: Scenario | None = None,
    *,
    present: Iterable[int] | None = None,
    for_leader: Container[int] = (),
    board_for: Callable[[LeaderCommand], int | None] = lambda _action: None,
) -> Iterator[Execution]:
    """Drain a queue, also beyond the end of its run. Commands can be added meanwhile.

    With a `scenario`, a plugged board starts up, and the end of that takes a tick too. Its built-in
    boards are `present` by default. The commands with the numbers `for_leader` affect no board.
    """
    if queue.next_tick is None:  # With a trace, `plant_config` is slow.
        return
    start_up = StartUp(plant_config(scenario), queue) if scenario else None
    boards = set(scenario.built_in if scenario and present is None else present or ())
    tick = -1
    while (due_tick := queue.next_tick) is not None:
        tick = tick if queue.continues(tick) else max(tick + 1, due_tick)
        if (entry := queue.due_entry(tick, board_for=board_for)) is not None:
            change: tuple[int | None, int | None] = None, None
            if start_up and entry.number not in for_leader:
                change = _hot_plug(entry.plain, tick, start_up, boards)
            yield Execution(entry.number, entry.plain, entry.tick, tick, *change)


def _hot_plug(
    command: Scheduled, tick: int, start_up: StartUp, present: set[int]
) -> tuple[int | None, int | None]:
    """Apply a command to the boards; return the one that it admits, and the one that it removes."""
    if isinstance(command, Unplug):
        start_up.unplug(command.board)
        removed = command.board if command.board in present else None
        present.discard(command.board)
        return None, removed
    if not isinstance(command, HotPlug | Ready) or command.board in present:
        return None, None
    if isinstance(command, Plug) and not start_up.plug(command.board, tick, present=False):
        return None, None
    present.add(command.board)
    return command.board, None


def named_executions(scenario: Scenario) -> Iterator[Execution]:
    """Predict a scenario's commands. Those for the leader take their ticks, but are omitted."""
    config = plant_config(scenario)
    actions = in_order(config.events, config.leader_events)
    stack = LinkStack(config.adjacency, config.initial_link_actions)
    queue = scenario_queue(actions, config.adjacency, config.timed_unplugs, stack)
    leader = 0 if scenario.election.enabled or len(scenario.boards) == 1 else None
    unnamed = {i for i, (_, action) in enumerate(actions) if isinstance(action, LeaderCommand)}

    def board_for(action: LeaderCommand) -> int | None:
        return None if isinstance(action.command, Cables) else leader

    order = execution_order(queue, scenario, for_leader=unnamed, board_for=board_for)
    return (each for each in order if each.number not in unnamed)


def execution_ticks(due_ticks: Iterable[int]) -> Iterator[int]:
    """Yield the tick of each command, given in order, if it takes one tick and starts no board.

    The callers decide digests, accepted files, seeded plans and the reading of recordings, so
    their results must not change.
    """
    order = execution_order(queue := CommandQueue(()))
    for due_tick in due_ticks:
        queue.add(due_tick, ANY_COMMAND)
        yield next(order).tick
