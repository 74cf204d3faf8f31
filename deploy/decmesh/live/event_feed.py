"""The events of a running robot, complete and in order.

The plant and its spool have the same sequence of events, so an event is identified by its position.
The plant reports an event at once, but keeps only the newest few. A local spool has all of them up
to a second later. Events after a gap therefore wait until the spool has filled it.
"""

import time
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path
from weakref import finalize

from decmesh.live.spool_tail import SpoolPart, SpoolTail
from decmesh.recording.source import INVALID
from protocol.robot.events import Event
from protocol.robot.scenario import Scenario

CHUNKS_PER_READ = 32
"""The spool of a long run is read in steps of this size."""
SPOOL_TIMEOUT_S = 10.0
"""A spool that lags behind the plant and has not grown for this long is not waited for."""
TimedEvent = tuple[int, Event]


class EventFeed:
    """Merges the plant's newest events with those of its spool; `spool` is None if it is remote."""

    def __init__(self, spool: Path | None) -> None:
        self._spool = spool
        self._tail: SpoolTail | None = None
        self._held: dict[int, TimedEvent] = {}
        """The events that have not been taken, by their position."""
        self._taken = self._spooled = 0
        self._spooled_tick: int | None = None
        """The tick after the last one that has been read."""
        self._current_s = time.monotonic()
        """The last time at which the spool had grown, or had every tick of the plant."""

    @property
    def scenario(self) -> Scenario | None:
        """None until the first chunk has been read."""
        return self._tail.scenario if self._tail else None

    @property
    def follows_spool(self) -> bool:
        """Whether further ticks can be expected from the spool."""
        return self._spool is not None and time.monotonic() - self._current_s < SPOOL_TIMEOUT_S

    def add_newest(self, events: Sequence[TimedEvent], recorded: int) -> None:
        """Add the last of the `recorded` events of the run."""
        self._hold(events, recorded - len(events))

    def read_spool(self, plant_tick: int) -> list[SpoolPart]:
        """Add the events of the next chunks, and return these."""
        try:
            parts = self._next_parts()
        except (OSError, *INVALID):  # The timeline reports the reason.
            self._spool, parts = None, []
        for part in parts:
            self._hold(part.events, self._spooled)
            self._spooled += len(part.events)
            if part.answers:
                self._spooled_tick = part.first_tick + len(part.answers)
        if parts or (self._spooled_tick is not None and self._spooled_tick >= plant_tick):
            self._current_s = time.monotonic()
        return parts

    def take(self) -> Iterator[tuple[int, list[TimedEvent]]]:
        """Yield each series of consecutive events, after the number of those that are lost."""
        while self._held:
            lost = min(self._held) - self._taken
            if self.follows_spool and (lost or self.scenario is None):
                return
            self._taken += lost
            events = []
            while self._taken in self._held:
                events.append(self._held.pop(self._taken))
                self._taken += 1
            yield lost, events

    def _hold(self, events: Sequence[TimedEvent], first: int) -> None:
        self._held.update(entry for entry in enumerate(events, first) if entry[0] >= self._taken)

    def _next_parts(self) -> list[SpoolPart]:
        if self._spool is None:
            return []
        if self._tail is None:
            file = self._spool.open("rb")
            finalize(self, file.close)
            self._tail = SpoolTail(file)
        return [*islice(iter(self._tail.read, None), CHUNKS_PER_READ)]
