"""The wireless channel at one receiver: simultaneous transmissions arrive as their sum.

1. In a pair of slots, each sender transmits its level x and then a one. Both pass through the same
   fading, so the receiver gets only sum(h x) and sum(h). It learns neither the identity nor the
   number of the senders.
2. Each coefficient h > 0 and the noise are hashes of seed, sender, receiver and slot pair, like the
   link faults. A sender whose frame is lost is absent from both sums.
3. All values are integers, so the sums are independent of the order, and a single sender's level is
   recovered exactly.

The model follows Molinari, Agrawal, Stanczak and Raisch 2021. The integer arithmetic is our
addition.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from protocol.robot.random_hash import draw

FADING, LEVEL_NOISE, ONE_NOISE = 9, 10, 11
"""Purposes of the random draws. The lower numbers are in `link_model`."""
FULL = 1024
"""The channel coefficient without attenuation."""
LEVELS_PER_RAD = 1 << 24
BOARDS_MAX = (1 << 10) - 1
"""A level's low bits are its board index plus 1, so that levels are distinct and non-zero."""
NOISE_LEVEL = LEVELS_PER_RAD * (BOARDS_MAX + 1)
"""The unit of the noise on levels: the level of an urgency of 1 rad."""
URGENCY_MAX = 63.0
"""In radians, ten turns of a joint. Larger urgencies are clamped."""


class Superposition(NamedTuple):
    """The two sums received in a pair of slots."""

    levels: int
    """sum(h x)."""
    ones: int
    """sum(h)."""


class Air(NamedTuple):
    """The channel parameters, which are the same for all boards and known to them."""

    weakest: int = 1
    """The smallest channel coefficient, from 1 to `FULL`."""
    noise: int = 0
    """The largest magnitude of the noise on each sum; less than half of `weakest`."""


class Antenna:
    """The superposition of the signals that reach one board."""

    def __init__(self, air: Air, *, seed: int, receiver: int, senders: Sequence[int]) -> None:
        self.air = air
        self.seed = seed
        self.receiver = receiver
        self.senders = senders
        """The board index of each link's sender."""

    def receive(self, slot: int, signals: Iterable[tuple[int, int]]) -> Superposition:
        """Superpose the given (link, level) pairs. A level of 0 is silence."""
        levels = ones = 0
        for link, level in signals:
            if level > 0:
                strength = self._strength(self.senders[link], slot)
                levels += strength * level
                ones += strength
        if self.air.noise:
            levels += self._noise(slot, LEVEL_NOISE) * NOISE_LEVEL
            ones += self._noise(slot, ONE_NOISE)
        return Superposition(levels, ones)

    def _strength(self, sender: int, slot: int) -> int:
        weakest = self.air.weakest
        bits = draw(self.seed, sender, self.receiver, slot, FADING)
        return weakest + bits % (FULL + 1 - weakest)

    def _noise(self, slot: int, purpose: int) -> int:
        """Draw the noise on the receiver's link to itself, which no fading draw uses."""
        amplitude = self.air.noise
        return (
            draw(self.seed, self.receiver, self.receiver, slot, purpose) % (2 * amplitude + 1)
            - amplitude
        )


def level(urgency: float, board: int) -> int:
    """Encode an urgency as a level that preserves the order of (urgency, board)."""
    return int(min(urgency, URGENCY_MAX) * LEVELS_PER_RAD) * (BOARDS_MAX + 1) + board + 1


def decode_level(urgency: float) -> int:
    """Return the exact level that a frame carries in its urgency field."""
    return int(min(urgency, URGENCY_MAX + 1.0) * NOISE_LEVEL)
