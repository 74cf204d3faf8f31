"""The report's section on consensus: rounds, simulated and wall-clock latency, and traffic."""

from collections.abc import Sequence
from functools import partial

import numpy as np
from matplotlib.figure import Figure as Drawing

from decmesh.metrics.network.latency import PERCENTILES
from decmesh.recording.epochs import NOT_KNOWN
from decmesh.report.charts import distributions as charts
from decmesh.report.page import Block, PageTable, Section
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, remarks
from decmesh.report.sections.run_table import (
    NO_WALL_TIME,
    NONE,
    NS_PER_MS,
    SPREAD_HEADER,
    percentile_cell,
    run_table,
    times_table,
)
from decmesh.report.sections.time import board_histograms
from decmesh.tabular.columns import Floats
from decmesh.tabular.percentiles import percentiles
from decmesh.text.consensus_rows import leader_figures

QUANTITIES = {
    "latency_ms": ("time to agreement, simulated (ms)", "g"),
    "decision_ms": ("time to decision, simulated (ms)", "g"),
    "wall_latency_ms": ("time to agreement, wall clock (ms)", ".3f"),
    "wall_decision_ms": ("time to decision, wall clock (ms)", ".3f"),
    "messages_per_election": ("messages", ","),
    "bytes_per_election": ("bytes", ","),
}
"""Label and number format of each quantity in `LatencySummary`."""
ALL_BOARDS = "all boards"
PER_BOARD_IN_REALTIME = "The Realtime section has the rounds and decision times of each board."


def agreement(runs: Sequence[ReportedRun], pictures: Pictures) -> Section:
    """Build the section on rounds and latency, with remarks on runs that have no such data."""
    lockstep = [run for run in runs if not run.in_realtime]
    electing = [run for run in lockstep if run.epochs is not None and len(run.epochs.number)]
    timed = [run for run in electing if run.timed]
    blocks: list[Block] = [
        *_leader_tables(runs),
        *_latency_tables(runs),
        *pictures.add_per_run(
            "rounds",
            electing,
            _rounds_matrix,
            title="Consensus rounds per board",
            reading=(
                "Each cell counts the elections in which a board (row) held the agreed value "
                "after that many rounds (column): the largest urgency w, unless the protocol "
                "reports its own estimate. A round takes one tick."
            ),
        ),
        *board_histograms(
            "decisions",
            {run: [*_decisions_ms(run).T] for run in timed},
            pictures,
            partial(charts.histogram, label="Wall time to decision (ms)"),
            title="Wall time to decision",
            reading=(
                "Histogram of the wall time from the start of an election to each board's "
                "decision (log scale). Dashed lines mark percentiles."
            ),
        ),
        *_rounds_table(runs, electing),
        *_decision_table(runs, timed),
    ]
    blocks += remarks(runs, [run for run in electing if not run.timed], NO_WALL_TIME)
    without_elections = [run for run in lockstep if run not in electing]
    blocks += remarks(runs, without_elections, "This run has no completed elections.")
    blocks += remarks(runs, [run for run in runs if run.in_realtime], PER_BOARD_IN_REALTIME)
    return Section("agreement", "Consensus rounds and latency", blocks)


def _leader_tables(runs: Sequence[ReportedRun]) -> list[PageTable]:
    rows = []
    for run in runs:
        leader = run.analysis.leader_summary
        if leader and leader.time_to_leader_ms:
            counts = leader.time_to_leader_samples, leader.time_to_leader_lower_bound_samples
            cells = [*leader_figures(leader).values(), *(f"{count:,}" for count in counts)]
            rows.append((run, ["time to leader, simulated (ms)", *cells]))
    return run_table(
        runs,
        "Time to leader",
        "Time from the start of each epoch to the first correct decision, in its election or "
        "a later one, so failed elections count. If none follows, the sample is the time to "
        "the end of the run or range, a lower bound; ≥ marks the figures that depend on one.",
        ["quantity", "p50", "p99", "max", "epochs", "lower bounds"],
        rows,
    )


def _latency_tables(runs: Sequence[ReportedRun]) -> list[PageTable]:
    rows = []
    for run in runs:
        elections, latency = run.analysis.elections, run.analysis.latency_summary
        if elections is None or latency is None or not elections.epochs:
            continue
        for key, (label, digits) in QUANTITIES.items():
            covered = f"{latency.elections_covered[key]:,} of {elections.epochs:,}"
            if values := latency.percentiles(key):
                cells = [percentile_cell(value, digits) for value in values.values()]
                pacing = ", with pacing" if latency.wall_paced and key.startswith("wall_") else ""
                rows.append((run, [label + pacing, *cells, covered]))
            elif not key.startswith("wall_"):
                rows.append((run, [label, NONE, NONE, NONE, covered]))
    return run_table(
        runs,
        "Latency and traffic per election",
        "Time from the start of an election until all boards agreed, and until the last had "
        "decided. An election without agreement or decision ranks last, as “never”. One in "
        "which the plant paused or waited for a process has no wall-clock time. Messages are "
        "link frames that carried a vote, or wireless broadcasts.",
        ["quantity", "p50", "p99", "max", "elections"],
        rows,
    )


def _rounds_matrix(run: ReportedRun) -> Drawing:
    assert run.epochs is not None
    rounds = run.recording.trajectory.scenario.election.rounds
    return charts.rounds_matrix(run.epochs, run.joints, rounds)


def _decisions_ms(run: ReportedRun) -> Floats:
    assert run.analysis.decisions_ns is not None
    latency_ms: Floats = run.analysis.decisions_ns / NS_PER_MS
    return latency_ms


def _rounds_table(runs: Sequence[ReportedRun], electing: Sequence[ReportedRun]) -> list[PageTable]:
    rows = []
    for run in electing:
        assert run.epochs is not None
        by_board = [
            (joint, run.epochs.known_after[run.epochs.members[:, board], board])
            for board, joint in enumerate(run.joints)
        ]
        for name, rounds in [*by_board, (ALL_BOARDS, run.epochs.rounds_to_agreement)]:
            due = max(run.analysis.due_epochs if name == ALL_BOARDS else 0, len(rounds))
            agreed = rounds[rounds != NOT_KNOWN].astype(np.float64)
            ranked = np.append(agreed, np.full(due - len(agreed), np.inf))
            values = percentiles(ranked, PERCENTILES) if due else ()
            cells = [percentile_cell(value, "g") for value in values] or [NONE] * 4
            rows.append((run, [name, f"{due:,}", *cells, str(due - len(agreed))]))
    return run_table(
        runs,
        "Rounds to agreement",
        "Rounds from the start of an election until a board, or every board, held the agreed "
        "value. The last column counts the epochs in which it never did, which rank last. "
        "These values are deterministic for a given scenario and seed.",
        ["board", *SPREAD_HEADER, "never"],
        rows,
    )


def _decision_table(runs: Sequence[ReportedRun], timed: Sequence[ReportedRun]) -> list[PageTable]:
    latency_ms = {run: _decisions_ms(run) for run in timed}
    return times_table(
        runs,
        "Wall time to decision per board (ms)",
        "Wall time from the start of an election to the board's decision. Without a shared "
        "clock, it is measured until the plant received the board's response.",
        "board",
        {
            run: [*zip(run.joints, ms.T, strict=True), (ALL_BOARDS, ms)]
            for run, ms in latency_ms.items()
        },
    )
