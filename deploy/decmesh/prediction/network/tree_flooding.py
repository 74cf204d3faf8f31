"""The probability that max-consensus fails on a tree of lossy links, or on a ring with trees.

All boards agree if and only if the largest urgency reaches each of them within the rounds. A
*branch* is a directed link with all boards beyond it. It fails if the vote does not cross the link
in time, or if it crosses in round k and a further branch fails in the remaining rounds. Links lose
frames independently of each other, also in bursts, so that sum is a convolution.

On a ring, the vote travels both ways over disjoint directed links. A failure is assigned to the
first board, with its tree, that the vote misses in the forward direction. The election fails if the
backward direction also misses that board, or one on the way to it. Given the rounds that this
board's tree takes, the two directions are independent.

A quorum has a winner if the best candidate reaches a majority in time, and their votes return in
time. Votes that gather on a tree take as long as a flood over the reversed links. Counting only the
nearest majority gives an upper bound, which is the exact rate for the end of a line.

All sums have only positive terms, so small rates keep their digits.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial, reduce
from heapq import heappop, heappush
from itertools import accumulate, pairwise
from typing import NamedTuple

import numpy as np

from decmesh.tabular.columns import Floats
from protocol.robot.events import LinkParameters
from protocol.robot.link_conditions import late_ticks_max
from protocol.robot.quorum import majority

THOUSANDTH, MILLIONTH = 1e-3, 1e-6
NEGLIGIBLE = 1e-120
"""Smaller probabilities count as 0, because arithmetic with subnormal numbers is slow."""
ROUNDING = 1.0 + 1e-12
"""A rate that equals a goal meets it, although 0.1 ** 3 is rounded to more than 0.001."""
FIRST_SPARE_ROUNDS = 32
RING_ROUNDS_MAX = 500
"""With trees on a ring, the time grows with the cube of the rounds."""


class Failures(NamedTuple):
    """The probability of a failed election, and the fewest rounds that make it rare."""

    rate: float
    rounds_per_thousand: int | None
    """The rounds with which at most 1 in 1,000 fails; None if no such number was found."""
    rounds_per_million: int | None

    def with_at_least(self, rounds: int) -> Failures:
        """Raise the rounds for both goals to a minimum."""
        return Failures(self.rate, *(each and max(each, rounds) for each in self[1:]))


def not_crossed(link: LinkParameters, rounds: int, every_ticks: int = 1) -> Floats:
    """Return the probability that a vote has not crossed a link after 0 to `rounds` rounds.

    Each frame counts with its longest delay, so with jitter this is an upper bound. A frame is
    sent once in `every_ticks`, while a burst can start or end in each tick.
    """
    start, end = link.burst_start, link.burst_end
    lost = link.loss + (1.0 - link.loss) * link.corrupt
    lost_by_state = np.array([lost, lost + (1.0 - lost) * link.burst_loss])
    step = np.linalg.matrix_power(np.array([[1.0 - start, start], [end, 1.0 - end]]), every_ticks)
    states = np.array([end, start]) / (start + end) if start else np.array([1.0, 0.0])
    waiting, first = np.zeros(rounds + 1), 1 + int(late_ticks_max(link))
    waiting[:first] = 1.0
    for arrival in range(first, rounds + 1, every_ticks):
        states = (states @ step) * lost_by_state
        if (all_lost := states.sum()) < NEGLIGIBLE:
            break
        waiting[arrival : arrival + every_ticks] = all_lost
    return waiting


def rooted(adjacency: Sequence[Sequence[int]]) -> tuple[list[int], list[int]] | None:
    """Return the boards of a connected network in the order of `failure_rates`, and their parents.

    Returns None if the network has more than one cycle.
    """
    if sum(map(len, adjacency)) > 2 * len(adjacency):
        return None
    order = _cycle(adjacency) or [0]
    parents, seen = [-1] * len(order), set(order)
    for number, board in enumerate(order):
        children = [other for other in adjacency[board] if other not in seen]
        seen.update(children)
        order += children
        parents += [number] * len(children)
    return order, parents


def _cycle(adjacency: Sequence[Sequence[int]]) -> list[int]:
    """Return the boards along the only cycle, which remain when all leaves are pruned."""
    degrees = [*map(len, adjacency)]
    pruned = [board for board, degree in enumerate(degrees) if degree == 1]
    for leaf in pruned:
        for other in adjacency[leaf]:
            degrees[other] -= 1
            if degrees[other] == 1:
                pruned.append(other)
    ring = set(range(len(adjacency))).difference(pruned)
    order = [min(ring)] if ring else []
    while len(order) < len(ring):
        order.append(min(ring.intersection(adjacency[order[-1]]).difference(order[-2:])))
    return order


def failure_rates(parents: Sequence[int], waiting: Callable[[int, int], Floats]) -> Floats:
    """Return the probability of a failure by most urgent board and by rounds, (n, rounds + 1).

    There are at least two boards, and each parent precedes its children. Several boards without a
    parent come first, and form a ring in their order. `waiting` returns `not_crossed` for a sender
    and a receiver. Each branch is evaluated once.
    """
    never, roots = np.zeros_like(waiting(0, 1)), max(1, sum(parent == -1 for parent in parents))
    outward: list[dict[int, Floats]] = [{} for _ in parents]
    for board in range(len(parents) - 1, roots - 1, -1):
        beyond = reduce(_either, outward[board].values(), never)
        outward[parents[board]][board] = _branch(waiting(parents[board], board), beyond)
    trees = [reduce(_either, branches.values(), never) for branches in outward[:roots]]
    inward = dict(enumerate(_ring(trees, waiting))) if roots > 1 else {0: never}
    rates = np.empty((len(parents), len(never)))
    for board, branches in enumerate(outward):
        # Partial results from both ends keep the work linear in the number of children.
        *before, rates[board] = accumulate(branches.values(), _either, initial=inward.pop(board))
        after = never
        for child, branch in reversed(branches.items()):
            inward[child] = _branch(waiting(child, board), _either(before.pop(), after))
            after = _either(after, branch)
    return rates


def majority_rates(
    adjacency: Sequence[Sequence[int]], voters: int, waiting: Callable[[int, int], Floats]
) -> tuple[Floats, Floats]:
    """Return the probability that a candidate misses its nearest majority, and that a vote is late.

    Each is by candidate and by rounds, (n, rounds + 1). The voters are the first boards.
    """
    outward, inward = [], []
    for winner in range(len(adjacency)):
        parents = _nearest_majority(adjacency, voters, winner, waiting)
        out = dict.fromkeys(parents, np.zeros_like(waiting(winner, adjacency[winner][0])))
        back = dict(out)
        for board, parent in [*parents.items()][:0:-1]:
            out[parent] = _either(out[parent], _branch(waiting(parent, board), out[board]))
            back[parent] = _either(back[parent], _branch(waiting(board, parent), back[board]))
        outward.append(out[winner])
        inward.append(back[winner])
    return np.array(outward), np.array(inward)


def _nearest_majority(
    adjacency: Sequence[Sequence[int]],
    voters: int,
    winner: int,
    waiting: Callable[[int, int], Floats],
) -> dict[int, int]:
    """Return the parents in a tree of the voters with the shortest mean round trips."""
    parents, queue = dict[int, int](), [(0.0, winner, -1)]
    while sum(board < voters for board in parents) < majority(voters):
        rounds, board, parent = heappop(queue)
        if board not in parents:
            parents[board] = parent
            for other in filter(voters.__gt__, adjacency[board]):
                trip = float(waiting(board, other).sum() + waiting(other, board).sum())
                heappush(queue, (rounds + trip, other, board))
    return parents


def quorum_rates(
    floods: tuple[Floats, Floats], rounds: int, *, has_promises: bool = False, margin: int = 0
) -> Floats:
    """Combine the two floods of a quorum election, each of which loses `margin` of its rounds.

    They must cover half the rounds. With promises, a voter can be bound to the last leader until a
    quarter of the rounds is left.
    """
    every = np.arange(rounds + 1)
    choosing = every // (4 if has_promises else 2)
    windows = choosing, every - choosing - has_promises * (every // 2)
    pairs = zip(floods, windows, strict=True)
    return _either(*(flood[:, np.maximum(window - margin, 0)] for flood, window in pairs))


def no_answer(request: Floats, answer: Floats) -> Floats:
    """Return the probability that a round trip is incomplete, given `not_crossed` for each way."""
    return _branch(request, answer)


def mean_and_worst(rates: Floats) -> Floats:
    """Reduce `failure_rates` to the mean over the boards and their maximum, (2, rounds + 1)."""
    return np.array([rates.mean(axis=0), rates.max(axis=0)])


def failures(
    curves: Callable[[int], Floats], *, rounds: int, lossless_rounds: int, rounds_max: int
) -> tuple[Failures, Failures] | None:
    """Return the mean over all winners, and the values of the worst-placed one.

    `curves` returns `mean_and_worst` up to some rounds, which are raised until all values are
    known. Returns None if the rate with `rounds` is unknown within `rounds_max`.
    """
    if lossless_rounds > rounds_max:
        return None
    spare = max(FIRST_SPARE_ROUNDS, lossless_rounds // 2)
    while True:
        horizon = min(lossless_rounds + spare, rounds_max)
        mean, worst = curves(horizon)
        has_rate = horizon >= rounds or not worst[-1]
        if (has_rate and worst[-1] <= MILLIONTH) or horizon == rounds_max:
            return (_read(mean, rounds), _read(worst, rounds)) if has_rate else None
        spare *= 3


def _read(curve: Floats, rounds: int) -> Failures:
    # No election succeeds in 0 rounds, so that index means that none meets the goal.
    needed = (int((curve <= goal * ROUNDING).argmax()) or None for goal in (THOUSANDTH, MILLIONTH))
    return Failures(float(curve[min(rounds, len(curve) - 1)]), *needed)


def _ring(trees: Sequence[Floats], waiting: Callable[[int, int], Floats]) -> Floats:
    """Return the probability that a vote misses another board of a ring or its tree, by origin."""
    count = len(trees)
    forward = [waiting(board, (board + 1) % count) for board in range(count)]
    backward = [waiting(board, (board - 1) % count) for board in range(count)]
    missed_first = partial(_missed_first, trees, forward, backward)
    if np.any(trees) or not all(np.array_equal(link, forward[0]) for link in forward + backward):
        return _tidied(reduce(np.add, map(missed_first, range(count))))
    # On a uniform ring only the distance matters, and one board has each distance to some origin.
    return _tidied(np.tile(missed_first(0).sum(axis=0), (count, 1)))


def _missed_first(
    trees: Sequence[Floats], forward: Sequence[Floats], backward: Sequence[Floats], missed: int
) -> Floats:
    """Return the probability of the failures that are assigned to board `missed`, by origin.

    `forward` and `backward` have `not_crossed` for the links of the ring, by sender.
    """
    failed = np.zeros_like(trees)
    origins = [(missed + hops) % len(trees) for hops in range(1, len(trees))]
    for share, too_late in _durations(trees[missed]):
        fails_backward, beyond = {}, too_late
        for origin in origins:
            fails_backward[origin] = _branch(backward[origin], beyond)
            beyond = _either(trees[origin], fails_backward[origin])
        beyond = too_late
        for origin in reversed(origins):
            # Only the last link may fail. The vote must cover every link and tree before it.
            fails_forward = _crossed(forward[origin], beyond)
            if origin == origins[-1]:
                fails_forward += forward[origin]
            failed[origin] += share * fails_forward * fails_backward[origin]
            beyond = fails_forward * (1.0 - trees[origin])
    return failed


def _durations(tree: Floats) -> Iterator[tuple[float, Floats]]:
    """Yield the probability of each number of rounds that a tree takes, and which are too few."""
    for rounds, (before, after) in enumerate(pairwise([1.0, *tree, 0.0])):
        if before > after:
            yield before - after, (np.arange(len(tree)) < rounds).astype(float)


def _either(first: Floats, second: Floats) -> Floats:
    return first + second * (1.0 - first)


def _branch(waiting: Floats, beyond: Floats) -> Floats:
    return _tidied(waiting + _crossed(waiting, beyond))


def _crossed(waiting: Floats, beyond: Floats) -> Floats:
    """Return the probability that the vote crosses a link, and then fails in the rounds left."""
    last = min(int(np.count_nonzero(waiting)), len(waiting) - 1)
    crosses = np.append(0.0, waiting[:last] - waiting[1 : last + 1])
    return np.convolve(crosses, beyond)[: len(waiting)]


def _tidied(failed: Floats) -> Floats:
    failed[failed < NEGLIGIBLE] = 0.0
    # Too few rounds always fail, but the rounded sum can differ from 1.
    failed[failed * ROUNDING >= 1.0] = 1.0
    return failed
