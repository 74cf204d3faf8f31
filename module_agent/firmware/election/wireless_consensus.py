"""Max-consensus over a wireless channel that superposes the transmissions.

The ratio sum(h x) / sum(h) is a convex combination of the transmitted levels, so it never exceeds
the largest. A board keeps the maximum of that ratio and its own estimate. While it receives more
than its estimate, it loses its authorisation to transmit. The average of the remaining senders
therefore rises, until only the largest level is transmitted and all boards receive it exactly.

Integer arithmetic guarantees termination. The ratio is rounded up, which keeps it at or below the
largest level. While the estimates differ, some board receives more than its estimate in at least
one of any two consecutive slot pairs: if none does in the first, all may transmit in the second,
and then a board with the smallest estimate next to one with a larger estimate does. The estimates
thus rise in integer steps until all equal the maximum.

The protocol is our interpretation of Molinari, Agrawal, Stanczak and Raisch 2021. The rounding and
the allowance for noise are our additions.
"""

from module_agent.firmware.controller import Candidate, Round, Vote
from module_agent.firmware.superposition import BOARDS_MAX, NOISE_LEVEL, Air, Superposition, level


class AirConsensus:
    """One board's estimate of the largest level, obtained from the sums alone."""

    def __init__(self, air: Air, own_level: int) -> None:
        self.air = air
        self.own_level = own_level
        self.estimate = own_level
        self.authorised = True
        """Whether the board transmits in the next pair of slots."""

    @property
    def enabled(self) -> bool:
        """Whether the board has received nothing larger than its own level."""
        return self.estimate == self.own_level

    def receive(self, sums: Superposition) -> None:
        """Update the estimate and the authorisation from one pair of slots."""
        received = self._lower_bound(sums)
        self.authorised = received <= self.estimate
        self.estimate = max(self.estimate, received)

    def _lower_bound(self, sums: Superposition) -> int:
        """Return the smallest ratio consistent with the sums and the noise bound; 0 is silence."""
        noise = self.air.noise
        if sums.ones <= noise:
            return 0
        return -((noise * NOISE_LEVEL - sums.levels) // (sums.ones + noise))


class AirElection:
    """The wireless election rule of one board."""

    def __init__(self, air: Air, *, board: int, boards: int) -> None:
        self.air = air
        self.board = board
        self.boards = boards
        self._consensus = AirConsensus(air, level(0.0, board))

    def vote(self, now: Round) -> Vote:
        """Open an epoch with the board's urgency, or process a pair of slots."""
        if now.sums is None:
            self._consensus = AirConsensus(self.air, level(now.urgency, self.board))
        else:
            self._consensus.receive(now.sums)
        estimate = self._consensus.estimate
        # An average is not the level of any board, so its low bits are arbitrary.
        board = (estimate % (BOARDS_MAX + 1) - 1) % self.boards
        best = Candidate(estimate / NOISE_LEVEL, board)
        return Vote(best, self._consensus.enabled, self._consensus.authorised)
