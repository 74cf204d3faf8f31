"""A note on timed faults that the command queue shortens.

The plant executes one command per tick (S15), so a fault can start late and still end on time.
This concerns link faults and unplugs; other faults contain their duration. `queue_delays` prevents
it in a scenario with a group. The others must keep their digests, and get this note instead.
"""

from collections.abc import Hashable, Iterator, Sequence
from heapq import heappop, heappush
from itertools import count
from pathlib import Path
from typing import NamedTuple, assert_never

from decmesh.scenario.link_names import named_boards
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.schema.units import Table
from plant_server.session.link_actions import link_actions
from protocol.robot.body_changes import BodyCommand
from protocol.robot.clocks import Clock
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import (
    Command,
    LinkChange,
    LinkCommand,
    LinkRepair,
    PartCommand,
    Perturbation,
    Plug,
    Ready,
    ReferenceChange,
    Unplug,
)
from protocol.robot.leader_events import LeaderCommand, in_order
from protocol.robot.link_stack import FaultEnd, FaultStart, LinkStack
from protocol.robot.modules import Attach
from protocol.robot.scenario import Scenario

FINDING_HEADER = "# Added: "
"""The start of a finding of `stress`. It must reproduce a failure, so it gets no advice."""
WithoutEnd = (
    LinkChange | LeaderCommand | ReferenceChange | Perturbation | PartCommand | BodyCommand | Attach
)
"""The remaining commands. Each is permanent or contains its duration, so no second one ends it."""


class QueuedCommand(NamedTuple):
    """A command with the tick in which it is due, and that in which it is executed."""

    command: Command | LeaderCommand
    due_tick: int
    tick: int


def shortened_fault_notes(scenario: Scenario, written: WrittenScenario) -> Iterator[str]:
    """Yield one line if faults are shorter than `written` specifies."""
    events = written.tree.get("event", ())
    if not events or any(_names_group(event, scenario.joints) for event in events):
        return
    faults = list(shortened_faults(scenario))
    if not faults or _is_finding(written.path):
        return
    (start, end), formatter = faults[0], EventFormatter.from_scenario(scenario)
    if isinstance(start.command, LeaderCommand):
        name = formatter.leader_command(start.command)
    else:
        name = formatter.event(start.command)
    tick_s = scenario.run.tick_s
    real, stated, delay = (
        f"{1e3 * ticks * tick_s:,.10g} ms"
        for ticks in (
            end.tick - start.tick,
            end.due_tick - start.due_tick,
            start.tick - start.due_tick,
        )
    )
    more = f" ({len(faults):,} faults are shortened in all)" if len(faults) > 1 else ""
    yield (
        f"the fault at {start.due_tick * tick_s:.10g} s ({name}) lasts {real} instead of {stated},"
        " because the plant executes one command per tick and its start waits for others; start it"
        f" in a free tick, or end it {delay} later{more}"
    )


def shortened_faults(scenario: Scenario) -> Iterator[tuple[QueuedCommand, QueuedCommand]]:
    """Yield the start and the end of each fault that ends within the run, and too soon."""
    for start, end in _timed_faults(scenario):
        is_within_run = end.tick < scenario.run.ticks
        if start and is_within_run and end.tick - end.due_tick < start.tick - start.due_tick:
            yield start, end


def _timed_faults(scenario: Scenario) -> Iterator[tuple[QueuedCommand | None, QueuedCommand]]:
    """Yield each command that ends a fault, after the start of that fault if it is still active."""
    active: dict[Hashable, QueuedCommand] = {}
    for queued in _execution_order(scenario):
        match queued.command:
            case FaultStart(pairs=pairs, number=number):
                active[number, pairs] = queued
            case FaultEnd(pairs=pairs, number=number):
                yield active.pop((number, pairs), None), queued
            case LinkRepair() as heal:
                active = {key: each for key, each in active.items() if not _clears(heal, each)}
            case Unplug(board=board):
                active.setdefault(board, queued)
            case Plug(board=board):
                yield active.pop(board, None), queued
            case LeaderCommand() as action if action.is_end:
                yield active.pop(action, None), queued
            case LeaderCommand() as action if action.number:
                active[action.end] = queued
            case other if not isinstance(other, WithoutEnd):
                assert_never(other)


def _execution_order(scenario: Scenario) -> Iterator[QueuedCommand]:
    """Yield the scheduled commands as the plant executes them, if each leader exists.

    A link action takes a tick for each command that it gives. The end of a start-up takes one too.
    """
    initial, events = link_actions(scenario)
    stack, free_tick, places = LinkStack(scenario.adjacency, initial), 0, count()
    queue: list[tuple[int, int, Command | LeaderCommand | Ready]] = [
        (tick, next(places), command) for tick, command in in_order(events, scenario.leader_events)
    ]
    while queue:
        due_tick, _, command = heappop(queue)
        if ticks := len(stack.apply(command)) if isinstance(command, LinkCommand) else 1:
            tick = max(due_tick, free_tick)
            free_tick = tick + ticks
            if isinstance(command, Plug) and (wait := _start_up_ticks(scenario, command, tick)):
                heappush(queue, (tick + wait, next(places), Ready(command.board)))
            if not isinstance(command, Ready):
                yield QueuedCommand(command, due_tick, tick)


def _start_up_ticks(scenario: Scenario, plug: Plug, tick: int) -> int:
    run, spec = scenario.run, scenario.boards[plug.board].clock
    return Clock(spec, seed=run.seed, board=plug.board, tick_s=run.tick_s).start_up_ticks(tick)


def _clears(heal: LinkRepair, start: QueuedCommand) -> bool:
    """Return whether a heal ends a fault on any of its links, which is then short on purpose."""
    fault = start.command
    if not isinstance(fault, FaultStart) or fault.protected:
        return False
    return not (heal.pairs and fault.pairs and set(heal.pairs).isdisjoint(fault.pairs))


def _names_group(event: Table, joints: Sequence[str]) -> bool:
    """Apply `board_groups.is_group` to a valid table as it was written."""
    if isinstance(link := event.get("link"), str):
        return event["do"] != "heal" and bool(named_boards(link, joints))
    return event.get("joint") == "all" and "all" not in joints


def _is_finding(file: Path) -> bool:
    return file.is_file() and file.read_text("utf-8", errors="replace").startswith(FINDING_HEADER)
