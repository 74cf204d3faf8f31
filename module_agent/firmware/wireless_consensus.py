"""Max-consensus over a channel that superposes: who may speak, and what a board makes of sums.

Theory: sum(h x) / sum(h) is a convex combination of what was said, so it is never more than the
largest. A board keeps the larger of that and what it knows. Who is below what it hears loses its
authorisation to speak, for as long as it is; the average of those who are left rises; in the end
only the largest is said, and all hear it to the digit.

Whole numbers make an end of it. A combination is rounded up, which leaves it at or below the
largest. As long as not all know the same, some board hears more than it knows in one of any two
pairs of slots: if nobody did, all may speak in the next, and then a board that knows least, next to
one that knows more, does. So what is known rises by whole steps until it is the maximum everywhere.

The protocol is our reading of Molinari, Agrawal, Stanczak and Raisch 2021; rounding up, and the
allowance for noise, are our own.
"""

from module_agent.firmware.controller import Candidate, Round, Vote
from module_agent.firmware.superposition import BOARDS_MAX, NOISE_LEVEL, Air, Superposition, level


class AirConsensus:
    """The largest level, as one board comes to know it by sums alone."""

    def __init__(self, air: Air, own: int) -> None:
        self.air = air
        self.own = own
        self.known = own
        self.authorised = True
        """Whether it speaks in the next pair of slots."""

    @property
    def enabled(self) -> bool:
        """Whether it has heard of nothing larger than its own."""
        return self.known == self.own

    def hear(self, sums: Superposition) -> None:
        """Take in a pair of slots."""
        heard = self._surely_said(sums)
        self.authorised = heard <= self.known
        self.known = max(self.known, heard)

    def _surely_said(self, sums: Superposition) -> int:
        """The least combination that can have given these sums with such noise; 0 is silence."""
        noise = self.air.noise
        if sums.ones <= noise:
            return 0
        return -((noise * NOISE_LEVEL - sums.levels) // (sums.ones + noise))


class AirElection:
    """The election of one board over the air, epoch after epoch."""

    def __init__(self, air: Air, *, board: int, boards: int) -> None:
        self.air = air
        self.board = board
        self.boards = boards
        self._consensus = AirConsensus(air, level(0.0, board))

    def vote(self, now: Round) -> Vote:
        """Open an epoch with the own urgency, or take in a pair of slots."""
        if now.sums is None:
            self._consensus = AirConsensus(self.air, level(now.urgency, self.board))
        else:
            self._consensus.hear(now.sums)
        known = self._consensus.known
        # An average is no board's own, and its last digits are anybody's.
        whose = (known % (BOARDS_MAX + 1) - 1) % self.boards
        best = Candidate(known / NOISE_LEVEL, whose)
        return Vote(best, self._consensus.enabled, self._consensus.authorised)
