"""The link faults and events of a resolved scenario, with overlapping faults stacked (S33)."""

from collections.abc import Sequence
from operator import itemgetter
from typing import NamedTuple

from decmesh.scenario.schema.event_tables import (
    AnyEvent,
    EventContext,
    InitialLinkFaultTable,
    commands,
    initial_link_change,
)
from protocol.robot.events import LinkCommand, Plug
from protocol.robot.link_stack import FaultStart, LinkSchedule, LinkStack
from protocol.robot.scenario import LinkFaults, ScenarioEvent
from protocol.robot.structure import all_pairs


class ResolvedEvents(NamedTuple):
    """The values of a scenario that its `[[link]]` and `[[event]]` tables give."""

    link_faults: tuple[LinkFaults, ...]
    events: tuple[ScenarioEvent, ...]
    link_schedule: LinkSchedule | None
    """None if no link fault is timed or protected."""
    late_plugs: tuple[ScenarioEvent, ...]


def resolve_events(
    links: Sequence[InitialLinkFaultTable], tables: Sequence[AnyEvent], context: EventContext
) -> ResolvedEvents:
    """Resolve validated tables. Later `[[link]]` tables take priority."""
    initial, names = [], dict[tuple[int, int], dict[str, float]]()
    for link in links:
        pairs, change = initial_link_change(link, context)
        initial += [change] if change else []
        for pair in pairs or all_pairs(context.adjacency):
            names.setdefault(pair, {}).update(change.changes if change else {})
    stack = LinkStack(context.adjacency, initial)
    link_faults = tuple(
        LinkFaults(*pair, {name: getattr(stack.parameters(pair), name) for name in names[pair]})
        for pair in sorted(names)
    )
    scheduled = sorted(
        (entry for i, table in enumerate(tables, 1) for entry in commands(table, context, i)),
        key=itemgetter(0),
    )
    events, late_plugs = list[ScenarioEvent](), list[ScenarioEvent]()
    for tick, command in stack.expand(scheduled):
        is_late = isinstance(command, Plug) and tick >= context.ticks
        (late_plugs if is_late else events).append(ScenarioEvent(tick, command))
    actions = tuple((tick, action) for tick, action in scheduled if isinstance(action, LinkCommand))
    stacks = any(
        isinstance(action, FaultStart) for action in (*initial, *(action for _, action in actions))
    )
    schedule = LinkSchedule(tuple(initial), actions) if stacks else None
    return ResolvedEvents(link_faults, tuple(events), schedule, tuple(late_plugs))
