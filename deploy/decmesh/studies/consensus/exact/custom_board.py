"""One board with a custom rule, which is run again from its constructor for each step."""

from collections.abc import Hashable
from typing import NamedTuple

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.rule_network import Wiring
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip


class RuleRejectedError(ValueError):
    """The exact search would be invalid for a rule. The message is one line with the fix."""


class History(NamedTuple):
    """The inputs of a board up to one round, as a linked list."""

    board: int
    urgency: float
    round: int
    received: tuple[ReceivedGossip, ...]
    earlier: "tuple[History, Gossip] | None"
    """The history up to the previous round, and the vote that it gave."""

    def followed_by(self, vote: Gossip, received: tuple[ReceivedGossip, ...]) -> "History":
        """Return the history with one more round, given the vote of this one."""
        return History(self.board, self.urgency, self.round + 1, received, (self, vote))


class CustomBoard:
    """One board's copy of a custom rule."""

    def __init__(self, case: ConsensusCase, wiring: Wiring, board: int) -> None:
        self._wiring = wiring

    def run(self, history: History) -> tuple[Election, Hashable]:
        """Return the election after a history, and a key for its hidden state."""
        rounds = [history]
        while rounds[-1].earlier:
            rounds.append(rounds[-1].earlier[0])
        election = self._wiring.election(history.board)
        for item in reversed(rounds):
            election.tick(
                item.round, item.urgency, item.received, self._wiring.links(item.round)[item.board]
            )
        return election, (election._complete, repr(vars(election.rule._instance)))
