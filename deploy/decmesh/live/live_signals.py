"""The newest named signals of a running robot, from its spool.

As in a recording, a report's values hold until the board's next report, or until the board leaves.
"""

from collections import defaultdict, deque
from itertools import groupby
from typing import Any, NamedTuple

import numpy as np

from decmesh.live.signal_plot import signal_plot
from decmesh.live.spool_tail import SpoolPart
from decmesh.plots.decimation import bin_rows
from decmesh.plots.signal_steps import Steps, gap, joined
from decmesh.recording.signal_columns import NAMES_MAX, Departures
from decmesh.tabular.columns import Floats, Integers
from protocol.wire.frames import decode_report
from protocol.wire.signals import Signals

VALUES_KEPT, BATCHES_KEPT = 1 << 19, 2048
"""Per board. 32 signals at 1 kHz then still fill the 15 s that the page follows."""


class LiveSignals:
    """An accumulator of consecutive chunks."""

    def __init__(self) -> None:
        self.names: dict[str, None] = {}
        """The names without their joints. They are only appended, so each keeps its index."""
        self._boards: defaultdict[int, _BoardSignals] = defaultdict(_BoardSignals)
        self._departures = Departures()
        self._end_tick = 0

    def add(self, part: SpoolPart) -> None:
        """Add the next chunk."""
        self._end_tick = max(self._end_tick, part.first_tick + len(part.answers))
        self._departures.add(part.events)
        by_board = defaultdict(list)
        for board, payload in part.reports:
            if isinstance(report := decode_report(payload), Signals) and report.is_valid:
                by_board[board].append(report)
        for board, reports in sorted(by_board.items()):
            self._boards[board].add(reports)
            self.names |= self._boards[board].names

    def plot(self, name: str, first: int, end: int) -> dict[str, Any]:
        """Return the plot of a name from tick `first` up to, but excluding, `end`."""
        boards = {i: board for i, board in self._boards.items() if name in board.names}
        kept_from = max(board.kept_from for board in boards.values())
        end, departures = min(end, self._end_tick), self._departures.ticks
        curves = {i: board.steps(name, first, end, departures[i]) for i, board in boards.items()}
        return signal_plot(curves, kept_from if kept_from > first else None)


class _Batch(NamedTuple):
    incarnation: int
    names: tuple[str, ...]
    ticks: Integers
    values: Floats


class _BoardSignals:
    def __init__(self) -> None:
        self.kept_from = self._size = 0
        self.names: dict[str, None] = {}
        self._batches: deque[_Batch] = deque()

    def add(self, reports: list[Signals]) -> None:
        batches = self._batches
        for (incarnation, names), group in groupby(reports, lambda r: (r.incarnation, r.names)):
            if len({*self.names, *names}) <= NAMES_MAX:
                self.names |= dict.fromkeys(names)
                ticks, values = zip(*((r.tick, r.values) for r in group), strict=True)
                batches.append(_Batch(incarnation, names, np.array(ticks), np.array(values)))
                self._size += batches[-1].values.size
        while len(batches) > (1 if self._size > VALUES_KEPT else BATCHES_KEPT):
            self._size -= batches.popleft().values.size
            self.kept_from = int(batches[0].ticks[0])

    def steps(self, name: str, first: int, end: int, departures: dict[int, int]) -> Steps:
        parts = []
        stops = [*(int(batch.ticks[0]) for batch in self._batches), end][1:]
        for batch, following in zip(self._batches, stops, strict=True):
            stop = min(following, end, departures.get(batch.incarnation, end))
            if name not in batch.names or stop <= max(first, batch.ticks[0]):
                continue
            held = max(int(batch.ticks.searchsorted(first, "right")) - 1, 0)
            rows = slice(held, batch.ticks.searchsorted(stop))
            ticks = np.maximum(batch.ticks[rows], first)
            values = batch.values[rows, batch.names.index(name)]
            parts += [Steps(ticks, values, np.ones(len(ticks), bool)), gap(stop)]
        steps = joined([*parts, gap(end)])
        lasting = np.flatnonzero(np.diff(steps.ticks, append=end + 1) > 0)
        return steps.at(lasting).decimated(bin_rows(end - first))
