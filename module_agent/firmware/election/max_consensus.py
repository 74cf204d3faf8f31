"""Max-consensus: the boards agree on which one of them moves next (paper, section III-C).

Each board starts an epoch with its own urgency. In each round it keeps the maximum of its value
and its neighbours' values (eq. 5). After as many rounds as the network diameter, every board has
the global maximum (eq. 6), and the board that contributed it enables itself (eq. 7).

Maximum is commutative, associative and idempotent, so duplicated, reordered or late frames are
harmless, and loss only delays agreement. The module uses no clock, I/O or randomness.
"""

from typing import Protocol

from module_agent.firmware.controller import Candidate, Round, Vote


class HasIndex(Protocol):
    """Any configuration with a board index, such as `BoardConfig`."""

    @property
    def index(self) -> int:
        """Board index."""
        ...


class MaxConsensus:
    """The built-in election rule: the board with the largest urgency wins."""

    def __init__(self, config: HasIndex) -> None:
        self.board = config.index
        self.best = self._own_candidate = Candidate(0.0, self.board)

    def vote(self, now: Round) -> Vote:
        """Start from this board's urgency (w_i0) in round 0, then keep the maximum received."""
        if now.number == 0:
            self.best = self._own_candidate = Candidate(now.urgency, self.board)
        self.best = max([self.best, *now.heard])
        return Vote(self.best, self.best == self._own_candidate)
