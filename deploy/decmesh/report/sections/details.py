"""Run details: one fact or result per row, and one column per run."""

from collections.abc import Callable, Sequence
from functools import partial

import numpy as np

from decmesh.metrics.network.latency import Distribution, spread, ticks_ns
from decmesh.metrics.network.link_counts import total
from decmesh.metrics.posture.chatter import chatter_clauses
from decmesh.metrics.posture.indices import Elections
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.epochs import NEVER
from decmesh.report.delivery import delivery_label, listed_statuses
from decmesh.report.page import PageTable, Section
from decmesh.report.runs import ReportedRun, by_leg
from decmesh.report.sections.run_table import NONE
from decmesh.text.consensus_rows import coverage_text, leader_text, lower_bound_text, times_text
from decmesh.text.overview import MODES, tick_rate_text
from plant_server.spool.facts import PLUG_WAIT_S
from protocol.counts import counted

DIGITS = 12
"""The number of hash digits shown; `summary.json` has the full hashes."""


def run_details(runs: Sequence[ReportedRun]) -> Section:
    """Build the table of settings and results, with one column per run."""
    header = ["", *(run.label for run in runs)]
    statuses = listed_statuses(link for run in runs for link in run.analysis.link_counts)
    frames = {_frames_name(each): partial(_frames, status=each) for each in statuses}
    rows: dict[str, Callable[[ReportedRun], str]] = {**FACTS, **frames, **LAST_FACTS}
    facts = PageTable(
        "Summary",
        "Settings and main results of each run. Runs with the same trajectory hash have "
        "bit-identical motion.",
        header,
        [[name, *map(format_cell, runs)] for name, format_cell in rows.items()],
        text_columns=frozenset(range(len(header))),
    )
    return Section("glance", "Run details", [facts])


def _ended(run: ReportedRun) -> str:
    return run.ending if run.recording.complete else f"{run.ending} (recording incomplete)"


def _length(run: ReportedRun) -> str:
    return f"{run.analysis.simulated_s:g} s, {counted(run.recording.trajectory.ticks, 'tick')}"


def _follow_up(run: ReportedRun) -> str:
    follow_up = run.analysis.follow_up
    if follow_up is None or follow_up.obstacle:
        return NONE
    return "; ".join([f"{follow_up.simulated_s:g} s", *(follow_up.notes or ())])


def _speed(run: ReportedRun) -> str:
    per_s, wall_s = run.analysis.ticks_per_s, run.recording.trajectory.wall_s
    if per_s is None or run.is_excerpt:
        return NONE
    plug_wait_s = run.recording.facts.get(PLUG_WAIT_S, 0.0)
    return f"{wall_s:.1f} s, {tick_rate_text(per_s, wall_s, plug_wait_s)}"


def _chatter(run: ReportedRun) -> str:
    chatter = run.analysis.chatter
    return "; ".join(chatter_clauses(chatter, run.end_s)) if chatter else NONE


def _per_leg(cell: Callable[[ReportedRun], str]) -> Callable[[ReportedRun], str]:
    """Extend a fact about elections to a robot that has one in each leg."""

    def cells(run: ReportedRun) -> str:
        if not run.two_legs:
            return cell(run)
        return ". ".join(f"{leg.label.capitalize()}: {cell(leg)}" for leg in by_leg([run]))

    return cells


def _election_count(count: Callable[[Elections], int]) -> Callable[[ReportedRun], str]:
    def cell(run: ReportedRun) -> str:
        elections = run.analysis.elections
        return NONE if elections is None else f"{count(elections)} of {elections.epochs}"

    return _per_leg(cell)


def _rounds(run: ReportedRun) -> str:
    elections, rounds = run.analysis.elections, run.analysis.rounds_to_agreement
    if elections is None or rounds is None:
        return NONE
    agreed = elections.epochs - elections.rounds_to_agreement[NEVER]
    return f"{times_text(rounds, '', unit='')}; {coverage_text(agreed, elections.epochs)}"


def _missed(run: ReportedRun) -> str:
    times = run.recording.realtime
    if times is None:
        return NONE
    missed = sum(board.missed for board in times.boards)
    periods = sum(board.periods for board in times.boards)
    return f"{missed:,} of {periods:,} ({100.0 * missed / periods:.2f} %)" if periods else NONE


def _tick(run: ReportedRun) -> str:
    return NONE if run.in_realtime else _ms(spread(ticks_ns(run.recording)))


def _simulated(run: ReportedRun, key: str) -> str:
    elections, latency = run.analysis.elections, run.analysis.latency_summary
    if elections is None or latency is None or not (values := latency.percentiles(key)):
        return NONE
    coverage = coverage_text(latency.elections_covered[key], elections.epochs)
    return f"{times_text(values, '')}; {coverage}"


def _time_to_leader(run: ReportedRun) -> str:
    leader = run.analysis.leader_summary
    if leader is None or not leader.time_to_leader_ms:
        return NONE
    return f"{leader_text(leader)} ms; {lower_bound_text(leader) or 'all epochs'}"


def _decision(run: ReportedRun) -> str:
    if run.epochs is None:
        return NONE
    times = run.recording.realtime
    if times is None:
        latency_ns = run.analysis.decisions_ns
        assert latency_ns is not None
        due = int(run.epochs.members.sum())
    else:
        latency_ns = np.concatenate([board.decision_ms for board in times.boards]) * 1e6
        due = len(latency_ns)
    if (distribution := spread(latency_ns)) is None:
        return NONE
    elections = len(run.epochs.number)
    covered = (
        f"{distribution.samples:,} of {due:,} decisions in {coverage_text(elections, elections)}"
    )
    return f"{_ms(distribution)}; {covered}"


def _ms(distribution: Distribution | None) -> str:
    if distribution is None:
        return NONE
    return f"{distribution.p50 / 1e6:.2f} ms (p50), {distribution.p99 / 1e6:.2f} ms (p99)"


def _frames_name(status: DeliveryStatus) -> str:
    return f"frames {'with ' * (status is DeliveryStatus.NOBODY)}{delivery_label(status)}"


def _frames(run: ReportedRun, status: DeliveryStatus) -> str:
    sent, deliveries = total(run.analysis.link_counts)
    if not sent:
        return NONE
    return f"{deliveries[status]:,} ({100.0 * deliveries[status] / sent:.2f} %)"


def _arithmetic(run: ReportedRun) -> str:
    settings = run.recording.trajectory.scenario.run
    if settings.math.portable and not settings.portable_plant:
        return "portable, except the plant (MuJoCo)"
    return settings.arithmetic


def _versions(run: ReportedRun) -> str:
    return ", ".join(f"{name} {version or NONE}" for name, version in run.versions.items()) or NONE


FACTS: dict[str, Callable[[ReportedRun], str]] = {
    "scenario": lambda run: f"{run.scenario.name}, seed {run.scenario.run.seed}",
    "controller": lambda run: f"{run.analysis.controller} ({MODES.get(run.mode, run.mode)})",
    "boards": lambda run: ", ".join(run.joints),
    "result": _ended,
    "duration": _length,
    "follow-up": _follow_up,
    "wall time": _speed,
    "chatter": _chatter,
    "energy, positive": lambda run: f"{run.analysis.energy.positive:.2f} J",
    "rounds to agreement": _per_leg(_rounds),
    "elections without agreement": _election_count(
        lambda counts: counts.rounds_to_agreement[NEVER]
    ),
    "elections with no winner": _election_count(lambda counts: counts.enabled_0),
    "elections with several winners": _election_count(lambda counts: counts.enabled_2_or_more),
    "time to agreement (simulated)": _per_leg(lambda run: _simulated(run, "latency_ms")),
    "time to decision (simulated)": _per_leg(lambda run: _simulated(run, "decision_ms")),
    "time to leader (simulated)": _per_leg(_time_to_leader),
    "time to decision per board (wall time)": _per_leg(_decision),
    "frames sent": lambda run: (
        NONE if run.in_realtime else f"{total(run.analysis.link_counts)[0]:,}"
    ),
}
"""The rows above those that count the frames of each delivery status."""
LAST_FACTS: dict[str, Callable[[ReportedRun], str]] = {
    "wall time per tick": _tick,
    "deadlines missed": _missed,
    "trajectory hash": lambda run: run.recording.trajectory.state_sha256[:DIGITS],
    "logical hash": lambda run: run.recording.logical_sha256[:DIGITS],
    "started": lambda run: str(run.recording.facts.get("started", NONE)),
    "arithmetic": _arithmetic,
    "versions": _versions,
}
