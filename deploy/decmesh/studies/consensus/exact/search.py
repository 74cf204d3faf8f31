"""Search all patterns of lost frames and all orders of urgencies of one election.

The complete search comes first. If it exceeds its budget, searches with up to 0, 1, 2, … lost
frames share a second budget, and the last one that fits gives the result. Each of them also tries
the boards with all urgencies equal.

A rule that reads `Round.enabled` can act differently after the first election. It is therefore
searched again after each set of winners that any searched election can end with.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import permutations
from math import fsum
from typing import NamedTuple

from decmesh.option_names import spelled
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.board_states import BoardStates
from decmesh.studies.consensus.exact.budget import Budget, BudgetExceededError, check_size
from decmesh.studies.consensus.exact.bursts import BurstLoss
from decmesh.studies.consensus.exact.order_search import OrderResult, OrderSearch, StateGraph
from decmesh.studies.consensus.exact.probability import IndependentLoss, interval
from decmesh.studies.consensus.exact.results import (
    ExactResult,
    Failures,
    Outcome,
    OutcomeResult,
    Risk,
    Scope,
)
from decmesh.studies.consensus.exact.verification import drifts, verify

__all__ = ["check_size", "search"]

EXAMPLES_MAX = 6
"""Per outcome. Three boards have this many orders."""


class _Chances(NamedTuple):
    """The probabilities for one order at one loss."""

    found: dict[Outcome, float]
    unsearched: float


class _Attempt(NamedTuple):
    """A search that fitted its budget."""

    lost_max: int
    orders: list[OrderResult]
    tied: OrderResult
    bursts: list[list[_Chances]]
    """By order and then by loss; empty for independent losses."""
    later: list[OrderResult]


def search(
    case: ConsensusCase,
    losses: Sequence[float],
    *,
    burst_ticks: float | None = None,
    advance: Callable[[float], None] = lambda _share: None,
) -> ExactResult:
    """Search one case, and return its probabilities at each mean loss.

    `advance` receives shares of the work, which add up to 1. Raises ValueError if the case is too
    large or its rule cannot be searched, and `ProtocolFailedError` if the rule fails. After round
    0, that is a `PatternFailedError` with the lost frames.
    """
    assert (case.air, case.variant.delay_ticks, case.variant.protocol.firmware) == (None, 0, None)
    check_size(case, bursts=burst_ticks is not None)
    progress, states = _Progress(advance), BoardStates(case)
    arcs = len(states.wiring.arcs)
    chains = [] if burst_ticks is None else [BurstLoss(q, burst_ticks, arcs) for q in losses]
    attempt = _largest_attempt(states, chains, progress)
    scope = _scope(states, attempt)
    chances = attempt.bursts or _independent_chances(attempt, scope, losses)
    outcomes = {
        outcome: OutcomeResult(
            outcome,
            _failures(outcome, attempt.orders, attempt.lost_max),
            _failures(outcome, [attempt.tied], attempt.lost_max),
            tuple(
                _risk(outcome, loss, at_loss, attempt, scope)
                for loss, *at_loss in zip(losses, *chances, strict=True)
            ),
            next(iter(_failures(outcome, attempt.later, attempt.lost_max).examples), None),
        )
        for outcome in Outcome
    }
    examples = [e for o in outcomes.values() for e in (*o.distinct.examples, *o.tied.examples)]
    examples += [found.later for found in outcomes.values() if found.later]
    verify(states, examples, scope.urgencies)
    scope = scope._replace(drifts=drifts(states, scope.urgencies))
    progress.reach(1.0)
    return ExactResult(case, burst_ticks, scope, outcomes)


class _Progress:
    """Turns estimates of the finished share, which may fall, into steps forward."""

    def __init__(self, advance: Callable[[float], None]) -> None:
        self.share, self._advance = 0.0, advance

    def reach(self, share: float) -> None:
        if share > self.share:
            self._advance(share - self.share)
            self.share = share

    def from_here(self, end: float) -> Callable[[float], None]:
        """Return a function that maps the shares of a stage to the range up to `end`."""
        start = self.share
        return lambda share: self.reach(start + share * (end - start))


def _largest_attempt(
    states: BoardStates, chains: Sequence[BurstLoss], progress: _Progress
) -> _Attempt:
    """Return the complete search, or else the largest bounded one. Raises ValueError."""
    frames, reach = _frames_max(states), progress.from_here(0.9)
    with suppress(BudgetExceededError):
        return _attempt(states, frames, chains, Budget(reach), reach)
    attempt, budget = None, Budget(progress.from_here(1.0))
    with suppress(BudgetExceededError):
        for lost_max in _bounds(frames):
            attempt = _attempt(states, lost_max, chains, budget, lambda _share: None)
    if attempt is None:
        case = states.case
        raise ValueError(
            f"{case.variant.protocol.label} on {case.network} of {case.boards} boards has too many"
            f" states for {spelled('--exact')} in {case.rounds} rounds, even without loss; use"
            " fewer boards or rounds"
        )
    return attempt


def _bounds(frames: int) -> Iterator[int]:
    """Yield 0, 1, 2, …, in steps of about a quarter from 8 on, which limits the repeated work."""
    lost_max = 0
    while lost_max < frames:
        yield lost_max
        lost_max += max(1, lost_max // 4)


def _attempt(
    states: BoardStates,
    lost_max: int,
    chains: Sequence[BurstLoss],
    budget: Budget,
    reach: Callable[[float], None],
) -> _Attempt:
    """Search every order, and then equal urgencies. Raises `BudgetExceededError`."""
    urgencies, searcher = _urgencies(states.case), OrderSearch(states, lost_max, budget)
    orders, results, bursts = list(permutations(urgencies)), [], []
    start = budget.spent
    for number, order in enumerate(orders, 1):
        budget.allow(start, number / len(orders))
        result, graph = searcher.run(order, bursts=bool(chains))
        results.append(result)
        if chains:
            bursts.append([_burst_chances(graph, chain) for chain in chains])
        reach(number / len(orders))
    tie = urgencies[:1] * len(urgencies)
    tied, _ = searcher.run(tie, bursts=False)
    later = _later_elections(searcher, [*orders, tie]) if states.reads_enabled else []
    return _Attempt(lost_max, results, tied, bursts, later)


def _later_elections(
    searcher: OrderSearch, orders: Sequence[tuple[float, ...]]
) -> list[OrderResult]:
    """Search the orders after every result that a series of elections can have."""
    boards = tuple(range(len(orders[0])))
    results, searched, pending = [], set[tuple[int, ...]](), {boards}
    while pending:
        searched.add(enabled := min(pending))
        found = [searcher.run(order, enabled, bursts=False)[0] for order in orders]
        pending = pending.union(*(result.winners for result in found)) - searched
        results += found if enabled != boards else []
    return results


def _urgencies(case: ConsensusCase) -> tuple[float, ...]:
    return tuple(rank / 10 for rank in range(1, case.boards + 1))


def _frames_max(states: BoardStates) -> int:
    """Return the frames of an election in which no board is silent."""
    rounds = range(1, states.case.rounds + 1)
    return sum(len(links) for round_ in rounds for links in states.wiring.links(round_))


def _scope(states: BoardStates, attempt: _Attempt) -> Scope:
    orders, frames_max = attempt.orders, _frames_max(states)
    frames = {count for order in orders for count in order.frames}
    is_complete = attempt.lost_max == frames_max
    return Scope(
        _urgencies(states.case),
        len(orders),
        max(frames) if is_complete else frames_max,
        frames_vary=frames != {max(frames) if is_complete else frames_max},
        patterns=sum(order.patterns for order in orders),
        lost_max=None if is_complete else attempt.lost_max,
        states=sum(order.states for order in orders),
        reads_enabled=states.reads_enabled,
    )


def _burst_chances(graph: StateGraph, chain: BurstLoss) -> _Chances:
    finals, unsearched = chain.propagate(graph.rounds, graph.final_states)
    found = {outcome: float(finals[states].sum()) for outcome, states in graph.failing.items()}
    return _Chances(found, unsearched)


def _independent_chances(
    attempt: _Attempt, scope: Scope, losses: Sequence[float]
) -> list[list[_Chances]]:
    """Return the probabilities by order, and then by loss."""
    chances: list[list[_Chances]] = [[] for _ in attempt.orders]
    for loss in losses:
        model = IndependentLoss(loss, scope.frames)
        unsearched = model.more_than(attempt.lost_max)
        for row, order in zip(chances, attempt.orders, strict=True):
            found = {outcome: model.of(counts) for outcome, counts in order.counts.items()}
            row.append(_Chances(found, unsearched))
    return chances


def _failures(outcome: Outcome, orders: Sequence[OrderResult], lost_max: int) -> Failures:
    rows = [row for order in orders for row in order.counts.get(outcome, {}).values()]
    length = 1 + min(lost_max, max((max(order.frames) for order in orders), default=0))
    counts = tuple(sum(row[lost] for row in rows) for lost in range(length))
    examples = [order.examples[outcome] for order in orders if outcome in order.examples]
    fewest = min((len(example.lost) for example in examples), default=0)
    smallest = [example for example in examples if len(example.lost) == fewest]
    return Failures(counts, tuple(smallest[:EXAMPLES_MAX]))


def _risk(
    outcome: Outcome, loss: float, orders: Sequence[_Chances], attempt: _Attempt, scope: Scope
) -> Risk:
    is_found = any(outcome in order.examples for order in attempt.orders)
    is_possible = loss > 0.0 and (is_found or not scope.is_complete)
    lows = [order.found.get(outcome, 0.0) for order in orders]
    highs = [low + order.unsearched for low, order in zip(lows, orders, strict=True)]
    mean = interval(fsum(lows) / len(lows), fsum(highs) / len(highs), is_possible=is_possible)
    return Risk(loss, mean, interval(max(lows), max(highs), is_possible=is_possible))
