"""The part of a recording that a replay keeps in memory."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator

from decmesh.recording.chunk import RecordChunk
from protocol.robot.scenario import Scenario

LOOKAHEAD_TICKS = 1024
"""Forwarded frames and the output of a late board are recorded after the tick that needs them."""
HISTORY_S, HISTORY_TICKS_MIN = 5.0, 5000
"""A realtime board is evicted long before its trace can lag this far behind the plant."""


def history_ticks(scenario: Scenario) -> int:
    """Return the number of ticks for which past frames are kept."""
    return max(HISTORY_TICKS_MIN, round(HISTORY_S / scenario.run.tick_s))


def previewed(
    chunks: Iterable[RecordChunk], preview: Callable[[RecordChunk], None]
) -> Iterator[RecordChunk]:
    """Yield each chunk once `preview` has seen it and the `LOOKAHEAD_TICKS` that follow."""
    waiting: deque[RecordChunk] = deque()
    ticks = 0
    for chunk in chunks:
        preview(chunk)
        waiting.append(chunk)
        ticks += len(chunk.records.ticks)
        while ticks - len(waiting[0].records.ticks) >= LOOKAHEAD_TICKS:
            ticks -= len(waiting[0].records.ticks)
            yield waiting.popleft()
    yield from waiting
