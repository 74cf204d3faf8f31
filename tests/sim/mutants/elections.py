"""Mutants of a board's election."""

from typing import Any

from module_agent.firmware.board import Board
from module_agent.firmware.controller import Candidate, Round, Vote
from module_agent.firmware.election.epochs import Election
from module_agent.firmware.election.max_consensus import MaxConsensus
from protocol.robot.states import State
from tests.sim.mutants.mutant import Method, wrap_method


class LowestOfEqualsWins(MaxConsensus):
    def vote(self, now: Round) -> Vote:
        cast = super().vote(now)
        candidates = [cast.best, *now.heard, self._own_candidate]
        equals = [candidate for candidate in candidates if candidate.urgency == cast.best.urgency]
        self.best = min(equals, key=lambda candidate: candidate.board)
        return Vote(self.best, self.best == self._own_candidate)


class ElectsItself(MaxConsensus):
    def vote(self, now: Round) -> Vote:
        return super().vote(now)._replace(enabled=True)


class MakesUpAnUrgency(MaxConsensus):
    def vote(self, now: Round) -> Vote:
        cast = super().vote(now)
        if now.number == 0:
            self.best = Candidate(9.0, (self.board + 1) % 2)
        return cast._replace(best=self.best)


class ForgetsTheRoundBefore(MaxConsensus):
    def vote(self, now: Round) -> Vote:
        if now.number > 0:
            self.best = self._own_candidate
        return super().vote(now)


class ClaimsOthersUrgency(MaxConsensus):
    """Forwards the best urgency under its own board index, losing the original owner."""

    def vote(self, now: Round) -> Vote:
        cast = super().vote(now)
        return cast._replace(best=Candidate(cast.best.urgency, self.board))


def all_boards_are_elected(board: Board) -> None:
    _election(board).rule = ElectsItself(board.config)


def urgency_is_made_up(board: Board) -> None:
    _election(board).rule = MakesUpAnUrgency(board.config)


def tie_break_is_reversed(board: Board) -> None:
    _election(board).rule = LowestOfEqualsWins(board.config)


def gossip_of_the_round_before_is_forgotten(board: Board) -> None:
    _election(board).rule = ForgetsTheRoundBefore(board.config)


def urgency_of_others_is_claimed(board: Board) -> None:
    _election(board).rule = ClaimsOthersUrgency(board.config)


def urgency_is_nothing_while_disabled(board: Board) -> None:
    election = _election(board)

    def wrap(tick: Method) -> Method:
        return lambda now, urgency, *rest: tick(now, urgency * election.enabled, *rest)

    wrap_method(election, "tick", wrap)


def latch_is_a_round_early(board: Board) -> None:
    election = _election(board)
    election.config = election.config._replace(rounds=election.config.rounds - 1)


def gossip_of_any_epoch_counts(board: Board) -> None:
    election = _election(board)

    def wrap(tick: Method) -> Method:
        def mutated(
            tick_number: int, urgency: float, received: list[Any], rostered: list[int]
        ) -> None:
            epoch = tick_number // election.config.period_rounds
            renamed = [item._replace(gossip=item.gossip._replace(epoch=epoch)) for item in received]
            tick(tick_number, urgency, renamed, rostered)

        return mutated

    wrap_method(election, "tick", wrap)


def last_is_not_kept(board: Board) -> None:
    election = _election(board)
    election.config = election.config._replace(keeps_last=False)


def silence_makes_no_epoch_incomplete(board: Board) -> None:
    wrap_method(_election(board), "tick", lambda tick: lambda *args: tick(*args[:3], ()))


def newcomer_is_enabled(board: Board) -> None:
    def wrap(admitted: Method) -> Method:
        def mutated(tick: int) -> None:
            admitted(tick)
            _election(board).enabled = True

        return mutated

    wrap_method(board, "_start_syncing", wrap)


def unsafe_board_stays_enabled(board: Board) -> None:
    def wrap(elect: Method) -> Method:
        def mutated(*args: Any) -> None:
            before = _election(board).enabled
            elect(*args)
            if board.state is State.SAFE:
                _election(board).enabled = before

        return mutated

    wrap_method(board, "_elect", wrap)


def _election(board: Board) -> Any:
    assert isinstance(board.election, Election), "the simulator's boards elect"
    return board.election


ALL = (
    all_boards_are_elected,
    urgency_is_made_up,
    tie_break_is_reversed,
    gossip_of_the_round_before_is_forgotten,
    urgency_of_others_is_claimed,
    urgency_is_nothing_while_disabled,
    latch_is_a_round_early,
    gossip_of_any_epoch_counts,
    last_is_not_kept,
    silence_makes_no_epoch_incomplete,
    newcomer_is_enabled,
    unsafe_board_stays_enabled,
)
