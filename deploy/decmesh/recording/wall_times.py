"""Wall times of plant and boards as columns.

Times are monotonic nanoseconds on the clock of the process that measured them; 0 means unknown.
"""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from decmesh.recording.chunk import AHEAD_TICKS_MAX, RecordChunk
from decmesh.tabular.columns import ColumnBuffer
from protocol.robot.scenario import Scenario
from protocol.wire.timing import NOT_RECEIVED, TickTiming, Timing

TWIN = "twin"
PLANT = "plant"
KB_PER_MB = 1024


class WallTimeBuilder:
    """Collects the timestamps of the ticks in a range."""

    def __init__(self, scenario: Scenario, ticks: range) -> None:
        self._ticks, boards = ticks, len(scenario.boards)
        self._links = max(map(len, scenario.adjacency))
        self._known_tick = 0
        self.plant = ColumnBuffer(np.int64, 2 + boards)
        """Per tick: the times of opening and closing, and the arrival of each torque."""
        self.boards = ColumnBuffer(np.int64, boards, 3 + self._links)
        """Per tick and board: the times at which it had observed, computed and sent, and the
        arrival of each neighbour's previous frame.
        """
        self.latest: dict[tuple[int, int], Timing] = {}
        """The last report of each board and incarnation."""

    def add(self, chunk: RecordChunk) -> None:
        """Process the next chunk."""
        records, first, stop = chunk.records, self._ticks.start, self._ticks.stop
        timed = {
            record.tick - first: (walls.opened_ns, walls.closed_ns, *walls.answered_ns)
            for record, walls in zip(records.ticks, records.walls, strict=True)
            if walls and first <= record.tick < stop
        }
        self.plant.put(np.array([*timed]), slice(None), [*timed.values()])
        self._known_tick = records.ticks[-1].tick if records.ticks else self._known_tick
        entries = []
        for board, timing in records.timings:
            self.latest[board, timing.incarnation] = timing
            entries += [
                (tick - first, board, timing.base_ns, *_padded_times(entry, self._links))
                for tick, entry in enumerate(timing.ticks, timing.tick)
                if first <= tick <= min(stop, self._known_tick + AHEAD_TICKS_MAX)
            ]
        if entries:
            table = np.array(entries, np.int64)
            base_ns, us = table[:, 2:3], table[:, 3:]
            self.boards.put(table[:, 0], table[:, 1], np.where(us < 0, 0, base_ns + us * 1000))


def _padded_times(entry: TickTiming, links: int) -> list[int]:
    """Return the times of a tick, with its arrival times cut or padded to `links` entries."""
    *times, arrived = entry
    return [*times, *arrived[:links], *[NOT_RECEIVED] * (links - len(arrived))]


def clocks_shared(facts: dict[str, Any], latest: Mapping[tuple[int, int], Timing]) -> bool:
    """Return whether all processes of a run reported the same clock."""
    clocks = {facts.get("clock", 0), *(timing.clock for timing in latest.values())}
    return bool(latest) and len(clocks) == 1 and 0 not in clocks


def resource_usage(
    joints: Sequence[str], facts: dict[str, Any], latest: Mapping[tuple[int, int], Timing]
) -> dict[str, tuple[float, float]]:
    """Return the CPU seconds and peak memory in MB of each process.

    The keys are "plant" or "twin", and the joint names. A joint with several successive boards gets
    their total time and their largest peak.
    """
    usage: dict[str, tuple[float, float]] = {}
    if "cpu_s" in facts:
        name = TWIN if facts.get("mode") == TWIN else PLANT
        usage[name] = (facts["cpu_s"], facts["memory_kb"] / KB_PER_MB)
    for (board, _), timing in sorted(latest.items(), key=lambda entry: entry[0]):
        cpu_s, memory_mb = usage.get(joints[board], (0.0, 0.0))
        seconds, megabytes = timing.cpu_us / 1e6, timing.memory_kb / KB_PER_MB
        usage[joints[board]] = (cpu_s + seconds, max(memory_mb, megabytes))
    return usage
