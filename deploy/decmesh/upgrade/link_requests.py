"""Upgrade of recordings that have the link commands of clients, but not their requests.

Such a run does not show which command ends a timed fault. A command counts as the end of an earlier
one if that end would give exactly this command, and otherwise as the start of a new fault.
"""

from collections.abc import Iterable, Sequence
from copy import deepcopy
from typing import override

from plant_server.session.action_reader import ActionReader
from plant_server.session.link_actions import link_values
from protocol.robot.events import Event, LinkChange, LinkCommand, LinkRequest
from protocol.robot.link_stack import FaultEnd, Values, request_for, timed_fault
from protocol.robot.scenario import Scenario, ScenarioEvent

OVERLAPS_MAX = 16
"""The number of earlier faults of which a command can be the end."""
TimedEvent = tuple[int, Event]


def lacks_requests(scenario: Scenario, events: Sequence[TimedEvent]) -> bool:
    """Return whether a run has no request, but link commands that its scenario does not give."""
    if any(isinstance(event, LinkRequest) for _, event in events):
        return False
    planned = [each.command for each in scenario.events if isinstance(each.command, LinkCommand)]
    recorded = [event for _, event in events if isinstance(event, LinkCommand)]
    return recorded != planned[: len(recorded)]


def with_link_requests(
    scenario: Scenario, events: Sequence[TimedEvent], queued: Iterable[ScenarioEvent]
) -> list[TimedEvent]:
    """Add the requests of a run's commands, and of those that were still `queued` at its end."""
    reader, upgraded = _InferringReader(scenario), list[TimedEvent]()
    for tick, event in events:
        # The command preceded the scenario's actions of its tick, so it was due before them.
        upgraded += ((tick, request_for(new, tick - 1)) for new in reader.inferred(tick, event))
        upgraded.append((tick, event))
    for each in queued:
        actions = reader.inferred(each.tick, each.command)
        upgraded += ((events[-1][0], request_for(new, each.tick)) for new in actions)
    return upgraded


class _InferringReader(ActionReader):
    """Pairs the commands that the scenario does not give."""

    def __init__(self, scenario: Scenario) -> None:
        super().__init__(scenario)
        self._open_ends: list[FaultEnd] = []
        self._inferred: list[LinkCommand] = []

    def inferred(self, tick: int, event: Event) -> list[LinkCommand]:
        """Follow an event; return its action if the scenario does not have it."""
        self._inferred = []
        if isinstance(event, LinkCommand):
            self.follow(tick, event)
        return self._inferred

    @override
    def _unexplained_action(self, command: LinkCommand, values: Values) -> LinkCommand | None:
        action = super()._unexplained_action(command, values)
        if isinstance(action, LinkChange):
            action = self._matching_end(values) or self._new_fault(action)
        if action is not None:
            self._inferred.append(action)
        return action

    def _matching_end(self, values: Values) -> FaultEnd | None:
        for end in reversed(self._open_ends[-OVERLAPS_MAX:]):
            if values.items() <= link_values(deepcopy(self._stack).apply(end), self._pairs).items():
                self._open_ends.remove(end)
                return end
        return None

    def _new_fault(self, change: LinkChange) -> LinkChange:
        if "cut" in change.changes and change.changes != {"cut": 1.0}:  # No table gives this.
            return change
        start, end = timed_fault(change, self._stack.new_number())
        self._open_ends.append(end)
        return start
