"""Event-triggered max-consensus: a board sends only when its maximum has changed.

Without loss and with the default parameters, each board has the same maximum in every round as
under plain max-consensus, because a repeated maximum carries no information. With loss, those
repetitions are the redundancy that repairs a gap; `repeats` restores some of it.
"""

from module_agent.firmware.controller import Candidate, Round, Vote
from module_agent.firmware.election.max_consensus import HasIndex


class EventTriggered:
    """Max-consensus that sends each new maximum `repeats` times and is silent otherwise."""

    def __init__(self, config: HasIndex, repeats: int = 1, threshold_rad: float = 0.0) -> None:
        """Forward a maximum only if it exceeds the last one sent by `threshold_rad` or more."""
        if repeats < 1:
            raise ValueError(f"repeats must be at least 1 (got {repeats})")
        if threshold_rad < 0.0:
            raise ValueError(f"threshold_rad must be at least 0 (got {threshold_rad})")
        self.board, self.repeats, self.threshold_rad = config.index, repeats, threshold_rad
        self.best = self.own_candidate = self.sent = Candidate(0.0, self.board)
        self.sends_left = 0

    def vote(self, now: Round) -> Vote:
        """Keep the largest candidate, and send it if it is new."""
        if now.number == 0:
            self.best = self.own_candidate = self.sent = Candidate(now.urgency, self.board)
            self.sends_left = self.repeats
        self.best = max([self.best, *now.heard])
        if self.best > self.sent and self.best.urgency - self.sent.urgency >= self.threshold_rad:
            self.sent, self.sends_left = self.best, self.repeats
        self.sends_left -= 1
        return Vote(self.best, enabled=self.best == self.own_candidate, speaks=self.sends_left >= 0)
