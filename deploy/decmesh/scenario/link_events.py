"""The link faults and events of a resolved scenario, with overlapping faults stacked (S33)."""

from collections.abc import Sequence
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import NamedTuple

from decmesh.scenario.schema.event_commands import (
    EventContext,
    commands,
    directed_pairs,
    initial_link_change,
    rounded_delays,
)
from decmesh.scenario.schema.event_tables import AnyEvent, InitialLinkFaultTable
from decmesh.scenario.ticks import ResolutionError
from decmesh.scenario.traces.files import read_trace
from decmesh.scenario.traces.steps import trace_steps
from decmesh.scenario.traces.unused_part import untested_part
from protocol.robot.events import Command, LinkCommand, Plug
from protocol.robot.leader_events import LeaderCommand, LeaderEvent
from protocol.robot.link_stack import FaultStart, LinkSchedule, LinkStack, TraceStep
from protocol.robot.scenario import ConflictError, LinkFaults, ScenarioEvent
from protocol.robot.structure import all_pairs

ROUNDING_NOTES_MAX = 3
Timed = tuple[int, Command | LeaderCommand]


class ResolvedEvents(NamedTuple):
    """The values of a scenario that its `[[link]]` and `[[event]]` tables give."""

    link_faults: tuple[LinkFaults, ...]
    events: tuple[ScenarioEvent, ...]
    link_schedule: LinkSchedule | None
    """None if no link fault is timed, protected, measured or rounded."""
    late_plugs: tuple[ScenarioEvent, ...]
    leader_events: tuple[LeaderEvent, ...]


def resolve_events(
    links: Sequence[InitialLinkFaultTable], tables: Sequence[AnyEvent], context: EventContext
) -> ResolvedEvents:
    """Resolve validated tables. Later `[[link]]` tables take priority. Raises `ConflictError`."""
    initial, names = [], dict[tuple[int, int], dict[str, float]]()
    for link in links:
        pairs, change = initial_link_change(link, context)
        initial += [change] if change else []
        for pair in pairs or all_pairs(context.adjacency):
            names.setdefault(pair, {}).update(change.changes if change else {})
    steps, notes, untested = _traces(links, context)
    notes += _rounding_notes([*links, *tables], context.tick_ms)
    for step in (step for step in steps if not step.due_tick):
        initial.append(step)
        for pair in step.pairs:
            names[pair].update(step.changes)
    stack = LinkStack(context.adjacency, initial)
    link_faults = tuple(
        LinkFaults(*pair, {name: getattr(stack.parameters(pair), name) for name in names[pair]})
        for pair in sorted(names)
    )
    written = sorted(
        (entry for i, table in enumerate(tables, 1) for entry in commands(table, context, i)),
        key=itemgetter(0),
    )
    scheduled, leader_events = _split(
        _with_steps(written, [step for step in steps if step.due_tick])
    )
    events, late_plugs = list[ScenarioEvent](), list[ScenarioEvent]()
    for tick, command in stack.expand(scheduled):
        is_late = isinstance(command, Plug) and tick >= context.ticks
        (late_plugs if is_late else events).append(ScenarioEvent(tick, command))
    actions = tuple((tick, action) for tick, action in scheduled if isinstance(action, LinkCommand))
    stacks = any(
        isinstance(action, FaultStart) for action in (*initial, *(action for _, action in actions))
    )
    schedule = LinkSchedule(tuple(initial), actions, tuple(notes), tuple(untested))
    return ResolvedEvents(
        link_faults,
        tuple(events),
        schedule if stacks or notes else None,
        tuple(late_plugs),
        tuple(leader_events),
    )


def _split(written: Sequence[Timed]) -> tuple[list[tuple[int, Command]], list[LeaderEvent]]:
    """Separate the events for the leader from the others; `in_order` is the inverse."""
    plain, leader_events = list[tuple[int, Command]](), list[LeaderEvent]()
    for tick, entries in groupby(written, key=itemgetter(0)):
        for place, (_, command) in enumerate(entries):
            if isinstance(command, LeaderCommand):
                leader_events.append(LeaderEvent(tick, place, command))
            else:
                plain.append((tick, command))
    return plain, leader_events


def _rounding_notes(
    tables: Sequence[InitialLinkFaultTable | AnyEvent], tick_ms: float
) -> list[str]:
    notes = list(dict.fromkeys(note for table in tables for note in rounded_delays(table, tick_ms)))
    if len(notes) > ROUNDING_NOTES_MAX:
        return [f"{notes[0]}; so are {len(notes) - 1:,} other values"]
    return notes


def _traces(
    links: Sequence[InitialLinkFaultTable], context: EventContext
) -> tuple[list[TraceStep], list[str], list[str]]:
    """Return steps, notes and warnings. A directed link replays the last trace that names it."""
    sources = {number: link.trace for number, link in enumerate(links) if link.trace is not None}
    owners: dict[tuple[int, int], int] = {}
    for number in sources:
        link = links[number]
        pairs = directed_pairs(link.link, context.joints, context.adjacency, one_way=link.one_way)
        first = next(other for other in sources if sources[other] == link.trace)
        owners |= dict.fromkeys(pairs or all_pairs(context.adjacency), first)
    distance_ticks = 2 * len(set(owners.values())) + 2  # Most ticks stay free for other commands.
    actions, notes, untested = list[TraceStep](), list[str](), list[str]()
    for number, source in sources.items():
        if any(sources[owner] == source for owner in set(owners.values()) - {number}):
            continue  # Tables with the same trace share their commands.
        name = Path(source).name if isinstance(source, str) else f"of link.{number}"
        if not (pairs := tuple(sorted(pair for pair in owners if owners[pair] == number))):
            reason = "a later trace replaces it" if owners else "the robot has no links"
            notes.append(f"trace {name} has no effect, because {reason}")
            continue
        try:
            trace = read_trace(source)
            steps, lines = trace_steps(trace, context.ticks, context.tick_ms, distance_ticks)
        except ResolutionError as error:
            raise ConflictError(f"link.{number}.{error}") from error
        actions += (TraceStep(pairs, state._asdict(), tick) for tick, state in steps)
        notes += (f"trace {name}: {line}" for line in lines)
        if part := untested_part(trace, context.ticks, context.tick_ms):
            untested.append(f"trace {name}: {part}")
    return actions, list(dict.fromkeys(notes)), untested


def _with_steps(scheduled: list[Timed], steps: Sequence[TraceStep]) -> list[Timed]:
    """Add each step in its first free tick, so that the other events keep their times."""
    busy, tick = set(), -1
    for due_tick, _ in scheduled:
        busy.add(tick := max(tick + 1, due_tick))
    merged, tick = list(scheduled), -1
    for step in sorted(steps, key=lambda step: step.due_tick):
        tick = max(tick + 1, step.due_tick)
        while tick in busy:
            tick += 1
        merged.append((tick, step))
    return sorted(merged, key=itemgetter(0))
