"""The network graphs on which consensus is measured.

    line         like the joints of a body: i is linked to i - 1 and i + 1
    ring         a line whose last board is also linked to the first
    tree         a binary tree: i is linked to its parent (i - 1) // 2
    random       connected: each board but the first is linked to a random earlier board, and
                 every board has one more link to any random board
    small-world  a ring in which each board is linked to the two nearest on each side, plus one
                 random shortcut per ten links (Newman and Watts 1999)

Random choices derive from the seed. In all these families, links are bidirectional. A graph file
(`arc_file`) can define any arcs; as in the paper, the pair (i, j) means that i receives from j.
"""

from dataclasses import dataclass
from functools import cache
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from decmesh.studies.consensus.draws import draws, link_roots, uniform
from decmesh.tabular.columns import Integers

RANDOM_GRAPHS = ("random", "small-world")
GRAPHS = ("line", "ring", "tree", *RANDOM_GRAPHS)
SHORTCUTS = 0.1
"""Random shortcuts of a small-world graph, as a fraction of the links in its ring."""
_BEFORE_ALL_TICKS = -1
_PARENT, _TARGET, _SHORTCUT = range(3)


class Arc(NamedTuple):
    """A directed link from the board `speaker` to the board `listener`, with its schedule.

    The field names of `Arc` and `Topology` enter journal keys, through the repr of a case.
    """

    speaker: int
    listener: int
    rounds: tuple[int, ...] = ()
    """The rounds in which the arc exists, counted from 1. Empty means all rounds."""


class Topology(NamedTuple):
    """The definition of a network: a graph family and a seed, or explicit arcs."""

    name: str
    boards: int
    seed: int = 0
    """The seed of a random family."""
    arcs: tuple[Arc, ...] = ()
    """The arcs of a graph file; empty for a family."""
    labels: tuple[str, ...] = ()
    """The names of the boards in a graph file."""
    reach: int = 1
    """For a line, the number of neighbours on each side. It models the wireless range."""

    def label(self, board: int) -> str:
        """Return the display name of a board."""
        return self.labels[board] if self.labels else f"board {board}"


@dataclass(frozen=True, eq=False)
class ArcTable:
    """All arcs as arrays, sorted by sender."""

    boards: int
    senders: Integers
    receivers: Integers
    first: Integers
    """Offsets, (boards + 1,): sender i has the arcs first[i] to first[i + 1] - 1."""
    present: NDArray[np.bool_]
    """Whether each arc exists in each round, (period, arcs). A static network has period 1."""

    def outgoing(self, places: Integers) -> tuple[Integers, Integers]:
        """Return the outgoing arcs of some senders, and the sender's place for each arc.

        A place is an index into a flat array of boards: epoch * boards + board.
        """
        senders = places % self.boards
        first = self.first[senders]
        counts = self.first[senders + 1] - first
        before = np.cumsum(counts) - counts
        arcs = np.arange(counts.sum()) + np.repeat(first - before, counts)
        return arcs, np.repeat(places, counts)

    def receiver_places(self, arcs: Integers, places: Integers) -> Integers:
        """Return the places of the arcs' receivers, given those of their senders."""
        receiver_places: Integers = places + (self.receivers - self.senders)[arcs]
        return receiver_places

    def in_round(self, number: int) -> NDArray[np.bool_]:
        """Return the mask of arcs that exist in a round, counted from 1. The schedule repeats."""
        present: NDArray[np.bool_] = self.present[(number - 1) % len(self.present)]
        return present

    def reversed(self) -> ArcTable:
        """Return the network in which both the arcs and the schedule run backwards."""
        order = np.argsort(self.receivers, kind="stable")
        senders, receivers = self.receivers[order], self.senders[order]
        first = np.searchsorted(senders, np.arange(self.boards + 1))
        return ArcTable(self.boards, senders, receivers, first, self.present[::-1, order])

    @property
    def is_scheduled(self) -> bool:
        """Whether the set of arcs changes from round to round."""
        return len(self.present) > 1


@cache
def arc_table(topology: Topology) -> ArcTable:
    """Build the arc table of a network."""
    boards, arcs = topology.boards, sorted(topology.arcs)
    if arcs:
        senders = np.array([arc.speaker for arc in arcs])
        receivers = np.array([arc.listener for arc in arcs])
    else:
        starts, ends = _links(topology).T
        both = np.concatenate([starts * boards + ends, ends * boards + starts])
        senders, receivers = np.divmod(np.unique(both), boards)
        distinct = senders != receivers
        senders, receivers = senders[distinct], receivers[distinct]
    period = max((max(arc.rounds, default=1) for arc in arcs), default=1)
    present = np.ones((period, len(senders)), dtype=np.bool_)
    for place, arc in enumerate(arcs):
        if arc.rounds:
            present[:, place] = False
            present[[number - 1 for number in arc.rounds], place] = True
    first = np.searchsorted(senders, np.arange(boards + 1))
    return ArcTable(boards, senders, receivers, first, present)


def _links(topology: Topology) -> Integers:
    """Return both ends of each link, one row per link. Duplicates and self-loops may occur."""
    graph, boards, seed = topology[:3]
    all_boards = np.arange(boards)
    later = all_boards[1:]
    match graph:
        case "line":
            hops = range(1, min(topology.reach, boards - 1) + 1)
            return np.concatenate(
                [np.column_stack([later[n - 1 :] - n, later[n - 1 :]]) for n in hops]
            )
        case "ring":
            return np.column_stack([all_boards, (all_boards + 1) % boards])
        case "tree":
            return np.column_stack([(later - 1) // 2, later])
        case "random":
            lower = np.column_stack([_draw_below(later, seed, later, _PARENT), later])
            targets = _draw_below(boards, seed, all_boards, _TARGET)
            return np.concatenate([lower, np.column_stack([targets, all_boards])])
        case _:
            ring = [np.column_stack([all_boards, (all_boards + i) % boards]) for i in (1, 2)]
            roots = link_roots(seed, all_boards, all_boards)
            chosen = all_boards[uniform(roots, _BEFORE_ALL_TICKS, _SHORTCUT) < 2 * SHORTCUTS]
            targets = _draw_below(boards, seed, chosen, _TARGET)
            return np.concatenate([*ring, np.column_stack([targets, chosen])])


def _draw_below(count: Integers | int, seed: int, boards: Integers, purpose: int) -> Integers:
    """Draw a number below `count` for each board, independently of losses and urgencies."""
    bits = draws(link_roots(seed, boards, boards), _BEFORE_ALL_TICKS, purpose)
    return (bits % np.asarray(count).astype(np.uint64)).astype(np.int64)


@cache
def link_count(topology: Topology) -> int:
    """Return the pairs of boards that are connected in at least one direction."""
    table = arc_table(topology)
    arcs = zip(table.senders.tolist(), table.receivers.tolist(), strict=True)
    return len({frozenset(arc) for arc in arcs})
