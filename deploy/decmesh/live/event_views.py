"""The entries of the page's list of events, with their full text and their short log line."""

from collections import deque
from collections.abc import Iterable, Iterator
from itertools import groupby
from operator import itemgetter
from pathlib import Path

from decmesh.live.live_recoveries import LiveRecoveries
from decmesh.live.spool_tail import SpoolTail
from decmesh.live.view import EVENT, PROBLEM, EventView
from decmesh.recording.source import INVALID
from decmesh.text.fault_rows import Recovery
from plant_server.process.changes import Changes
from protocol.robot.event_text import EventFormatter, ProblemEvent
from protocol.robot.events import Admission, Event, LinkCommand, is_initial_admission
from protocol.robot.link_traces import LinkTraces, has_trace_keys

EVENTS_KEPT = 1000
"""Of a running robot."""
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
            listed = [event for _, event in group if self.is_listed(tick, event)]
            briefs = {id(event): text for event, text in self._changes.lines(listed)}
            for event in listed:
                kind = PROBLEM if isinstance(event, ProblemEvent) else EVENT
                brief = briefs.get(id(event), "")
                yield EventView(tick, self._formatter.event(event), kind, brief=brief)

    def is_listed(self, tick: int, event: Event) -> bool:
        """Return whether an event gets an entry."""
        is_step = self.traces is not None and self.traces.is_step(tick, event)
        return not is_step and not is_initial_admission(tick, event)


class LiveEvents:
    """The newest entries of a running robot. Only a local `spool` reveals the steps of traces.

    The same holds for recoveries. They arrive late, after entries of later ticks.
    """

    def __init__(self, formatter: EventFormatter, spool: Path | None) -> None:
        self.count = 0
        """The number of entries so far, including those that have been discarded."""
        self._views, self._spool = EventViews(formatter, None), spool
        self._newest = deque[EventView](maxlen=EVENTS_KEPT)
        self._recoveries = LiveRecoveries(spool, formatter.tick_s)

    def add(self, events: list[tuple[int, Event]], missed: int) -> None:
        """Add the next events, with one entry that counts any that were missed before them."""
        if self._views.traces is None and any(has_trace_keys(event) for _, event in events):
            self._views.traces = _spooled_traces(self._spool)
        added = [*self._views.of(events)]
        if missed:
            # Traces are the usual reason, and their steps are no news.
            brief = "" if self._views.traces and self._views.traces.steps else None
            added.insert(0, EventView(events[0][0], f"{missed} more events", brief=brief))
        if missed or any(self._may_repair(*entry) for entry in events):
            self._recoveries.expect(events[-1][0])
        added += map(recovery_view, self._recoveries.take())
        self._newest += added
        self.count += len(added)

    def after(self, count: int) -> list[EventView]:
        """Return the entries that are left of those after the first `count`."""
        self._recoveries.check()  # Only an open page asks.
        new = min(max(self.count - count, 0), len(self._newest))
        return [self._newest[index] for index in range(-new, 0)]

    def _may_repair(self, tick: int, event: Event) -> bool:
        return isinstance(event, Admission | LinkCommand) and self._views.is_listed(tick, event)


def _spooled_traces(spool: Path | None) -> LinkTraces | None:
    """Return None if the scenario cannot be read yet. The timeline reports a lasting problem."""
    if spool is None:
        return None
    try:
        with spool.open("rb") as file:
            tail = SpoolTail(file)
            tail.read()
    except (OSError, *INVALID):
        return None
    return None if tail.scenario is None else LinkTraces(tail.scenario)
