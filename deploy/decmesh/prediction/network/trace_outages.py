"""The outages of a replayed trace that split the network for longer than an election period.

An outage of a link with a working detour is not one of them: rounds can make up for it.
"""

from functools import cache
from itertools import pairwise

import numpy as np

from decmesh.prediction.network.election_network import Booleans, shortest_distances
from decmesh.prediction.network.trace_replay import NEVER, Ticks, TraceReplay
from decmesh.tabular.columns import Integers
from protocol.robot.network import Link


def silences(ages: Ticks, longer_than: int) -> list[tuple[int, int]]:
    """Return the tick of the last arrival before each long gap, and the ticks to the next one."""
    arrivals = np.flatnonzero(ages != NEVER)
    gaps = np.diff(arrivals, append=arrivals[:1] + len(ages))
    is_long = gaps > longer_than
    return [*zip(arrivals[is_long].tolist(), gaps[is_long].tolist(), strict=True)]


def long_outages(replay: TraceReplay, period_ticks: int) -> Booleans:
    """Return whether such an outage splits the network in each tick."""
    down = {
        pair: np.resize(_down(ages, period_ticks), replay.ticks)
        for pair, ages in replay.ages.items()
    }

    @cache
    def is_split(working: tuple[Link, ...]) -> bool:
        return bool(np.isinf(shortest_distances(replay.boards, dict.fromkeys(working, 1))).any())

    changes = {int(tick) + 1 for each in down.values() for tick in np.flatnonzero(np.diff(each))}
    split = np.zeros(replay.ticks, dtype=bool)
    for start, end in pairwise(sorted({0, *changes, replay.ticks})):
        split[start:end] = is_split(tuple(pair for pair, each in down.items() if not each[start]))
    return split


def outage_lengths(split: Booleans) -> Integers:
    """Return the ticks of each outage. The trace repeats, so one can span its end."""
    gaps = np.diff(working := np.flatnonzero(~split), append=working[:1] + len(split))
    return gaps[gaps > 1] - 1


def touches(split: Booleans, starts: Integers, ticks: int) -> Booleans:
    """Return whether an outage lies within the `ticks` that follow each start."""
    before = np.cumsum(np.resize(split, len(split) + ticks))
    return np.asarray(split[starts] | (before[starts + ticks] > before[starts]))


def _down(ages: Ticks, period_ticks: int) -> Booleans:
    down = np.zeros(len(ages), dtype=bool)
    for tick, gap in silences(ages, period_ticks):
        np.put(down, range(tick + 1, tick + gap), v=True, mode="wrap")
    return down
