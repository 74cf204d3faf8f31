"""The elections of a running robot for `top` and `status`, in the rows of a run's result.

The totals come from the spool, which is up to a second behind. The row `Now` comes from the status,
so it is current, and a robot on another machine has it too.
"""

from collections.abc import Sequence
from functools import partial
from math import inf

from rich.table import Table
from rich.text import Text

from decmesh.live.latest_totals import LatestTotals
from decmesh.live.live_timeline import ElectionTotals
from decmesh.text.consensus_rows import (
    Rows,
    agreement_rows,
    labelled,
    leg_rows,
    median_and_max,
    outcome_text,
    ranked_rounds,
    times_text,
)
from decmesh.text.leader_rows import LEADERS, Detail
from decmesh.text.overview import labelled_grid
from protocol.counts import counted
from protocol.robot.biped import LEGS, SIDES
from protocol.robot.states import DRIVING
from protocol.wire.status import BoardStatus, RobotStatus

NAMED_MAX = 4
_RUNNING = {state.name.lower() for state in DRIVING}


def election_grid(
    status: RobotStatus,
    legs: Sequence[ElectionTotals] | LatestTotals | str,
    *,
    verbose: bool,
    compact: bool,
) -> Table:
    """Lay out the elections so far. `legs` may be the reason why there are no totals.

    The `compact` form leaves room for many boards, unless the user asks for the `verbose` one.
    """
    total_rows = _brief_rows if compact and not verbose else partial(_total_rows, verbose=verbose)
    rows = []
    if isinstance(legs, LatestTotals):
        span = f"{legs.first_s:.10g} s to {legs.end_s:.10g} s"
        rows.append(("Counted", f"only the latest part, {span}; decmesh top counts all"))
        legs = legs.legs
    if isinstance(legs, str):
        rows.append(("Consensus", legs))
    elif len(legs) == 1:
        rows += total_rows(legs[0])
    else:
        rows += leg_rows({leg.side: total_rows(leg) for leg in legs})
    if now := _present_text(status):
        rows.append(("Now", now))
    grid = labelled_grid()
    for label, line in rows:
        grid.add_row(label, Text(line))
    return grid


def _total_rows(totals: ElectionTotals, *, verbose: bool) -> Rows:
    consensus = totals.consensus
    yield "Consensus", totals.omission or outcome_text(consensus["epochs"], totals.failed)
    if consensus:
        yield from agreement_rows(consensus, by_majority=not totals.failed)
    if verbose and (latency := consensus.get("latency_ms")):
        yield "", times_text(latency, "")
    yield from labelled(LEADERS, totals.leader_lines)


def _brief_rows(totals: ElectionTotals) -> Rows:
    """Yield the longest overlap and gap, and the maxima of rounds and latency, or their medians."""
    consensus = totals.consensus
    text = totals.omission or outcome_text(consensus["epochs"], totals.failed)
    if latency := consensus.get("latency_ms"):
        median, maximum = median_and_max(ranked_rounds(consensus))
        median_ms, maximum_ms = median_and_max(latency)
        if maximum < inf:
            text += f"; agreed in at most {counted(int(maximum), 'round')}, {maximum_ms:,.10g} ms"
        elif median < inf:
            text += f"; median {counted(int(median), 'round')}, {median_ms:,.10g} ms"
    yield "Consensus", text
    lines = [line for line in totals.leader_lines if not isinstance(line, Detail)]
    yield from labelled(LEADERS, lines[1:] or lines)


def _present_text(status: RobotStatus) -> str:
    """Name the leaders of the newest tick; empty until a board reports an election."""
    if status.tick < 0 or not any(board.election for board in status.boards):
        return ""
    if status.biped is None:
        return _leaders_text(status.boards)
    return "; ".join(
        f"{side} leg: {_leaders_text([status.boards[board] for board in leg])}"
        for side, leg in zip(SIDES, LEGS, strict=True)
    )


def _leaders_text(boards: Sequence[BoardStatus]) -> str:
    leaders = [board.joint for board in boards if board.enabled and board.state in _RUNNING]
    if len(leaders) > NAMED_MAX:
        return f"{len(leaders)} leaders"
    if len(leaders) > 1:
        return f"several leaders: {', '.join(leaders)}"
    return f"{leaders[0]} leads" if leaders else "no leader"
