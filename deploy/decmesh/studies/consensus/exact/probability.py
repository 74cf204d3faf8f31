"""Probabilities from counts of patterns, if frames are lost independently.

Every sum has only positive terms, and decimal numbers do not underflow, so a probability of 1e-30
has as many correct digits as one of 0.5.
"""

from collections.abc import Mapping, Sequence
from decimal import Context, Decimal, localcontext
from math import comb

from decmesh.studies.consensus.exact.results import Interval

SMALLEST = 1e-300
"""A smaller probability is given as the interval from 0 to this value."""
_CONTEXT = Context(prec=40)

Counts = Mapping[int, Sequence[int]]
"""For each number of frames in an election, the number of patterns by lost frames."""


class IndependentLoss:
    """The probabilities of patterns of up to `frames` frames, at one loss."""

    def __init__(self, loss: float, frames: int) -> None:
        self._frames, self._lost, self._delivered = frames, [Decimal(1)], [Decimal(1)]
        with localcontext(_CONTEXT):
            for _ in range(frames):
                self._lost.append(self._lost[-1] * Decimal(loss))
                self._delivered.append(self._delivered[-1] * (1 - Decimal(loss)))

    def of(self, counts: Counts) -> float:
        """Return the probability that one of the counted patterns occurs."""
        with localcontext(_CONTEXT):
            terms = (
                count * self._lost[lost] * self._delivered[frames - lost]
                for frames, by_lost in counts.items()
                for lost, count in enumerate(by_lost)
                if count
            )
            return float(sum(terms))

    def more_than(self, lost_max: int) -> float:
        """Return the probability of more losses. It is smaller if boards are silent."""
        frames = self._frames
        return self.of({frames: [comb(frames, k) * (k > lost_max) for k in range(frames + 1)]})


def interval(low: float, high: float, *, is_possible: bool) -> Interval:
    """Return the bounds of a probability. One that `is_possible` is never given as exactly 0."""
    if is_possible and high < SMALLEST:
        return Interval(0.0, SMALLEST)
    return Interval(min(low, 1.0), min(high, 1.0))
