"""The probability that max-consensus fails on a tree of lossy links.

All boards agree if and only if the largest urgency reaches each of them within the rounds. A
*branch* is a directed link with all boards beyond it. It fails if the vote does not cross the link
in time, or if it crosses in round k and a further branch fails in the remaining rounds. Links lose
frames independently of each other, also in bursts, so that sum is a convolution.

All sums have only positive terms, so small rates keep their digits.
"""

from collections.abc import Callable, Sequence
from functools import reduce
from itertools import accumulate
from typing import NamedTuple

import numpy as np

from decmesh.tabular.columns import Floats
from protocol.robot.events import LinkParameters
from protocol.robot.link_conditions import late_ticks_max

THOUSANDTH, MILLIONTH = 1e-3, 1e-6
NEGLIGIBLE = 1e-120
"""Smaller probabilities count as 0, because arithmetic with subnormal numbers is slow."""
ROUNDING = 1.0 + 1e-12
"""A rate that equals a goal meets it, although 0.1 ** 3 is rounded to more than 0.001."""
FIRST_SPARE_ROUNDS = 32


class Failures(NamedTuple):
    """The probability of a failed election, and the fewest rounds that make it rare."""

    rate: float
    rounds_per_thousand: int | None
    """The rounds with which at most 1 in 1,000 fails; None if no such number was found."""
    rounds_per_million: int | None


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


def failure_rates(parents: Sequence[int], waiting: Callable[[int, int], Floats]) -> Floats:
    """Return the probability of a failure by most urgent board and by rounds, (n, rounds + 1).

    There are at least two boards, and each parent precedes its children. `waiting` returns
    `not_crossed` for a sender and a receiver. Each branch is evaluated once.
    """
    never = np.zeros_like(waiting(0, 1))
    outward: list[dict[int, Floats]] = [{} for _ in parents]
    for board in range(len(parents) - 1, 0, -1):
        beyond = reduce(_either, outward[board].values(), never)
        outward[parents[board]][board] = _branch(waiting(parents[board], board), beyond)
    inward, rates = {0: never}, np.empty((len(parents), len(never)))
    for board, branches in enumerate(outward):
        # Partial results from both ends keep the work linear in the number of children.
        *before, rates[board] = accumulate(branches.values(), _either, initial=inward.pop(board))
        after = never
        for child, branch in reversed(branches.items()):
            inward[child] = _branch(waiting(child, board), _either(before.pop(), after))
            after = _either(after, branch)
    return rates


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


def _either(first: Floats, second: Floats) -> Floats:
    return first + second * (1.0 - first)


def _branch(waiting: Floats, beyond: Floats) -> Floats:
    last = min(int(np.count_nonzero(waiting)), len(waiting) - 1)
    crosses = np.append(0.0, waiting[:last] - waiting[1 : last + 1])
    failed: Floats = waiting + np.convolve(crosses, beyond)[: len(waiting)]
    failed[failed < NEGLIGIBLE] = 0.0
    # Too few rounds always fail, but the rounded sum can differ from 1.
    failed[failed * ROUNDING >= 1.0] = 1.0
    return failed
