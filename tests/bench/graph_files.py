"""The CPU time of the exact diameter of a ring from a graph file, which should be quadratic."""

import time
from functools import partial

from decmesh.studies.consensus.diameter import SWEPT_BOARDS_MAX, rounds_needed
from decmesh.studies.consensus.graphs import Arc, Topology
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings


def group(settings: Settings) -> Group:
    """Return the group that measures two sizes of a ring, with and without a schedule."""
    large = SWEPT_BOARDS_MAX if settings.whole_batches else SWEPT_BOARDS_MAX // 4
    contenders, ratios = [], []
    for kind, period in (("static", 1), ("scheduled", 2)):
        names = {boards: f"{kind}, {boards} boards" for boards in (large, large // 2)}
        contenders += [Contender(names[n], partial(_measure, n, period)) for n in names]
        goal = f"{kind}, twice the boards (goal: at most 5)"
        ratios.append(Ratio(goal, names[large], names[large // 2], "cpu_s"))
    return Group("diameter", "the diameter of a ring from a graph file", contenders, ratios)


def _measure(boards: int, period: int) -> Figures:
    arcs = tuple(
        Arc(board, (board + step) % boards, (1 + board % period,))
        for board in range(boards)
        for step in (1, -1)
    )
    rounds_needed.cache_clear()
    started = time.process_time()
    rounds_needed(Topology("file", boards, arcs=arcs))
    return {"cpu_s": time.process_time() - started}
