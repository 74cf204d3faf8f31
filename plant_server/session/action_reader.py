"""The link actions behind the recorded commands of a run. No I/O.

The plant records only what `LinkStack` makes of an action: the worst value of each parameter. The
actions themselves are stored apart: a scenario's in `rig.link_schedule`, and all others as
`LinkRequest` events. This module gives them to a stack in the order of the plant's queue, and so
finds the tick in which each was executed.

Rule 1: an action has the tick of its first command. One without a command has its due tick.
Rule 2: a command that no action gives counts as a permanent change.
"""

from bisect import insort
from collections import deque
from collections.abc import Collection
from operator import itemgetter
from typing import NamedTuple

from plant_server.session.link_actions import link_actions, link_values
from protocol.robot.events import LinkChange, LinkCommand, LinkRequest
from protocol.robot.link_stack import (
    FaultEnd,
    LinkSchedule,
    LinkStack,
    Pair,
    TraceStep,
    Values,
    requested_action,
)
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs


class ExecutedAction(NamedTuple):
    """A link action, and the tick in which it began to take effect."""

    tick: int
    action: LinkCommand
    later_pairs: Collection[Pair] = ()
    """The links whose commands follow in later ticks."""


class ActionReader:
    """Follows the link events of one run. Its scenario must name the cables of any leader."""

    def __init__(self, scenario: Scenario) -> None:
        schedule = scenario.rig.link_schedule or LinkSchedule()
        # To verify the thousands of steps of a trace would take as long as to follow them.
        initial, events = (
            (schedule.initial, schedule.events) if schedule.has_trace else link_actions(scenario)
        )
        self.initial: tuple[LinkChange, ...] = initial
        self.action: LinkCommand | None = None
        """The action of the last command; None if that only repeated the links' values."""
        self.requests: list[tuple[int, LinkCommand]] = []
        """The action of each request so far, with its due tick."""
        self._pairs = tuple(all_pairs(scenario.adjacency))
        self._stack = LinkStack(scenario.adjacency, initial)
        actions = ((tick, each) for tick, each in events if isinstance(each, LinkCommand))
        self._pending = deque(sorted(actions, key=itemgetter(0)))
        self._begun: LinkCommand | None = None
        self._awaited: Values = {}
        """The values that the remaining commands of the `_begun` action will give."""

    def add(self, request: LinkRequest) -> None:
        """Queue a request. Like the plant, put it behind the other actions of its tick."""
        self.requests.append(entry := (request.due_tick, requested_action(request)))
        insort(self._pending, entry, key=itemgetter(0))

    def follow(self, tick: int, command: LinkCommand) -> list[ExecutedAction]:
        """Return the actions that began since the previous command, in order."""
        values, begun = link_values([command], self._pairs), list[ExecutedAction]()
        while not self._awaits(values) and self._pending and self._pending[0][0] <= tick:
            begun.append(self._begin_next())
        if not self._awaits(values):
            self.action = self._unexplained_action(command, values)
            if self.action is not None:
                self._stack.apply(self.action)
                begun.append(ExecutedAction(tick, self.action))
            return begun
        self.action = self._begun
        for pair in values:
            del self._awaited[pair]
        if begun:
            begun[-1] = ExecutedAction(tick, begun[-1].action, tuple(self._awaited))
        return begun

    def finish(self) -> list[ExecutedAction]:
        """Return the ends of faults that need no command, after the last recorded one."""
        ends = (tick for tick, action in self._pending if isinstance(action, FaultEnd))
        last_tick, found = max(ends, default=None), []
        while last_tick is not None and self._pending and self._pending[0][0] <= last_tick:
            begun = self._begin_next()
            if isinstance(begun.action, FaultEnd) and not self._awaited:
                found.append(begun)
            elif not isinstance(begun.action, TraceStep):  # The live page omits recorded steps.
                break
        return found

    def _awaits(self, values: Values) -> bool:
        return bool(values) and values.items() <= self._awaited.items()

    def _begin_next(self) -> ExecutedAction:
        due_tick, action = self._pending.popleft()
        self._begun, self._awaited = action, link_values(self._stack.apply(action), self._pairs)
        return ExecutedAction(due_tick, action)

    def _unexplained_action(self, command: LinkCommand, values: Values) -> LinkCommand | None:
        """Apply rule 2. A value that a trace gives to a link is no fault."""
        changes = {
            name: 0.0 if value == self._stack.traced(pair).get(name) else value
            for pair, link in values.items()
            for name, value in link.items()
            if value != getattr(self._stack.parameters(pair), name)
        }
        if not changes:
            return None
        is_traced = any(map(self._stack.traced, values))
        return LinkChange(command.pairs, changes) if is_traced else command
