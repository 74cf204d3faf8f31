"""The search of all patterns of lost frames for one order of urgencies.

1. A network state consists of the state of each board, the number of frames sent so far, and the
   part of the history that decides agreement.
2. In a round, each board makes every possible move (`moves`). Their combinations are the
   successors.
3. Equal successors are merged. Each keeps the number of its patterns by lost frames, and one
   smallest pattern (`packing`).

The outcomes are those of `rule_network`. Winners are counted after round R. If any vote has an
estimate, the estimates of round R decide agreement. Otherwise the boards agree if, in some round,
all have the largest candidate of round 0.
"""

from collections import defaultdict
from collections.abc import Sequence
from functools import lru_cache
from itertools import product
from math import nan, prod
from typing import NamedTuple

import numpy as np

from decmesh.recording.estimate_agreement import NEVER, rounds_to_agree
from decmesh.studies.consensus.exact import budget as limits
from decmesh.studies.consensus.exact.board_states import BoardStates
from decmesh.studies.consensus.exact.budget import Budget, BudgetExceededError
from decmesh.studies.consensus.exact.moves import UNSEARCHED, Move, MoveFailedError, Moves
from decmesh.studies.consensus.exact.packing import Packing
from decmesh.studies.consensus.exact.results import Example, Outcome
from decmesh.studies.consensus.exact.verification import PatternFailedError
from decmesh.tabular.columns import Integers
from module_agent.firmware.controller import Candidate

_PENDING, _AGREED, _BY_ESTIMATE = range(3)

Layer = dict[tuple[int, ...], list[int]]
"""The states after one round: agreement before it, frames and boards, then counts and pattern."""


class OrderResult(NamedTuple):
    """The result for one order. An outcome that no searched pattern has is absent."""

    counts: dict[Outcome, dict[int, list[int]]]
    """For each number of frames in an election, the number of patterns by lost frames."""
    examples: dict[Outcome, Example]
    frames: set[int]
    """The numbers of frames that elections have."""
    patterns: int
    states: int
    winners: set[tuple[int, ...]]
    """The sets of enabled boards with which it can end; empty if no rule has read them so far."""


class StateGraph(NamedTuple):
    """The transitions of one order, as `BurstLoss` needs them."""

    rounds: list[Integers]
    """The successor of each state for each subset of the arcs; empty if not requested."""
    final_states: int
    failing: dict[Outcome, list[int]]
    """The final states with each outcome."""


class OrderSearch:
    """A search with one limit on the lost frames. Its cache serves all orders."""

    def __init__(self, states: BoardStates, lost_max: int, budget: Budget) -> None:
        self._states, self._budget = states, budget
        self._packing = Packing(states.wiring.senders, states.case.rounds, lost_max)
        self._moves = Moves(states, self._packing, budget)
        self._size = 1 + self._packing.counts_mask.bit_length() // limits.COUNT_BITS_PER_UNIT

    def run(
        self, urgencies: Sequence[float], enabled: tuple[int, ...] | None = None, *, bursts: bool
    ) -> tuple[OrderResult, StateGraph]:
        """Search one order, in the first election or after one that has `enabled` these boards.

        Raises `BudgetExceededError`, and the errors of a custom rule.
        """
        states, start = self._states, Example(tuple(urgencies), (), enabled)
        boards = states.start(urgencies, enabled)
        largest = max(states.gossip[state].best for state in boards)
        layer: Layer = {(_PENDING, 0, *boards): [1, 0]}
        tables: list[Integers] = []
        visited = 0
        for round_ in range(1, states.case.rounds + 1):
            if bursts:
                self._reserve_table(len(layer), tables)
            following: Layer = {}
            transitions = []
            for key, (counts, pattern) in layer.items():
                try:
                    moves = self._moves.of(key[2:], round_, self._packing.losses_left(pattern))
                except MoveFailedError as error:
                    raise self._failure(error, start, pattern) from error
                head = self._agreement(key, largest), key[1] + sum([move.frames for move in moves])
                self._expand((head, counts, pattern), moves, following)
                if bursts:
                    transitions.append((head, moves))
            if bursts:
                tables.append(self._successor_table(transitions, following))
            layer = following
            visited += len(layer)
        failing = self._failing(layer, largest)
        result = self._result(layer, failing, start, visited)
        return result, StateGraph(tables, len(layer), failing)

    def _failure(self, error: MoveFailedError, start: Example, earlier: int) -> PatternFailedError:
        """Return the error of a rule, with the losses of the earlier rounds added."""
        pattern = start._replace(lost=self._packing.unpack_pattern(earlier + error.pattern))
        return PatternFailedError(str(error), pattern, self._states.case.topology.label)

    def _expand(
        self, start: tuple[tuple[int, ...], int, int], moves: Sequence[Move], following: Layer
    ) -> None:
        """Add the successors of one state to the next layer, board by board."""
        mask, end, size = self._packing.counts_mask, self._packing.pattern_end, self._size
        room = limits.HELD_MAX // size - len(following)
        partial, extensions = [start], 0
        for move in moves:
            extensions += len(partial) * len(move.choices)
            if extensions > room:
                raise BudgetExceededError
            partial = [
                ((*head, state), counts * factor & mask, pattern + lost)
                for head, counts, pattern in partial
                for state, factor, lost in move.choices
                if pattern + lost < end
            ]
        self._budget.spend(limits.BOARD_WORK * len(moves) + size * extensions)
        for key, counts, pattern in partial:
            entry = following.get(key)
            if entry is None:
                following[key] = [counts, pattern]
            else:
                entry[0] += counts
                entry[1] = min(entry[1], pattern)

    def _agreement(self, key: tuple[int, ...], largest: Candidate) -> int:
        """Return the agreement of a state, including its own round."""
        if key[0] == _BY_ESTIMATE:
            return _BY_ESTIMATE
        gossip, agreement = self._states.gossip, _AGREED
        for state in key[2:]:
            vote = gossip[state]
            if vote.estimate is not None:
                return _BY_ESTIMATE
            if vote.best != largest:
                agreement = key[0]
        return agreement

    def _failing(self, layer: Layer, largest: Candidate) -> dict[Outcome, list[int]]:
        """Return the indices of the final states with each outcome."""
        states, failing = self._states, defaultdict(list)
        for index, key in enumerate(layer):
            self._budget.spend(limits.BOARD_WORK * 2)
            winners = sum([states.enabled[state] for state in key[2:]])
            if winners != 1:
                failing[Outcome.SEVERAL_WINNERS if winners else Outcome.NO_WINNER].append(index)
            agreement = self._agreement(key, largest)
            if agreement == _BY_ESTIMATE:
                self._budget.spend(limits.ESTIMATE_WORK)
                votes = [states.gossip[state] for state in key[2:]]
                agree = _estimates_agree(*[(vote.estimate, vote.tolerance) for vote in votes])
                agreement = _AGREED if agree else _PENDING
            if agreement == _PENDING:
                failing[Outcome.NO_AGREEMENT].append(index)
        return failing

    def _result(
        self,
        layer: Layer,
        failing: dict[Outcome, list[int]],
        start: Example,
        visited: int,
    ) -> OrderResult:
        packing, finals = self._packing, [(key[1], *entry) for key, entry in layer.items()]
        counts, examples = {}, {}
        for outcome, indices in failing.items():
            packed: dict[int, int] = defaultdict(int)
            for index in indices:
                packed[finals[index][0]] += finals[index][1]
            counts[outcome] = {frames: packing.unpack_counts(n) for frames, n in packed.items()}
            smallest = min(finals[index][2] for index in indices)
            examples[outcome] = start._replace(lost=packing.unpack_pattern(smallest))
        patterns = sum(packing.unpack_counts(sum(final[1] for final in finals)))
        frames, enabled = {final[0] for final in finals}, self._states.enabled
        ends = layer if self._states.reads_enabled else ()
        winners = {tuple(n for n, state in enumerate(key[2:]) if enabled[state]) for key in ends}
        return OrderResult(counts, examples, frames, patterns, visited, winners)

    def _reserve_table(self, rows: int, tables: Sequence[Integers]) -> None:
        cells = rows << len(self._states.wiring.arcs)
        if cells + sum(table.size for table in tables) > limits.BURST_CELLS_MAX:
            raise BudgetExceededError
        self._budget.spend(rows * limits.ROW_WORK + cells // limits.CELLS_PER_UNIT)

    def _successor_table(
        self, transitions: Sequence[tuple[tuple[int, ...], Sequence[Move]]], following: Layer
    ) -> Integers:
        """Return the index in `following` of each state's successor, for each subset of arcs."""
        indices = {key: index for index, key in enumerate(following)}
        table = np.empty((len(transitions), 1 << len(self._states.wiring.arcs)), np.int64)
        for row, (head, moves) in zip(table, transitions, strict=True):
            choices = [[choice[0] for choice in move.choices] for move in moves]
            shape = [len(states) for states in choices]
            self._budget.spend(prod(shape))
            successors = [indices.get(head + boards, UNSEARCHED) for boards in product(*choices)]
            cells = np.array(successors).reshape(shape)
            for axis, move in enumerate(moves):
                cells = cells.take(move.by_subset, axis)
                if UNSEARCHED in move.by_subset:
                    cells.swapaxes(0, axis)[np.equal(move.by_subset, UNSEARCHED)] = UNSEARCHED
            row[:] = cells.ravel(order="F")  # The first board has the lowest bits.
        return table


@lru_cache(maxsize=1024)
def _estimates_agree(*votes: tuple[float | None, float]) -> bool:
    """Return whether the boards agree, given the estimate and tolerance of their last votes."""
    estimates = np.array([[[nan if estimate is None else estimate for estimate, _ in votes]]])
    tolerances = np.array([[[tolerance for _, tolerance in votes]]])
    _, (rounds,) = rounds_to_agree(estimates, tolerances, np.ones((1, len(votes)), bool))
    return bool(rounds != NEVER)
