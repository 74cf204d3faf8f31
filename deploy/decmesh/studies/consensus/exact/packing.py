"""Counts and patterns packed into integers, so that the search extends each in one operation.

Counts are a polynomial whose coefficient k is the number of patterns with k lost frames. It is
evaluated at a power of two that exceeds every coefficient, so sums and products are exact.

A pattern has one bit per round and arc, and above them its number of lost frames. The sum of two
disjoint patterns is their union, and a pattern with fewer losses is the smaller integer.
"""

from collections.abc import Sequence
from itertools import product
from math import comb

from decmesh.studies.consensus.exact.results import LostFrame


class Packing:
    """The layout for one search. Arcs are numbered by receiver, and then by link."""

    def __init__(self, senders: Sequence[Sequence[int]], rounds: int, lost_max: int) -> None:
        self.lost_max = lost_max
        self._arcs = [(sender, board) for board, links in enumerate(senders) for sender in links]
        self._first_arcs = [sum(map(len, senders[:board])) for board in range(len(senders))]
        self._rounds, self._slots = rounds, rounds * len(self._arcs)
        self._width = comb(self._slots, min(lost_max, self._slots // 2)).bit_length()
        self.counts_mask = (1 << self._width * (lost_max + 1)) - 1
        """Removes the counts of patterns with more than `lost_max` losses."""
        self.pattern_end = (lost_max + 1) << self._slots
        """The patterns with up to `lost_max` losses are those below this value."""

    def count(self, lost: int) -> int:
        """Return the counts of a single pattern with a number of losses."""
        return 1 << self._width * lost

    def pattern(self, round_: int, board: int, links: int) -> int:
        """Return the pattern in which a board loses the frames of some links, given as bits."""
        first = (round_ - 1) * len(self._arcs) + self._first_arcs[board]
        return links.bit_count() << self._slots | links << first

    def losses_left(self, pattern: int) -> int:
        """Return the number of further frames that may be lost after a pattern."""
        return self.lost_max - (pattern >> self._slots)

    def unpack_counts(self, counts: int) -> list[int]:
        """Return the number of patterns with 0 to `lost_max` losses."""
        mask = (1 << self._width) - 1
        return [counts >> self._width * lost & mask for lost in range(self.lost_max + 1)]

    def unpack_pattern(self, pattern: int) -> tuple[LostFrame, ...]:
        """Return the lost frames in ascending order."""
        slots = enumerate(product(range(1, self._rounds + 1), self._arcs))
        return tuple(sorted(LostFrame(r, *arc) for bit, (r, arc) in slots if pattern >> bit & 1))
