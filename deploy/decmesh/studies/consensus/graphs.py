"""Networks to measure consensus on: who hears whom.

line         as the joints of a body: i hears i - 1 and i + 1
ring         the same, and the last hears the first
tree         binary: i hears (i - 1) // 2, and who has it there
random       connected: each board but the first has a link to a random one before it, and each
             one more to anybody
small-world  a ring in which each board hears the two next ones on both sides; and one link in ten
             has another beside it, to anybody (Newman and Watts 1999)

What is random is drawn from the seed. In all of these, links go both ways. A file of arcs
(`arc_file`) has whatever it says: then the pair (i, j) is there if i hears j, as in the paper.
"""

from dataclasses import dataclass
from functools import cache
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from decmesh.studies.consensus.draws import draws, link_roots, uniform
from decmesh.tabular.columns import Integers

GRAPHS = ("line", "ring", "tree", "random", "small-world")
SHORTCUTS = 0.1
"""Of a small world: so many links, as a share of those in the ring, go to anybody."""
_BEFORE_ALL_TICKS = -1
_PARENT, _ANYBODY, _SHORTCUT = range(3)


class Arc(NamedTuple):
    """Who hears whom, by index, and in which rounds of a schedule."""

    speaker: int
    listener: int
    rounds: tuple[int, ...] = ()
    """From 1; none: in all of them."""


class Topology(NamedTuple):
    """A network by all that it takes to build it again: a family and a seed, or its arcs."""

    name: str
    boards: int
    seed: int = 0
    """Of a family that has chance in it."""
    arcs: tuple[Arc, ...] = ()
    """From a file; a family has none here."""
    labels: tuple[str, ...] = ()
    """How a file calls its boards."""
    reach: int = 1
    """Of a line: each board hears so many to both sides, as over the air."""

    def label(self, board: int) -> str:
        """How people call a board."""
        return self.labels[board] if self.labels else f"board {board}"


@dataclass(frozen=True, eq=False)
class ArcTable:
    """All arcs as arrays, ordered by who speaks."""

    boards: int
    speakers: Integers
    listeners: Integers
    first: Integers
    """Shape (boards + 1): those of speaker i are first[i] to first[i + 1] - 1."""
    there: NDArray[np.bool_]
    """Shape (period, arcs): in which rounds of the schedule; one that never changes has one."""

    def said_by(self, places: Integers) -> tuple[Integers, Integers]:
        """All arcs of some speakers, each with its speaker's place.

        Places count the boards of one epoch after the other.
        """
        speakers = places % self.boards
        first, counts = self.first[speakers], np.diff(self.first)[speakers]
        before = np.cumsum(counts) - counts
        arcs = np.arange(counts.sum()) + np.repeat(first - before, counts)
        return arcs, np.repeat(places, counts)

    def heard_at(self, arcs: Integers, places: Integers) -> Integers:
        """The places of the listeners, from those of the speakers."""
        at: Integers = places + (self.listeners - self.speakers)[arcs]
        return at

    def in_round(self, number: int) -> NDArray[np.bool_]:
        """Which arcs are there in a round of an epoch, from 1; a schedule starts again."""
        present: NDArray[np.bool_] = self.there[(number - 1) % len(self.there)]
        return present

    @property
    def switches(self) -> bool:
        """Whether who hears whom changes from round to round."""
        return len(self.there) > 1


@cache
def arc_table(topology: Topology) -> ArcTable:
    """Build a network."""
    boards, arcs = topology.boards, sorted(topology.arcs)
    if arcs:
        speakers = np.array([arc.speaker for arc in arcs])
        listeners = np.array([arc.listener for arc in arcs])
    else:
        one, other = _links(topology).T
        both = np.concatenate([one * boards + other, other * boards + one])
        speakers, listeners = np.divmod(np.unique(both), boards)
        apart = speakers != listeners
        speakers, listeners = speakers[apart], listeners[apart]
    period = max((max(arc.rounds, default=1) for arc in arcs), default=1)
    there = np.ones((period, len(speakers)), dtype=np.bool_)
    for place, arc in enumerate(arcs):
        if arc.rounds:
            there[:, place] = np.isin(np.arange(1, period + 1), arc.rounds)
    first = np.searchsorted(speakers, np.arange(boards + 1))
    return ArcTable(boards, speakers, listeners, first, there)


def _links(topology: Topology) -> Integers:
    """Both ends of each link, a row each; some may be there twice, or be no links."""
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
            lower = np.column_stack([_one_of(later, seed, later, _PARENT), later])
            anybody = _one_of(boards, seed, all_boards, _ANYBODY)
            return np.concatenate([lower, np.column_stack([anybody, all_boards])])
        case _:
            near = [np.column_stack([all_boards, (all_boards + i) % boards]) for i in (1, 2)]
            own = link_roots(seed, all_boards, all_boards)
            chosen = all_boards[uniform(own, _BEFORE_ALL_TICKS, _SHORTCUT) < 2 * SHORTCUTS]
            anybody = _one_of(boards, seed, chosen, _ANYBODY)
            return np.concatenate([*near, np.column_stack([anybody, chosen])])


def _one_of(count: Integers | int, seed: int, boards: Integers, purpose: int) -> Integers:
    """Let boards draw a number below a count, from what no link and no urgency is drawn from."""
    bits = draws(link_roots(seed, boards, boards), _BEFORE_ALL_TICKS, purpose)
    return (bits % np.asarray(count).astype(np.uint64)).astype(np.int64)
