"""The entries of the page's list of events, with their full text and their short log line."""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, islice
from operator import itemgetter
from pathlib import Path
from threading import Lock
from typing import TypedDict

from decmesh.live.event_feed import EventFeed, TimedEvent
from decmesh.live.live_recoveries import LiveRecoveries
from decmesh.live.view import EVENT, PROBLEM, EventView
from decmesh.metrics.injected.event_timeline import initial_conditions
from decmesh.recording.source import INVALID
from decmesh.text.fault_rows import Recovery
from plant_server.process.changes import Changes
from protocol.robot.event_text import EventFormatter, ProblemEvent
from protocol.robot.events import Event, LinkCommand, is_unlisted
from protocol.robot.link_traces import LinkTraces

EVENTS_KEPT = 5000
"""Of a running robot; the page keeps as many."""
RECOVERY = "recovery"
"""The kind of the entry with a recovery time."""


def recovery_view(recovery: Recovery) -> EventView:
    """Return the entry for a recovery, or for the lack of one."""
    return EventView(recovery.tick, recovery.text, RECOVERY if recovery.is_complete else PROBLEM)


class EventViews:
    """Describes consecutive events as the terminal's log does."""

    def __init__(self, formatter: EventFormatter, traces: LinkTraces | None) -> None:
        self.traces = traces
        """Their steps are omitted, as are the initial admissions."""
        self._formatter, self._changes = formatter, Changes(formatter)

    def of(self, events: Iterable[tuple[int, Event]]) -> Iterator[EventView]:
        """Yield the entries of the next ticks, which must be complete."""
        for tick, group in groupby(events, itemgetter(0)):
            listed = [event for _, event in group if self._is_listed(tick, event)]
            briefs = {id(event): text for event, text in self._changes.lines(listed)}
            for event in listed:
                kind = PROBLEM if isinstance(event, ProblemEvent) else EVENT
                brief = briefs.get(id(event), "")
                yield EventView(tick, self._formatter.event(event), kind, brief=brief)

    def _is_listed(self, tick: int, event: Event) -> bool:
        is_step = self.traces is not None and self.traces.is_step(tick, event)
        return not is_step and not is_unlisted(tick, event)


class EventUpdate(TypedDict):
    """The part of a page's update that concerns the list of events."""

    events: list[EventView]
    event_number: int
    awaited_tick: int | None
    """The oldest repair whose recovery time is still to come."""


class LiveEvents:
    """The newest entries of a running robot. One thread adds them, and any thread reads them.

    Only a local `spool` reveals recoveries, the steps of traces, and all events of a burst.
    Without one, `formatter` must have the links as they were before the first `add`.
    """

    def __init__(self, formatter: EventFormatter, spool: Path | None) -> None:
        self.count = 0
        """The number of entries so far, including those that have been discarded."""
        self._formatter, self._views = formatter, EventViews(formatter, None)
        self._feed, self._lock = EventFeed(spool), Lock()
        self._newest = deque[EventView](maxlen=EVENTS_KEPT)
        self._recoveries: LiveRecoveries | None = None
        self._awaited_tick: int | None = None
        self._may_know_start = spool is None

    def add(self, newest: Sequence[TimedEvent], recorded: int) -> None:
        """Add the last of the `recorded` events of the run."""
        if self._may_know_start:
            self._may_know_start = False
            if len(newest) == recorded and not any(isinstance(e, LinkCommand) for _, e in newest):
                self._list(EventView(0, text) for text in self._formatter.initial_faults())
        self._feed.add_newest(newest, recorded)
        self._list(self._taken())

    def follow_spool(self, plant_tick: int) -> None:
        """Add the next ticks of the spool. A recovery can follow the entries of later ticks."""
        parts = self._feed.read_spool(plant_tick)
        if self._views.traces is None and (scenario := self._feed.scenario) is not None:
            self._views.traces, self._recoveries = LinkTraces(scenario), LiveRecoveries(scenario)
            self._list(EventView(0, text) for text in initial_conditions(scenario))
        self._list(self._taken())
        if parts and self._recoveries:
            try:
                found = self._recoveries.add(parts)
            except INVALID:  # The timeline decodes the same frames, and reports the reason.
                self._recoveries, found = None, []
            self._list(map(recovery_view, found))

    def after(self, count: int) -> EventUpdate:
        """Return the entries that are left of those after the first `count`."""
        with self._lock:
            new = min(max(self.count - count, 0), len(self._newest))
            events = [*islice(reversed(self._newest), new)][::-1]
            return EventUpdate(
                events=events, event_number=self.count, awaited_tick=self._awaited_tick
            )

    def _taken(self) -> Iterator[EventView]:
        for lost, events in self._feed.take():
            if lost:
                yield EventView(events[0][0], f"{lost:,} more events; the recording has them")
            if self._recoveries:
                self._recoveries.expect(events)
            yield from self._views.of(events)

    def _list(self, views: Iterable[EventView]) -> None:
        added = [*views]
        awaited = self._recoveries.awaited if self._recoveries and self._feed.follows_spool else ()
        with self._lock:
            self._newest += added
            self.count += len(added)
            self._awaited_tick = min(awaited, default=None)
