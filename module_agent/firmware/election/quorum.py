"""The quorum rule: a board wins an epoch only with the votes of a majority of the voters.

For the first half of the rounds the boards run max-consensus. Then each votes for the best
candidate that it knows, and keeps that candidate until the epoch ends. From then on a message
carries the set of boards known to have voted for its candidate.

Every bit in such a set is a vote that was really cast, whichever frames are lost, late or
duplicated. A board votes once per epoch and two majorities intersect, so an epoch has at most one
winner. `lease` keeps the winners of different epochs apart, and `promises` does so with gossip.
"""

from collections.abc import Sequence
from typing import Protocol

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate, Round, Vote
from protocol.robot.quorum import WORD_BITS, majority, vote_round

WORD_END = 1 << WORD_BITS


class QuorumConfig(Protocol):
    """The part of `BoardConfig` that the rule reads."""

    @property
    def index(self) -> int:
        """Board index."""
        ...

    @property
    def boards(self) -> int:
        """Number of boards. All vote, unless `election` specifies the voters."""
        ...

    @property
    def election(self) -> ElectionConfig | None:
        """The number of rounds and of voters."""
        ...


class Quorum:
    """One board's candidate, and the votes that it knows for that candidate."""

    def __init__(self, config: QuorumConfig) -> None:
        assert config.election is not None
        self.board = config.index
        self.voters = config.election.voters or config.boards
        self._own_vote = 1 << (config.index - config.election.first_voter)
        self.vote_round = vote_round(
            config.election.rounds, has_promises=config.election.has_promises
        )
        self.best = Candidate(0.0, self.board)
        self.votes = 0
        """Bit i: voter i has voted for `best` in this epoch."""

    @property
    def has_won(self) -> bool:
        """Whether this board knows of a majority for itself in this epoch."""
        return self.best.board == self.board and self.votes.bit_count() >= majority(self.voters)

    def vote(self, now: Round) -> Vote:
        """Keep the maximum until the vote, then collect the votes for the same candidate."""
        if now.number == 0:
            self.votes = 0
            self._adopt(Candidate(now.urgency, self.board))
        if now.number <= self.vote_round and (best := max([self.best, *now.heard])) != self.best:
            self._adopt(best)
        if now.number < self.vote_round:
            return Vote(self.best, enabled=False)
        self._cast_vote()
        for message in now.messages:
            if self._supports_best(message.best):
                self.votes |= decode_votes(message.payload)
        self.votes &= (1 << self.voters) - 1  # Modules come after the voters.
        return Vote(self.best, self.has_won, payload=encode_votes(self.votes, self.voters))

    def _adopt(self, claim: Candidate) -> None:
        self.best = claim

    def _cast_vote(self) -> None:
        self.votes |= self._own_vote

    def _supports_best(self, claim: Candidate) -> bool:
        return claim.board == self.best.board


def encode_votes(votes: int, voters: int) -> tuple[float, ...]:
    """Split a set of votes into payload numbers, lowest boards first."""
    return tuple(float((votes >> shift) % WORD_END) for shift in range(0, voters, WORD_BITS))


def decode_votes(payload: Sequence[float]) -> int:
    """Join payload numbers into a set of votes. An invalid payload contains none."""
    if not all(0 <= word < WORD_END and word == int(word) for word in payload):
        return 0
    votes = 0
    for word in reversed(payload):
        votes = votes << WORD_BITS | int(word)
    return votes
