"""The hash function from which all randomness in a run is drawn.

A draw depends only on the run's seed and on its link, tick and purpose. Draws are therefore
independent of each other's order, and a run with noise is still deterministic. `protocol/README.md`
specifies the hash and gives test vectors.

Link faults are drawn for the pair (sender, receiver). Draws within a board use the pair (board,
board), which no link has.
"""

from functools import lru_cache
from math import pi, sqrt

from protocol.arithmetic.functions import LIBM, Arithmetic

MASK = (1 << 64) - 1
PHASE, JITTER, START_UP, INTERMITTENT = 0, 1, 2, 6
"""Purposes of the draws within a board. `protocol.robot.sensors` assigns one of 3 to 5 and 7 to 15
to the noise of each reading.
"""
GARBAGE = 16
"""The first purpose for garbage values. Each reading adds its index."""


def mix(value: int) -> int:
    """Apply one step of SplitMix64 (Steele, Lea, Flood 2014) to a 64-bit value."""
    value = (value + 0x9E3779B97F4A7C15) & MASK
    value = ((value ^ (value >> 30)) * 0xBF58476D1CE4E5B9) & MASK
    value = ((value ^ (value >> 27)) * 0x94D049BB133111EB) & MASK
    return value ^ (value >> 31)


def draw(seed: int, sender: int, receiver: int, tick: int, purpose: int) -> int:
    """Return 64 random bits for one purpose in one tick of one directed link."""
    return mix(mix(_root(seed, sender, receiver) ^ (tick & MASK)) ^ (purpose & MASK))


@lru_cache(maxsize=4096)
def _root(seed: int, sender: int, receiver: int) -> int:
    """Return the hash prefix that all draws of a link share."""
    value = mix(seed & MASK)  # Mixed first, so that links of different seeds never coincide.
    return mix(mix(value ^ (sender & MASK)) ^ (receiver & MASK))


class RandomStream:
    """The random draws of one board: `draw` with that board as sender and receiver."""

    def __init__(self, *, seed: int, board: int) -> None:
        self._root = _root(seed, board, board)

    def draw(self, tick: int, purpose: int) -> int:
        """Return 64 random bits."""
        return mix(mix(self._root ^ (tick & MASK)) ^ purpose)

    def uniform(self, tick: int, purpose: int) -> float:
        """Return a uniformly distributed u with 0 <= u < 1."""
        return (self.draw(tick, purpose) >> 11) * 2.0**-53

    def normal(self, tick: int, purpose: int, arithmetic: Arithmetic = LIBM) -> float:
        """Return a standard normal value (Box, Muller 1958), at most 6.7 in magnitude."""
        bits = self.draw(tick, purpose)
        radius = sqrt(-2.0 * arithmetic.log(((bits >> 32) + 1) * 2.0**-32))
        return radius * arithmetic.cos(2.0 * pi * ((bits & 0xFFFFFFFF) * 2.0**-32))
