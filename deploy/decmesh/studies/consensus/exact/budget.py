"""The limits of an exact search.

They count work and not time, so the same request gives the same result on every machine. One unit
of work is the extension of one partial network state by one board, which takes about 0.5 µs.
"""

from collections.abc import Callable

from decmesh.option_names import spelled
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.graphs import arc_table

BOARDS_MAX = 6
"""Seven boards have 5,040 orders of urgency."""
FRAMES_MAX = 1000
BURST_ARCS_MAX = 14
"""With bursts, each network state has a probability for every subset of the arcs."""
WORK_MAX = 40_000_000
"""For the complete search, and again for all bounded searches together."""
HELD_MAX = 400_000
"""The most network states of one round. One with large counts is counted several times."""
MOVES_MAX = 100_000
"""The size at which the cache of moves is emptied."""
BURST_CELLS_MAX = 6_000_000
"""The most pairs of a network state and a subset of the arcs, in all rounds of one order."""

COUNT_BITS_PER_UNIT = 2000
"""Counts of this size double the work and the memory of a network state."""
BOARD_WORK, SUBSET_WORK, ESTIMATE_WORK = 6, 10, 150
"""To look up a board's move, to try one subset of its frames, and to compare estimates."""
ROW_WORK, CELLS_PER_UNIT = 60, 16
"""With bursts, the work for each state, and for its subsets of the arcs."""
_HEAD_START = 0.15


def step_work(round_: int, *, is_custom: bool) -> int:
    """Return the work of a step that is not in the cache. A custom rule repeats earlier rounds."""
    return 600 + 100 * round_ if is_custom else 150


class BudgetExceededError(Exception):
    """A search does not fit the limits."""


class Budget:
    """The work that a sequence of searches may do."""

    def __init__(self, report: Callable[[float], None]) -> None:
        """`report` receives the share of the budget that has been spent."""
        self.spent = self._reported = 0
        self._limit, self._report = WORK_MAX, report

    def allow(self, start: int, share: float) -> None:
        """Limit a search, which began when `start` was spent, while it does a share of its orders.

        A search that is far too large thus ends early. The first orders get more than their share,
        because they fill the caches.
        """
        self._limit = start + int(min(_HEAD_START + 1.5 * share, 1.0) * (WORK_MAX - start))

    def spend(self, work: int) -> None:
        """Account for work. Raises `BudgetExceededError`."""
        self.spent += work
        if self.spent > self._limit:
            raise BudgetExceededError
        if self.spent - self._reported > WORK_MAX // 1000:
            self._reported = self.spent
            self._report(self.spent / WORK_MAX)


def check_size(case: ConsensusCase, *, bursts: bool = False) -> None:
    """Raise ValueError at once if a case is too large even for a bounded search."""
    assert case.boards <= BOARDS_MAX  # `check_searchable_boards` rejects more, with a remedy.
    arcs, network = len(arc_table(case.topology).senders), f"{case.network} of {case.boards} boards"
    if arcs * case.rounds > FRAMES_MAX:
        raise ValueError(
            f"{spelled('--exact')} supports at most {FRAMES_MAX} frames per election, but {network}"
            f" has {arcs * case.rounds} in {case.rounds} rounds; use"
            f" {spelled('--rounds', FRAMES_MAX // arcs)} or fewer"
        )
    if bursts and arcs > BURST_ARCS_MAX:
        raise ValueError(
            f"{spelled('--burst')} supports at most {BURST_ARCS_MAX} directed arcs, but {network}"
            f" has {arcs}; use a sparser graph, or omit {spelled('--burst')}"
        )
