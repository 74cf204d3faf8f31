"""The air at one receiver: all who may speak do so at once, and what arrives is their sum.

Rule 1: in a pair of slots everybody who is heard sends its level x, and then a one. Both pass
        through the same fading, so the receiver gets sum(h x) and sum(h), and nothing else: neither
        who spoke nor how many.
Rule 2: a coefficient h > 0 follows from (seed, sender, receiver, slot pair), as the fate of a frame
        does, and so does noise. Who lost its frame is absent from both sums.
Rule 3: all of it are whole numbers. Sums of them do not depend on the order, and one speaker alone
        arrives to the digit.

After Molinari, Agrawal, Stanczak and Raisch 2021; whole numbers are our own.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from protocol.robot.random_hash import draw

FADING, LEVEL_NOISE, ONE_NOISE = 9, 10, 11
"""What a draw is for; `link_model` has the numbers before these."""
FULL = 1024
"""The coefficient of a sender that nothing weakens."""
LEVELS_PER_RAD = 1 << 24
BOARDS_MAX = (1 << 10) - 1
"""A level ends with the number of its board, from 1, so that no two are equal, and none is 0."""
NOISE_LEVEL = LEVELS_PER_RAD * (BOARDS_MAX + 1)
"""Noise on the levels is counted in these: what an urgency of 1 rad brings."""
URGENCY_MAX = 63.0
"""Radians: ten turns of a joint; what is more urgent counts as much."""


class Superposition(NamedTuple):
    """What arrives in a pair of slots."""

    levels: int
    """sum(h x)."""
    ones: int
    """sum(h)."""


class Air(NamedTuple):
    """How well it carries: the same for everybody, and known to the boards."""

    weakest: int = 1
    """The least coefficient, from 1 to `FULL`."""
    noise: int = 0
    """Added to each sum, or taken away: at most so much; less than half the weakest."""


class Antenna:
    """Sums up what reaches one board."""

    def __init__(self, air: Air, *, seed: int, receiver: int, senders: Sequence[int]) -> None:
        self.air = air
        self.seed = seed
        self.receiver = receiver
        self.senders = senders
        """Of each link, who is at its other end."""

    def receive(self, slot: int, said: Iterable[tuple[int, int]]) -> Superposition:
        """Superpose levels, each with the link on which it came; 0 is silence."""
        levels = ones = 0
        for link, level in said:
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
        """A board hears itself as noise: no link goes from a board to itself."""
        most = self.air.noise
        return draw(self.seed, self.receiver, self.receiver, slot, purpose) % (2 * most + 1) - most


def level(urgency: float, board: int) -> int:
    """Write an urgency as a level, so that the larger (urgency, board) has the larger one."""
    return int(min(urgency, URGENCY_MAX) * LEVELS_PER_RAD) * (BOARDS_MAX + 1) + board + 1


def level_said(urgency: float) -> int:
    """Read the level in a frame: there it is an urgency, exactly."""
    return int(min(urgency, URGENCY_MAX + 1.0) * NOISE_LEVEL)
