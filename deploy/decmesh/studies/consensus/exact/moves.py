"""The states that one board can reach in one round, over all subsets of its incoming frames.

A frame can be lost only if it is sent. An arc that the schedule omits carries none, and neither
does that of a silent board with a built-in rule. In lockstep, a silent board still sends an empty
frame, whose loss a custom rule can see in `Round.complete`. For such a rule it therefore counts.
"""

from typing import NamedTuple

from decmesh.studies.consensus.exact.board_states import BoardStates
from decmesh.studies.consensus.exact.budget import MOVES_MAX, SUBSET_WORK, Budget, step_work
from decmesh.studies.consensus.exact.packing import Packing
from decmesh.studies.consensus.rule_network import ProtocolFailedError

UNSEARCHED = -1


class MoveFailedError(Exception):
    """A custom rule failed. `pattern` has the frames that its board lost in that round."""

    def __init__(self, line: str, pattern: int) -> None:
        super().__init__(line)
        self.pattern = pattern


class Move(NamedTuple):
    """One round of one board."""

    choices: list[tuple[int, int, int]]
    """Each distinct next state, with the packed counts and smallest pattern that lead to it."""
    by_subset: list[int]
    """For each subset of links that lose their frame, the index of the choice or `UNSEARCHED`."""
    frames: int
    """The number of incoming frames."""


class Moves:
    """The cached moves of one search."""

    def __init__(self, states: BoardStates, packing: Packing, budget: Budget) -> None:
        self._states, self._packing, self._budget = states, packing, budget
        self._senders = states.wiring.senders
        self._is_custom = states.case.variant.protocol.source is not None
        self._cache: dict[tuple[int, ...], Move] = {}

    def of(self, boards: tuple[int, ...], round_: int, losses_left: int) -> list[Move]:
        """Return the move of each board of a network state, with a limit on its losses."""
        messages, cache, moves = self._states.messages, self._cache, []
        for board, senders in enumerate(self._senders):
            lost_max = min(losses_left, len(senders))
            key = boards[board], lost_max, *[messages[boards[sender]] for sender in senders]
            move = cache.get(key)
            if move is None:
                if len(cache) == MOVES_MAX:
                    cache.clear()
                move = cache[key] = self._move(boards, board, round_, lost_max)
            moves.append(move)
        return moves

    def _move(self, boards: tuple[int, ...], board: int, round_: int, lost_max: int) -> Move:
        states, packing = self._states, self._packing
        senders = [boards[sender] for sender in self._senders[board]]
        frames = {
            link: states.messages[senders[link]]
            for link in states.wiring.links(round_)[board]
            if self._is_custom or not states.gossip[senders[link]].silent
        }
        sending, subsets = sum(1 << link for link in frames), range(1 << len(senders))
        self._budget.spend(SUBSET_WORK * len(subsets))
        reached: dict[int, int] = {}
        choices: dict[int, tuple[int, int, int]] = {}
        for lost in subsets:
            if lost & sending == lost and lost.bit_count() <= lost_max:
                inbox = (None if lost >> n & 1 else frames.get(n) for n in range(len(senders)))
                pattern = packing.pattern(round_, board, lost)
                try:
                    state = reached[lost] = self._step(boards[board], tuple(inbox), round_)
                except ProtocolFailedError as error:
                    raise MoveFailedError(str(error), pattern) from error
                _, counts, smallest = choices.get(state, (state, 0, pattern))
                counts += packing.count(lost.bit_count())
                choices[state] = state, counts, min(smallest, pattern)
        indices = {state: index for index, state in enumerate(choices)}
        by_subset = [
            indices[reached[lost & sending]] if lost & sending in reached else UNSEARCHED
            for lost in subsets
        ]
        return Move(list(choices.values()), by_subset, len(frames))

    def _step(self, state: int, inbox: tuple[int | None, ...], round_: int) -> int:
        steps = self._states.steps
        following = self._states.step(state, inbox)
        if self._states.steps > steps:
            self._budget.spend(step_work(round_, is_custom=self._is_custom))
        return following
