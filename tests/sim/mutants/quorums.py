"""Mutants of the quorum election."""

from typing import Any

from module_agent.firmware.board import Board
from module_agent.firmware.controller import Round, Vote
from module_agent.firmware.election.quorum import Quorum
from tests.sim.mutants.mutant import Method, wrap_method


class CountsAllVotes(Quorum):
    """Counts the boards that took part, whichever candidate they voted for."""

    def vote(self, now: Round) -> Vote:
        relabelled = [message._replace(best=self.best) for message in now.messages]
        return super().vote(now._replace(messages=relabelled))


class VotesAgain(Quorum):
    def vote(self, now: Round) -> Vote:
        self.best = max([self.best, *now.heard])
        return super().vote(now)


class NeedsNoMajority(Quorum):
    @property
    def has_won(self) -> bool:
        return self.best.board == self.board and self.votes != 0


def votes_for_others_count(board: Board) -> None:
    _election(board).rule = CountsAllVotes(board.config)


def vote_is_changed(board: Board) -> None:
    _election(board).rule = VotesAgain(board.config)


def minority_elects(board: Board) -> None:
    _election(board).rule = NeedsNoMajority(board.config)


def lease_never_ends(board: Board) -> None:
    election = _election(board)

    def wrap(tick: Method) -> Method:
        def mutated(*args: Any) -> None:
            before = election.enabled
            tick(*args)
            election.enabled |= before

        return mutated

    wrap_method(election, "tick", wrap)


def board_starts_with_a_lease(board: Board) -> None:
    _election(board).enabled = True


def _election(board: Board) -> Any:
    return board.election


ALL = (vote_is_changed, minority_elects, lease_never_ends, board_starts_with_a_lease)
"""`votes_for_others_count` needs a rare pattern of losses; the exhaustive check finds it."""
