"""Named signals as step curves of bounded size, for the report and the live page.

A bin keeps its first and last sample, its extremes, its first gap and its first value that is off
the scale. Each of these therefore stays visible, even if it lasts one tick. An interruption right
after a kept value is kept too, so that no line joins isolated values.
"""

from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from decmesh.plots.decimation import bin_rows
from decmesh.recording.signal_columns import Signal
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import BLOCK_ROWS, Flags, Floats, Integers, blocks

SCALE_MAX = 1e300
"""The arithmetic of an axis overflows near the largest double."""


class Steps(NamedTuple):
    """Samples with ascending ticks, each of which holds until the next."""

    ticks: Integers
    values: Floats
    """NaN in a gap."""
    is_set: Flags

    @property
    def on_scale(self) -> Flags:
        """Whether an axis can show each value."""
        return np.abs(self.values) <= SCALE_MAX

    @property
    def off_scale(self) -> Flags:
        """Whether each value was recorded, but is non-finite or too large for an axis."""
        return self.is_set & ~self.on_scale

    def at(self, rows: Integers | slice) -> Steps:
        """Return some of the samples."""
        return Steps(self.ticks[rows], self.values[rows], self.is_set[rows])

    def decimated(self, bin_ticks: int) -> Steps:
        """Return at most nine samples per bin. Bins start at multiples of `bin_ticks`."""
        if not (count := len(self.ticks)):
            return self
        bins = self.ticks // bin_ticks
        first = np.flatnonzero(np.diff(bins, prepend=bins[0] - 1))
        sizes, drawn = np.diff(first, append=count), np.where(self.on_scale, self.values, np.nan)
        extremes = (drawn == f.reduceat(drawn, first).repeat(sizes) for f in (np.fmin, np.fmax))
        kept = [
            np.minimum.reduceat(np.where(flags, np.arange(count), count - 1), first)
            for flags in (*extremes, self.off_scale, ~self.is_set)
        ]
        rows = np.unique([first, first + sizes - 1, *kept])
        interruptions = np.flatnonzero(self.on_scale[:-1] & ~self.on_scale[1:]) + 1
        return self.at(np.union1d(rows, np.intersect1d(rows + 1, interruptions)))

    def isolated(self, ticks_max: float) -> Steps:
        """Return the samples of the unbroken lines that last at most `ticks_max`.

        The curve must end with a gap.
        """
        edges = np.flatnonzero(np.diff(self.on_scale, prepend=False))
        starts, stops = edges[::2], edges[1::2]
        is_short = self.ticks[stops] - self.ticks[starts] <= ticks_max
        return self.at(np.flatnonzero(self.on_scale)[is_short.repeat(stops - starts)])


def gap(tick: int) -> Steps:
    """Return a sample that ends a curve."""
    return Steps(np.array([tick]), np.array([np.nan]), np.array([False]))


def joined(parts: Iterable[Steps]) -> Steps:
    """Concatenate one or more curves."""
    return Steps._make(map(np.concatenate, zip(*parts, strict=True)))


def signal_steps(signal: Signal, start_tick: int) -> Steps:
    """Decimate a signal block by block. The curve ends with a gap after the last tick."""
    count = len(signal.values)
    parts = [
        Steps(np.arange(b.start, b.stop) + start_tick, *signal.rows(b)).decimated(bin_rows(count))
        for b in blocks(count, BLOCK_ROWS)
    ]
    return joined([*parts, gap(start_tick + count)])


def signals_by_name(run: Trajectory) -> dict[str, dict[int, Signal]]:
    """Group a run's signals by their name without the joint, then by board."""
    groups: dict[str, dict[int, Signal]] = {}
    for full_name, signal in run.signals.items():
        joint, _, name = full_name.rpartition(".")
        groups.setdefault(name, {})[run.joints.index(joint)] = signal
    return groups
