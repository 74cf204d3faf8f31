"""The lines of the channel `/log`, both in a recording and in the stream of a running robot."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from decmesh.recording.failed_election_text import FailedElection
from decmesh.recording.mcap import viewers
from decmesh.recording.mcap.log_time import log_time_ns
from plant_server.session.record import COMPLETE
from protocol.robot.event_text import EventFormatter, ProblemEvent
from protocol.robot.events import Event, is_unlisted
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario


class LogLine(NamedTuple):
    """A message of `/log`."""

    tick: int
    level: int
    text: str

    def message(self, tick_s: float) -> viewers.Body:
        """Return the line in the schema of the channel."""
        return viewers.log(log_time_ns(self.tick, tick_s), self.level, self.text)


class ViewerLog:
    """Words what happens in a run. The steps of traces are omitted, as in the terminal."""

    def __init__(self, scenario: Scenario) -> None:
        self._formatter, self._traces = EventFormatter.from_scenario(scenario), LinkTraces(scenario)

    def begin(self, tick: int) -> list[LogLine]:
        """Return a warning for each link fault that is present from the start."""
        return [LogLine(tick, viewers.WARNING, text) for text in self._formatter.initial_faults()]

    def events(self, events: Iterable[tuple[int, Event]]) -> Iterator[LogLine]:
        """Yield the lines of events, which are given with their ticks."""
        for tick, event in events:
            if not is_unlisted(tick, event) and not self._traces.is_step(tick, event):
                level = viewers.WARNING if isinstance(event, ProblemEvent) else viewers.INFORMATION
                yield LogLine(tick, level, self._formatter.event(event))

    def elections(self, failed: Iterable[FailedElection]) -> list[LogLine]:
        """Return a warning for each failed election."""
        return [LogLine(tick, viewers.WARNING, text) for tick, text in failed]

    def end(self, tick: int, ending: str) -> list[LogLine]:
        """Return an error with the termination reason if the run ended early."""
        line = LogLine(tick, viewers.ERROR, f"the run ended: {ending}")
        return [] if ending == COMPLETE else [line]
