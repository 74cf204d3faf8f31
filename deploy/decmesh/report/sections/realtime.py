"""The report's section on realtime runs: deadlines, data ages and elections."""

from collections.abc import Iterator, Sequence
from functools import partial

import numpy as np
from matplotlib.figure import Figure as Drawing

from decmesh.metrics.network.latency import spread
from decmesh.plots.drawing import time_limits_s
from decmesh.recording.epochs import NOT_KNOWN
from decmesh.recording.realtime_times import RealtimeBoardTimes, RealtimeTimes
from decmesh.report.charts import distributions as charts
from decmesh.report.page import Block, Figure, PageTable, Remark, Section
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, by_leg, remarks
from decmesh.report.sections.links import range_figures
from decmesh.report.sections.run_table import (
    NONE,
    SPREAD_HEADER,
    run_table,
    spread_cells,
    times_table,
)
from decmesh.report.sections.time import board_histograms
from decmesh.tabular.column_statistics import integer_sum
from decmesh.tabular.columns import Floats, blocks
from decmesh.text.realtime_table import verdict

POLICIES = {"skip": "skip", "catch-up": "catch up (at most 10 periods)"}
BIN_S = 0.1
"""The bin width for counting missed deadlines."""


def realtime(runs: Sequence[ReportedRun], pictures: Pictures) -> Section:
    """Build the section for the realtime runs."""
    realtime_runs = [run for run in runs if run.in_realtime]
    electing = [run for run in realtime_runs if run.scenario.election.enabled]
    blocks: list[Block] = [
        *_verdicts(runs, realtime_runs),
        *_missed_figures(realtime_runs, pictures),
        *board_histograms(
            "loop-periods",
            {run: [board.period_ms for board in _times(run).boards] for run in realtime_runs},
            pictures,
            partial(charts.tails, label="Loop period (ms)"),
            title="Control loop period",
            reading=(
                "Histogram of the time between loop iterations (log-log). A loop that keeps its "
                "rate has one peak at the nominal period; values to the right are late or "
                "skipped iterations."
            ),
        ),
        *board_histograms(
            "computing",
            {run: [board.busy_ms for board in _times(run).boards] for run in realtime_runs},
            pictures,
            partial(charts.tails, label="Wake-up to torque command (ms)"),
            title="Compute time per iteration",
            reading=(
                "Histogram of the time from wake-up until the torque was sent, including "
                "preemption (log-log). An iteration longer than the period misses its deadline."
            ),
        ),
        *_age_figures(realtime_runs, pictures),
        *board_histograms(
            "realtime-decisions",
            {run: [board.decision_ms for board in _times(run).boards] for run in electing},
            pictures,
            partial(charts.tails, label="Consensus latency (ms)"),
            title="Consensus latency in realtime",
            reading=(
                "Histogram of the time from the start of an election to the decision, on each "
                "board's clock (log-log). It includes R rounds, the wait for the next iteration "
                "and the compute time."
            ),
        ),
        *_deadline_table(runs, realtime_runs),
        *_loop_table(runs, realtime_runs),
        *_age_table(runs, realtime_runs),
        *_election_tables(runs, realtime_runs),
    ]
    blocks += remarks(
        runs, [run for run in runs if not run.in_realtime], "This run used lockstep mode."
    )
    return Section("realtime", "Realtime", blocks)


def _times(run: ReportedRun) -> RealtimeTimes:
    times = run.recording.realtime
    assert times is not None
    return times


def _boards(run: ReportedRun) -> Iterator[tuple[str, RealtimeBoardTimes]]:
    return zip(run.joints, _times(run).boards, strict=True)


def _verdicts(
    runs: Sequence[ReportedRun], realtime_runs: Sequence[ReportedRun]
) -> Iterator[Remark]:
    for run in realtime_runs:
        assert run.analysis.realtime is not None
        yield from remarks(runs, [run], verdict(run.analysis.realtime))


def _missed_figures(realtime_runs: Sequence[ReportedRun], pictures: Pictures) -> list[Figure]:
    limits_s = time_limits_s(*(run.recording.trajectory for run in realtime_runs))

    def draw(run: ReportedRun) -> Drawing:
        shares = [_missed_shares(board, run.start_s, run.end_s) for _, board in _boards(run)]
        return charts.over_time(np.array(shares), BIN_S, limits_s, run.joints)

    return pictures.add_per_run(
        "deadlines",
        realtime_runs,
        draw,
        title="Deadlines missed over time",
        reading=(
            "Fraction of deadlines that each board missed per 0.1 s (white: none, black: all). A "
            "dark column points to a host stall; a single dark row points to that board."
        ),
    )


def _missed_shares(board: RealtimeBoardTimes, start_s: float, end_s: float) -> Floats:
    """Return the share of missed deadlines per `BIN_S`; NaN for bins without deadlines."""
    bins = max(1, int(np.ceil((end_s - start_s) / BIN_S - 1e-9)))
    periods, missed = np.zeros((2, bins))
    for block in blocks(len(board.due_s)):
        bin_indices = np.clip(
            ((board.due_s[block] - start_s) / BIN_S).astype(np.int64), 0, bins - 1
        )
        skipped = board.skipped[block]
        periods += np.bincount(bin_indices, weights=1 + skipped, minlength=bins)
        missed += np.bincount(bin_indices, weights=board.late[block] + skipped, minlength=bins)
    share: Floats = np.divide(missed, periods, out=np.full(bins, np.nan), where=periods > 0)
    return share


def _ages(run: ReportedRun) -> Iterator[tuple[str, Floats]]:
    """Yield the name and the ages at use of every input of the boards and the plant."""
    for joint, board in _boards(run):
        yield f"{joint}: observation", board.observation_age_ms
        for neighbour, ages_ms in board.neighbour_age_ms.items():
            yield f"{joint}: frame from {run.joints[neighbour]}", ages_ms
    for joint, board in _boards(run):
        yield f"plant: torque from {joint}", board.torque_age_ms


def _age_figures(realtime_runs: Sequence[ReportedRun], pictures: Pictures) -> list[Figure]:
    return range_figures(
        "ages",
        {run: [*_ages(run)][::-1] for run in realtime_runs},
        pictures,
        "Age when used (ms)",
        title="Data age",
        reading=(
            "Age of each input when used, from median to maximum: observations and frames at the "
            "start of an iteration, torques at each plant tick. Network latency and loop phases "
            "set the lower bound."
        ),
    )


def _deadline_table(
    runs: Sequence[ReportedRun], realtime_runs: Sequence[ReportedRun]
) -> list[PageTable]:
    rows = []
    for run in realtime_runs:
        policy = POLICIES[_times(run).policy]
        for joint, board in _boards(run):
            late, skipped = integer_sum(board.late), integer_sum(board.skipped)
            share = f"{100.0 * board.missed / board.periods:.2f} %" if board.periods else NONE
            counts = board.periods, len(board.late) - late, late, skipped
            cells = [joint, f"{board.rate_hz:g}", *(f"{count:,}" for count in counts), share]
            rows.append((run, [*cells, f"{board.torque_stale_ticks:,}", policy]))
    return run_table(
        runs,
        "Deadlines",
        "Each loop period is on time, late (torque sent after the period ended) or skipped. Late "
        "and skipped periods count as missed. The stale column counts plant ticks in which the "
        "torque command had expired.",
        [
            "board",
            "Hz",
            "periods",
            "on time",
            "late",
            "skipped",
            "missed",
            "stale",
            "overrun policy",
        ],
        rows,
        last_is_text=True,
    )


def _loop_times(run: ReportedRun) -> Iterator[tuple[str, Floats]]:
    for joint, board in _boards(run):
        yield f"{joint}: period", board.period_ms
        yield f"{joint}: wake-up latency", board.wake_late_ms
        yield f"{joint}: compute time", board.busy_ms


def _loop_table(
    runs: Sequence[ReportedRun], realtime_runs: Sequence[ReportedRun]
) -> list[PageTable]:
    return times_table(
        runs,
        "Loop timing (ms)",
        "Period: time between iterations. Wake-up latency: from the scheduled to the actual "
        "start. Compute time: from wake-up until the torque was sent, including preemption.",
        "quantity",
        {run: _loop_times(run) for run in realtime_runs},
    )


def _age_table(
    runs: Sequence[ReportedRun], realtime_runs: Sequence[ReportedRun]
) -> list[PageTable]:
    return times_table(
        runs,
        "Data age (ms)",
        "Age of the observation and of each neighbour's latest frame at the start of an "
        "iteration, and age of the applied torque command at each plant tick.",
        "input",
        {run: _ages(run) for run in realtime_runs},
    )


def _election_tables(
    runs: Sequence[ReportedRun], realtime_runs: Sequence[ReportedRun]
) -> list[PageTable]:
    rows = []
    parts = [(run, part) for run in realtime_runs for part in by_leg([run])]
    for run, part in parts:
        epochs = part.epochs
        if epochs is None:
            continue
        for index, (joint, board) in enumerate(_boards(part)):
            decided = int(np.isfinite(board.decision_ms).sum())
            board_rounds = epochs.known_after[epochs.members[:, index], index]
            rounds = spread(board_rounds[board_rounds != NOT_KNOWN].astype(np.float64))
            rounds_text = NONE if rounds is None else f"{rounds.p50:g} / {rounds.maximum:g}"
            missed = f"{len(board.decision_ms) - decided:,}"
            counts = [f"{decided:,}", missed] if board.traced else [NONE, NONE]
            cells = [joint, *counts, rounds_text]
            rows.append((run, [*cells, *spread_cells(board.decision_ms)[1:]]))
    return run_table(
        runs,
        "Elections and consensus latency (ms)",
        "Elections that each board completed or missed, rounds until it held the agreed "
        "value (median / max), and time from the start of the election to its decision.",
        ["board", "decided", "missed", "rounds", *SPREAD_HEADER[1:]],
        rows,
    )
