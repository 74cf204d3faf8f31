"""Gaps in the frames that a board received from a neighbour in realtime, block by block."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

import numpy as np

from decmesh.tabular.columns import Flags, Integers
from protocol.wire.frames import NO_TICK


class Arrivals(NamedTuple):
    """Consecutive loop iterations of the receiver."""

    tick: Integers
    newest_tick: Integers
    """Tick of the newest frame that had arrived, before modelled faults."""
    present: Flags
    """Whether the sender was on the roster."""


class Gap(NamedTuple):
    """An interval in which no frame arrived from a neighbour on the roster."""

    from_tick: int
    until_tick: int
    iterations: int
    """Loop iterations of the receiver in the interval."""
    recovered: bool
    """False if the gap lasted until the run ended or a board left."""


def gaps(blocks: Iterable[Arrivals], longer_than_ticks: int) -> Iterator[Gap]:
    """Yield the long gaps in order."""
    since_tick, since_row, newest, rows, last_tick = None, 0, NO_TICK, 0, 0
    for block in blocks:
        if not len(block.tick):
            continue
        since_tick = int(block.tick[0]) if since_tick is None else since_tick
        changed = np.diff(block.newest_tick, prepend=newest) != 0
        ends = np.flatnonzero(changed | ~block.present)
        ticks, numbers = np.r_[since_tick, block.tick[ends]], np.r_[since_row, rows + ends]
        for i in np.flatnonzero(np.diff(ticks) > longer_than_ticks):
            recovered = bool(block.present[ends[i]] and block.newest_tick[ends[i]] != NO_TICK)
            yield Gap(int(ticks[i]), int(ticks[i + 1]), int(numbers[i + 1] - numbers[i]), recovered)
        since_tick, since_row = int(ticks[-1]), int(numbers[-1])
        newest, last_tick = int(block.newest_tick[-1]), int(block.tick[-1])
        rows += len(block.tick)
    if since_tick is not None and last_tick - since_tick > longer_than_ticks:
        yield Gap(since_tick, last_tick, rows - 1 - since_row, recovered=False)
