"""The sensor and link faults of a realtime run that ended before they could act.

Rule 1: a board uses one observation per loop iteration. A sensor fault acts only if one of these
        was read while the fault applied.
Rule 2: a link fault acts on the frames that its receiver consumes. Each observation carries one
        command, so the fault lasts at least one period there. It still meets no frame if the
        receiver stalls, or if the sender is slower or stalls.
Rule 3: where a board's trace is missing, every period is assumed to have been executed.
"""

from collections.abc import Iterator
from functools import cached_property
from typing import NamedTuple

import numpy as np

from decmesh.metrics.injected.intervals import NEVER, Interval
from decmesh.metrics.injected.link_history import LinkFault
from decmesh.metrics.injected.obstacles import Obstacle
from decmesh.recording.realtime_times import RealtimeBoardTimes, RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.column_statistics import parts
from plant_server.session.record import COMPLETE
from protocol.robot.body_changes import Refit
from protocol.robot.events import LinkCommand, ReferenceChange, applies_to
from protocol.robot.structure import all_pairs


class _LinkInterval(NamedTuple):
    """The observations in which a receiver may have had a fault of one directed link."""

    sender: int
    receiver: int
    ticks: range


class Sampling:
    """The observations and frames that the boards used. Only a complete realtime run misses any."""

    def __init__(self, run: Trajectory, times: RealtimeTimes | None) -> None:
        self._run, self._times = run, times
        self._can_miss = run.scenario.realtime is not None and run.ending == COMPLETE

    def why_unsampled(self, board: int, ticks: Interval | None) -> Obstacle | None:
        """Return why a board missed a sensor fault in some ticks; None if it did not."""
        if not self._can_miss or ticks is None or ticks.end_tick > self._run.end_tick:
            return None
        return _why_unsampled(self._run, self._times, board, range(*ticks))

    def why_no_frame(self, fault: LinkFault) -> Obstacle | None:
        """Return why a link fault met no frame; None if it may have met one."""
        if not self._can_miss or self._times is None or NEVER in fault.end_ticks.values():
            return None
        for (pair, _), end_tick in fault.end_ticks.items():
            ticks = range(fault.tick, self._received_ticks[end_tick][pair[1]])
            if not _met_no_frame(self._times, _LinkInterval(*pair, ticks)):
                return None
        return Obstacle.NO_FRAME

    @cached_property
    def _received_ticks(self) -> dict[int, dict[int, int]]:
        return dict(_link_deliveries(self._run))


def _why_unsampled(
    run: Trajectory, times: RealtimeTimes | None, board: int, ticks: range
) -> Obstacle | None:
    """Return why a board used no observation of some ticks; None if it used one."""
    if _next_sample(ticks.start, period_ticks(run, board)) not in ticks:
        return Obstacle.BETWEEN_SAMPLES
    rows = None if times is None else _iterations_within(times.boards[board], ticks)
    return Obstacle.SKIPPED_SAMPLES if rows is not None and rows.start == rows.stop else None


def _met_no_frame(times: RealtimeTimes, interval: _LinkInterval) -> bool:
    receiver = times.boards[interval.receiver]
    rows = _iterations_within(receiver, interval.ticks)
    if rows is None:
        return False
    newest_tick = receiver.newest_tick[interval.sender]
    return bool(newest_tick[rows.start - 1] == newest_tick[rows.stop - 1])


def _iterations_within(board: RealtimeBoardTimes, ticks: range) -> slice | None:
    """Return the iterations that used an observation of `ticks`; None if the trace has a gap."""
    first, stop = np.searchsorted(board.seen_tick, (ticks.start, ticks.stop)).tolist()
    if first == 0 or stop == len(board.seen_tick):
        return None
    is_complete = all(part.all() for part in parts(board.has_successor[first - 1 : stop]))
    return slice(first, stop) if is_complete else None


def _link_deliveries(run: Trajectory) -> Iterator[tuple[int, dict[int, int]]]:
    """Yield the tick of each link command, and the tick by which each receiver has it.

    The ticks are upper bounds: the plant may combine the orders for several links into one.
    """
    received_ticks: dict[int, int] = {}
    pairs = list(all_pairs(run.scenario.adjacency))
    for tick, event in run.events:
        if isinstance(event, LinkCommand):
            receivers = [pair[1] for pair in pairs if applies_to(event, *pair)]
        elif isinstance(event, ReferenceChange | Refit):
            receivers = [event.link if isinstance(event, Refit) else event.board]
        else:
            continue
        for board in receivers:
            earliest = max(tick, received_ticks.get(board, tick - 1) + 1)
            received_ticks[board] = _next_sample(earliest, period_ticks(run, board))
        if isinstance(event, LinkCommand):
            yield tick, dict(received_ticks)


def period_ticks(run: Trajectory, board: int) -> int:
    """Return the ticks from one sample of a board to the next."""
    return run.scenario.boards[board].ticks_per_period or 1


def _next_sample(tick: int, period: int) -> int:
    """Return the first tick from `tick` on in which a board gets an observation."""
    return tick + -tick % period
