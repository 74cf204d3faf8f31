"""Match the events of a scenario with the commands that a run recorded."""

from collections import defaultdict, deque
from collections.abc import Sequence

from protocol.robot.events import Event, SensorFault
from protocol.robot.scenario import Scenario, ScenarioEvent


def matched_events(
    scenario: Scenario, timeline: Sequence[tuple[int, Event]]
) -> tuple[dict[int, ScenarioEvent], list[ScenarioEvent]]:
    """Return the executed events by their position in the timeline, and the others."""
    queues: defaultdict[object, deque[tuple[int, ScenarioEvent]]] = defaultdict(deque)
    for number, scheduled in enumerate(scenario.events):
        queues[_target(scheduled.command)].append((number, scheduled))
    executed = {}
    for position, (tick, event) in enumerate(timeline):
        if (queue := queues.get(_target(event))) and queue[0][1].tick <= tick:
            executed[position] = queue.popleft()[1]
    pending = [event for _, event in sorted(entry for rest in queues.values() for entry in rest)]
    return executed, pending


def _target(event: Event) -> tuple[type, int | None]:
    """Return the kind of an event and its board or segment; unlike its values, these are exact."""
    kind = SensorFault if isinstance(event, SensorFault) else type(event)  # It may be stacked.
    return kind, getattr(event, "board", getattr(event, "link", None))
