"""How long things took: to agree, to decide, a frame on its way, a tick, and for whom it waited.

Rule 1: a time that is not known (0 ns) is in no statistic, and how many are in it is stated.
Rule 2: times of two clocks are subtracted only where both are one clock.
Rule 3: percentiles are nearest-rank, here as in `decmesh measure`: each is a value that there was.
"""

from typing import NamedTuple

import numpy as np

from decmesh.recording.arrays import LinkHistory, Recording
from decmesh.recording.epochs import Epochs
from decmesh.tabular.column_statistics import (
    finite_values,
    parts,
)
from decmesh.tabular.columns import (
    ColumnBuffer,
    Floats,
    Integers,
    blockwise,
    take,
)
from decmesh.tabular.percentiles import percentiles

PERCENTILES = (50, 90, 99, 100)


class Distribution(NamedTuple):
    """How values lie, in their unit."""

    known: int
    """How many values there are."""
    p50: float
    p90: float
    p99: float
    most: float


class WaitCounts(NamedTuple):
    """For whom the plant waited: the board whose answer was the last of a tick."""

    ticks: int
    """Ticks in which at least two boards answered, and it is known when."""
    last: Integers
    """In how many of them each board was the last, (N,)."""
    alone_ns: Floats
    """How long after the answer before it the last one came, one entry for each of `ticks`."""
    whose: Integers
    """Which board that was, one entry for each of `ticks`."""

    def of_board_ns(self, board: int) -> Floats:
        """Return the entries of `alone_ns` that belong to one board."""
        return blockwise(self.ticks, lambda block: self.alone_ns[block][self.whose[block] == board])


def spread(*columns: Floats) -> Distribution | None:
    """Return the percentiles of all finite values; None if there are none."""
    known = finite_values(*columns)
    if not len(known):
        return None
    return Distribution(len(known), *percentiles(known, PERCENTILES))


def between_ns(first_ns: Integers, then_ns: Integers) -> Floats:
    """Subtract two columns of timestamps; NaN where either is unknown."""

    def of_block(block: slice) -> Floats:
        first, then = first_ns[block], then_ns[block]
        return np.where((first > 0) & (then > 0), then - first, np.nan)

    return blockwise(len(first_ns), of_block)


def decisions_ns(recording: Recording, epochs: Epochs) -> Floats:
    """From the opening of an epoch's first tick until each member had decided, (E, N).

    A board has decided when it has thought the tick through in which it latches. Where its clock is
    not the plant's, it counts when the plant had its answer. NaN: no member, or not known.
    """
    decided_ns = recording.decided_ns if recording.clocks_shared else recording.answered_ns
    start = recording.trajectory.start_tick
    opened_ns = take(recording.opened_ns, epochs.first_tick - start)[:, None]
    took_ns = between_ns(opened_ns, take(decided_ns, epochs.latch_tick - start))
    return np.where(epochs.members, took_ns, np.nan)


def ways_ns(link: LinkHistory) -> Floats:
    """How long each frame was on its way, (T,); for boards that read one clock."""
    return between_ns(link.sent_ns, link.arrived_ns)


def ticks_ns(recording: Recording) -> Floats:
    """From the opening of each tick until the plant had all answers and had closed it, (T,)."""
    return between_ns(recording.opened_ns, recording.closed_ns)


def gaps_ns(recording: Recording) -> Floats:
    """From the end of each tick to the opening of the next, (T - 1,)."""
    return between_ns(recording.closed_ns[:-1], recording.opened_ns[1:])


def waits(recording: Recording) -> WaitCounts:
    """Find the board that responded last in each tick."""
    boards = recording.answered_ns.shape[1]
    last, alone_ns, whose = (
        np.zeros(boards, np.int64),
        ColumnBuffer(np.float64),
        ColumnBuffer(np.int64),
    )
    for answered_ns in parts(recording.answered_ns):
        compared = answered_ns[(answered_ns > 0).sum(axis=1) >= min(2, boards)]
        slowest, ordered = compared.argmax(axis=1), np.sort(compared, axis=1)
        last += np.bincount(slowest, minlength=boards)
        whose.append(slowest)
        alone_ns.append(
            ordered[:, -1] - ordered[:, -2] if boards > 1 else np.full(len(compared), np.nan)
        )
    return WaitCounts(whose.rows, last, alone_ns.finish(), whose.finish())
