"""A scenario's link events as the actions behind them, so that later faults can stack with them.

The resolved events are plain commands, because their form enters the digest. They do not show which
command ends a timed fault. `rig.link_schedule` does, but lies outside the digest, so it is used
only if it gives exactly their values. Otherwise each command counts as a permanent change.
"""

from collections import deque
from collections.abc import Collection, Iterable

from protocol.robot.events import PERFECT, Command, LinkChange, LinkCommand
from protocol.robot.link_stack import LinkSchedule, LinkStack, Pair, Values
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

Timed = tuple[int, Command]


def link_actions(scenario: Scenario) -> tuple[tuple[LinkChange, ...], tuple[Timed, ...]]:
    """Return the initial link faults, and all events with actions in place of link commands."""
    events = [(event.tick, event.command) for event in scenario.events]
    schedule = scenario.rig.link_schedule
    if schedule is not None and (merged := _merged(scenario, schedule, events)) is not None:
        return schedule.initial, tuple(merged)
    return initial_link_changes(scenario), tuple(events)


def initial_link_changes(scenario: Scenario) -> tuple[LinkChange, ...]:
    """Return the initial link faults as permanent changes."""
    faults = (fault for fault in scenario.link_faults if fault.changes)
    return tuple(LinkChange(((fault.sender, fault.receiver),), fault.changes) for fault in faults)


def link_values(commands: Iterable[LinkCommand], pairs: Collection[Pair]) -> Values:
    """Return the values that commands give to each link, however they group the links."""
    values: Values = {}
    for command in commands:
        changes = command.changes if isinstance(command, LinkChange) else PERFECT._asdict()
        values |= dict.fromkeys(command.pairs or pairs, changes)
    return values


def _merged(scenario: Scenario, schedule: LinkSchedule, events: list[Timed]) -> list[Timed] | None:
    """Replace the link commands by their actions; None if the schedule does not give them."""
    pairs = set(all_pairs(scenario.adjacency))
    actions = (*schedule.initial, *(action for _, action in schedule.events))
    if not all(pairs.issuperset(action.pairs) for action in actions):
        return None
    stack = LinkStack(scenario.adjacency, schedule.initial)
    if any(stack.parameters(pair) != scenario.initial_link_parameters(*pair) for pair in pairs):
        return None
    merged: list[Timed] = []
    remaining = deque(events)
    for tick, action in schedule.events:
        expected, given = link_values(stack.apply(action), pairs), list[LinkCommand]()
        while link_values(given, pairs) != expected:
            if not remaining:
                return None
            due_tick, command = remaining.popleft()
            if not isinstance(command, LinkCommand):
                merged.append((due_tick, command))
            elif due_tick == tick:
                given.append(command)
            else:
                return None
        merged.append((tick, action))
    if any(isinstance(command, LinkCommand) for _, command in remaining):
        return None
    return [*merged, *remaining]
