"""How wide a network is: after how many rounds everybody can have heard of everybody.

Theory: write 0 where i hears j (and for i = j), minus infinity elsewhere, and the rounds of
max-consensus are products of that matrix with what the boards know, in the max-plus algebra. All
know the maximum, whoever has it, when no minus infinity is left in the product; for a network that
never changes that is its power, and the number of rounds is the diameter (Nejad, Attia, Raisch
2009 and 2010; Manathara, Dukkipati, Ghose 2011).

A few searches settle what is long and thin. Else the product is taken for 64 boards at a time, a
bit each, which is exact for any network; over `SWEPT_BOARDS_MAX` boards, where that takes long,
the longest way that the searches found has to do, and may be a round or two short.
"""

from collections.abc import Callable
from functools import cache
from math import exp, log

import numpy as np
from scipy.sparse import csr_array
from scipy.sparse.csgraph import breadth_first_order, connected_components, dijkstra

from decmesh.studies.consensus.graphs import ArcTable, Topology, arc_table
from decmesh.tabular.columns import Integers

SEARCHES_MAX = 20
SWEPT_BOARDS_MAX = 10_000
WORD_BITS = 64
KNOWN: dict[str, Callable[[Topology], int]] = {
    "line": lambda line: -((1 - line.boards) // line.reach),
    "ring": lambda ring: max(1, ring.boards // 2),
}
"""Families whose diameter is known: in a ring, where all boards are alike, a search takes long."""
UNSEEN = 1e-6
"""Chance that agreement takes longer than an epoch is watched, at most."""


@cache
def rounds_needed(topology: Topology) -> int:
    """Rounds after which everybody knows the maximum, whoever has it: without loss, at the latest.

    The diameter of a network that stays as it is.
    """
    if not topology.arcs and topology.name in KNOWN:
        return KNOWN[topology.name](topology)
    table = arc_table(topology)
    longest, open_ = 1, np.arange(table.boards)
    if not table.switches:
        longest, open_ = _searched(table)
    if table.boards > SWEPT_BOARDS_MAX:
        return longest
    for start in range(0, len(open_), WORD_BITS):
        longest = _swept(table, open_[start : start + WORD_BITS], longest)
    return longest


def unheard(topology: Topology) -> tuple[int, Integers] | None:
    """A board and all those that never hear of it, if there are any."""
    table = arc_table(topology)
    arcs = _matrix(table)
    count, part = connected_components(arcs, connection="strong")
    if count == 1:
        return None
    # Who says nothing to another part is heard by the fewest.
    leaving = part[table.speakers] != part[table.listeners]
    silent = np.setdiff1d(np.arange(count), part[table.speakers[leaving]])
    speaker = int(np.flatnonzero(part == silent[0])[0])
    heard = breadth_first_order(arcs, speaker, return_predecessors=False)
    return speaker, np.setdiff1d(np.arange(table.boards), heard)


def rounds_to_watch(topology: Topology, loss: float) -> int:
    """How many rounds of an epoch to play, so that it almost never ends without agreement.

    Agreement is there when every board has heard of the maximum over so many arcs at most, each of
    which lets a frame through with 1 - loss per round. Chernoff's bound of the binomial tail, for
    all boards together. On a schedule an arc that is missed may come again only in its next period.
    """
    hops, table = rounds_needed(topology), arc_table(topology)
    if table.boards > SWEPT_BOARDS_MAX:
        hops = int(1.5 * hops)  # The true one may be larger.
    rounds = hops
    while loss > 0.0 and table.boards * _too_few(rounds, hops, 1.0 - loss) > UNSEEN:
        rounds += 1
    return rounds * len(table.there)


def _too_few(rounds: int, hops: int, heard: float) -> float:
    """Bound the chance of less than `hops` successes in so many rounds."""
    share = hops / rounds
    if share >= heard:
        return 1.0
    apart = share * log(share / heard) + (1.0 - share) * log((1.0 - share) / (1.0 - heard))
    return exp(-rounds * apart)


def _matrix(table: ArcTable) -> "csr_array[np.float64]":
    """Entry (i, j) is there if j hears i."""
    ones = np.ones(len(table.speakers))
    shape = (table.boards, table.boards)
    return csr_array((ones, table.listeners, table.first), shape=shape)


def _searched(table: ArcTable) -> tuple[int, Integers]:
    """Search from a few boards: the largest distance seen, and who may have a larger one.

    From v nobody is farther than from v to u and on from u (the triangle inequality).
    """
    arcs = _matrix(table)
    back = arcs.T.tocsr()
    longest, bounds, start = 1, np.full(table.boards, np.inf), 0
    for search in range(SEARCHES_MAX):
        hops = dijkstra(arcs, indices=[start], unweighted=True)[0]
        farthest = hops.max()
        assert np.isfinite(farthest), "the network is strongly connected"
        longest = max(longest, int(farthest))
        to_start = dijkstra(back, indices=[start], unweighted=True)[0]
        bounds = np.minimum(bounds, to_start + farthest)
        if bounds.max() <= longest:
            break
        start = int((bounds if search % 2 else hops).argmax())
    return longest, np.flatnonzero(bounds > longest)


def _swept(table: ArcTable, sources: Integers, least: int) -> int:
    """Play rounds until everybody has heard of each of up to 64 boards; return how many it took."""
    known = np.zeros(table.boards, dtype=np.uint64)
    known[sources] = np.uint64(1) << np.arange(len(sources), dtype=np.uint64)
    everything = np.bitwise_or.reduce(known)
    order = np.argsort(table.listeners, kind="stable")
    speakers, (listeners, first) = (
        table.speakers[order],
        np.unique(table.listeners[order], return_index=True),
    )
    rounds = 0
    while (known != everything).any():
        rounds += 1
        said = known[speakers]
        if table.switches:
            said[~table.in_round(rounds)[order]] = 0
        known[listeners] |= np.bitwise_or.reduceat(said, first)
    return max(rounds, least)
