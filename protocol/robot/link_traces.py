"""Recognise the commands that replay a trace, which are recorded as plain link changes."""

from functools import cached_property

from protocol.robot.events import PERFECT, Event, LinkChange, LinkParameters
from protocol.robot.link_stack import LinkSchedule, Pair, TraceStep
from protocol.robot.scenario import Scenario, ScenarioEvent

TRACE = "trace"
"""The label of a time in which links only replay their trace."""
PARAMETERS = frozenset({"delay_ticks", "loss"})
QUEUE_TICKS = 4
"""Allowance for a step that waits behind other commands, or needs several."""


class LinkTraces:
    """The traces of a scenario."""

    def __init__(self, scenario: Scenario) -> None:
        schedule = scenario.rig.link_schedule or LinkSchedule()
        actions = *schedule.initial, *(action for _, action in schedule.events)
        self.steps = [action for action in actions if isinstance(action, TraceStep)]
        self._scheduled = schedule.events

    @cached_property
    def pairs(self) -> set[Pair]:
        """The directed links that have a trace."""
        return {pair for step in self.steps for pair in step.pairs}

    @cached_property
    def _states(self) -> set[tuple[float | None, float | None]]:
        return {(step.changes.get("delay_ticks"), step.changes.get("loss")) for step in self.steps}

    @cached_property
    def _ticks(self) -> set[int]:
        return {
            tick + waited
            for tick, action in self._scheduled
            if isinstance(action, TraceStep)
            for waited in range(QUEUE_TICKS)
        } - {
            tick
            for tick, action in self._scheduled
            if not isinstance(action, TraceStep) and has_trace_keys(action)
        }

    def is_step(self, tick: int, event: Event) -> bool:
        """Return whether a scheduled or recorded event comes from a trace."""
        return tick in self._ticks and has_trace_keys(event)

    def is_measured(self, link: LinkParameters) -> bool:
        """Return whether a link has the delay and loss of a sample, and no other fault."""
        others = link._replace(delay_ticks=0.0, loss=0.0)
        return (link.delay_ticks, link.loss) in self._states and others == PERFECT


def written_events(scenario: Scenario) -> list[ScenarioEvent]:
    """Return a scenario's events without those of its traces."""
    traces = LinkTraces(scenario)
    return [event for event in scenario.events if not traces.is_step(event.tick, event.command)]


def has_trace_keys(event: Event) -> bool:
    """Return whether an event changes exactly the parameters that the step of a trace sets."""
    return isinstance(event, LinkChange) and event.changes.keys() == PARAMETERS
