"""The timeline of recordings. A request reads only its range of ticks, or its epoch."""

from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any

import numpy as np

from decmesh.live.curves import Point, mcu_boards, plotted_indices, timeline_setup
from decmesh.live.epoch_cells import EpochCell, epoch_cells
from decmesh.live.epoch_messages import EpochView, epoch_view
from decmesh.live.recorded_run import RecordedRun, decimated
from decmesh.live.server import Request, Routes
from decmesh.metrics.summary import consensus_keys
from decmesh.plots.decimation import bin_rows
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.report.delivery import delivery_label
from decmesh.tabular.columns import release_pages

RANGES_CACHED = 8


class RecordedTimeline:
    """Figures, ranges and epochs of one recording."""

    def __init__(self, recorded: RecordedRun) -> None:
        self._recorded, self._run = recorded, recorded.run
        self._analysis, self._epochs = recorded.analysis, recorded.analysis.epochs
        self._cached_range = lru_cache(RANGES_CACHED)(self._range)

    def figures(self, _request: Request) -> dict[str, Any]:
        """Return the headline figures, with the values of `summary.json`."""
        run, bus = self._run, self._analysis.bus
        return {
            "setup": timeline_setup(run.scenario),
            "consensus": consensus_keys(self._analysis),
            "failed": self._analysis.failed_elections,
            "bus_load": bus and bus.load,
            "mcu_peak": max((load.load_max for load in run.mcu.values()), default=None),
        }

    def range(self, request: Request) -> dict[str, Any]:
        """Return points and cells of the ticks from `from` up to, but excluding, `to`."""
        run = self._run
        first = min(max(request.numbers.get("from", 0), run.start_tick), run.end_tick)
        end = min(max(request.numbers.get("to", run.end_tick), first), run.end_tick)
        return self._cached_range(first, end)

    def epoch(self, request: Request) -> EpochView:
        """Return the election of epoch `number`. Raises ValueError if there is none."""
        if self._epochs is None:
            raise ValueError("elections are off in this run")
        return epoch_view(self._run, self._epochs, request.numbers.get("number", 0), self._delivery)

    def _range(self, first: int, end: int) -> dict[str, Any]:
        rows = slice(first - self._run.start_tick, end - self._run.start_tick)
        response = {
            "bin_ticks": bin_rows(end - first),
            "points": self._recorded.points(rows),
            "mcu": self._mcu_points(rows),
            "cells": self._cells(first, end),
        }
        release_pages()
        return response

    def _mcu_points(self, rows: slice) -> list[Point]:
        part, emulated = self._run.rows(rows), mcu_boards(self._run.scenario)
        if (loads := part.mcu_load) is None:
            return []
        lines = [emulated[index] for index in plotted_indices(len(emulated))]
        return decimated(part, lambda block: 100.0 * loads[block][:, lines])

    def _cells(self, first: int, end: int) -> list[EpochCell]:
        if self._epochs is None or (latency := self._analysis.latency) is None:
            return []
        election = self._run.scenario.election
        period = election.period_ticks
        rows = np.searchsorted(self._epochs.number, (first // period, -(-end // period)))
        return epoch_cells(self._epochs, latency, election, slice(*rows))

    def _delivery(self, sender: int, receiver: int, tick: int) -> tuple[str, int]:
        link, row = self._recorded.recording.links[sender, receiver], tick - self._run.start_tick
        delivery = DeliveryStatus(int(link.delivery[row]))
        late_ticks = (
            int(link.consumed_tick[row]) - tick - 1 if delivery is DeliveryStatus.LATE else 0
        )
        return delivery_label(delivery), late_ticks


def recorded_routes(runs: Sequence[RecordedRun]) -> Routes:
    """Return the routes of the timelines. The parameter `robot` selects a recording."""
    timelines = [RecordedTimeline(run) for run in runs]

    def route(method: Callable[[RecordedTimeline, Request], Any]) -> Callable[[Request], Any]:
        def handle(request: Request) -> Any:
            if (robot := request.numbers.get("robot", 0)) >= len(timelines):
                raise ValueError(f"robot {robot} does not exist; use 0 to {len(timelines) - 1}")
            return method(timelines[robot], request)

        return handle

    return {
        "GET figures": route(RecordedTimeline.figures),
        "GET range": route(RecordedTimeline.range),
        "GET epoch": route(RecordedTimeline.epoch),
    }
