"""Consistent comparisons for a custom rule whose urgency the compact frame rounds.

A rule that claims 0.1 receives a neighbour's equal claim as 0.099999994, so both boards would win.
Mapping a received urgency back to the exact value that this board sent makes it a tie, which the
board index decides in the same way everywhere.
"""

from module_agent.firmware.controller import Candidate, ElectionRule, Round, Vote
from protocol.wire.compact import compact_urgency


class RoundedRule:
    """A wrapper for a rule whose urgencies are not necessarily exact in 32 bits."""

    def __init__(self, rule: ElectionRule) -> None:
        self._rule = rule
        self._exact: dict[float, float] = {}
        """The rule's urgencies in this epoch, by their rounded value."""

    def vote(self, now: Round) -> Vote:
        """Return the rule's vote with the urgency that the neighbours will receive."""
        if now.number == 0:
            self._exact.clear()
        received = [*map(self._restored, now.heard)]
        messages = [message._replace(best=self._restored(message.best)) for message in now.messages]
        vote = self._rule.vote(now._replace(heard=received, messages=messages))
        rounded = compact_urgency(vote.best.urgency)
        self._exact[rounded] = vote.best.urgency
        return vote._replace(best=Candidate(rounded, vote.best.board))

    def _restored(self, received: Candidate) -> Candidate:
        return Candidate(self._exact.get(received.urgency, received.urgency), received.board)
