"""The result of a run for the terminal: termination, warnings, consensus rounds and latency."""

from collections import Counter
from collections.abc import Iterator
from typing import Any

from rich.table import Table
from rich.text import Text

from decmesh.metrics.failsafe import failsafe_of, fallback_lines, state_lines
from decmesh.metrics.judging.judgement import Status
from decmesh.metrics.judging.kinds import RunVerdict
from decmesh.metrics.judging.requirement_result import RequirementResult
from decmesh.metrics.judging.verdict_text import warning_lines
from decmesh.metrics.network.bus import bus_lines
from decmesh.metrics.network.consensus_summary import LeaderSummary, Percentiles
from decmesh.metrics.network.heals import heal_lines
from decmesh.metrics.network.plugs import plug_lines
from decmesh.metrics.network.redundancy import LostRedundancy, redundancy_lines
from decmesh.metrics.posture.indices import NEVER
from decmesh.metrics.summary import Summary
from decmesh.tabular.percentiles import histogram_percentiles
from decmesh.text.mcu import mcu_lines
from plant_server.session.record import FELL
from protocol.counts import counted

MODES = {"twin": "in-process", "processes": "separate processes"}
COLOURS = {Status.PASS: "green", Status.INCONCLUSIVE: "yellow", Status.FAIL: "red"}


def labelled_grid() -> Table:
    """Return an empty table with a column of labels and a column of text."""
    grid = Table.grid(padding=(0, 2, 0, 0))
    grid.add_column(no_wrap=True, style="bold", min_width=len("Distributed"))
    grid.add_column()
    return grid


def overview(run: Summary, title: str = "Result") -> Table:
    """Lay out the result in two columns; `title` labels the first row."""
    grid = labelled_grid()
    tick_s = run["simulated_s"] / max(run["ticks"], 1)
    grid.add_row(title, Text(_ending_text(run, tick_s)))
    for warning in warning_lines(RunVerdict(**entry) for entry in run["verdicts"]):
        grid.add_row("Warning", Text(warning), style="yellow")
    for result in (RequirementResult(**entry) for entry in run.get("requirements", [])):
        style = None if result.status is Status.PASS else COLOURS[result.status]
        grid.add_row("Requirement", Text(result.message), style=style)
    for label, line in _failsafe_rows(run):
        grid.add_row(label, Text(line))
    legs = run.get("legs", {})
    for label, line in _leg_rows(legs) if legs else _consensus_rows(run):
        grid.add_row(label, line)
    has_elections = any(part["consensus"] for part in (run, *legs.values()))
    for line in plug_lines(run.get("plugs", []), tick_s):
        grid.add_row("Plug", Text(line))
    for line in heal_lines(run.get("heals", []) if has_elections else [], tick_s):
        grid.add_row("Heal", Text(line))
    for line in bus_lines(run.get("bus")):
        grid.add_row("Bus", Text(line))
    for number, line in enumerate(mcu_lines(run.get("mcu") or {})):
        grid.add_row("" if number else "MCU", Text(line))
    if run["ticks_per_s"] is not None:
        grid.add_row("Speed", Text(_speed_text(run)))
    return grid


def _speed_text(run: Summary) -> str:
    speed = f"{run['ticks_per_s']:,.0f} ticks/s, {MODES[run['mode']]}"
    backends: dict[str, str] = run.get("backends", {})
    in_python = [joint for joint, backend in backends.items() if backend == "Python"]
    if not in_python:
        return f"{speed}, boards in C" if backends else speed
    if len(in_python) == len(backends):
        return f"{speed}, boards in Python"
    return f"{speed}, {', '.join(in_python)} in Python, other boards in C"


def _ending_text(run: Summary, tick_s: float) -> str:
    ticks = counted(run["ticks"], "tick")
    ending = f"{run['ending']} after {ticks} ({run['simulated_s']:g} s simulated)"
    if (collapse := run.get("collapse")) is None:
        return ending
    rest = f"the run continued to {run['simulated_s']:g} s" if run["ending"] == FELL else ending
    return f"fell: collapsed at {collapse['tick'] * tick_s:.3f} s; {rest}"


def _failsafe_rows(run: Summary) -> Iterator[tuple[str, str]]:
    lost = [LostRedundancy(**entry) for entry in run.get("lost_redundancy", [])]
    yield from (("Note", line) for line in redundancy_lines(lost))
    failsafe = failsafe_of(run)
    yield from (("Note", line) for line in fallback_lines(failsafe))
    for number, line in enumerate(state_lines(failsafe)):
        yield "" if number else "Degraded", line


def _leg_rows(legs: dict[str, Summary]) -> Iterator[tuple[str, str]]:
    """Yield the rows of each foot, and then of each leg's elections unless both are equal."""
    for side, leg in legs.items():
        foot = leg["foot"]
        line = (
            f"tilted by up to {foot['tilt_deg']:.2f}°, shifted by up to {foot['shift_cm']:.2f} cm"
        )
        if foot["load_share"] is not None:
            line += f", {100 * foot['load_share']:.0f} % of the load"
        yield f"{side.capitalize()} foot", line
    rows = {f"{side.capitalize()} leg": list(_consensus_rows(leg)) for side, leg in legs.items()}
    left, right = rows.values()
    for title, ((_, first), *rest) in ({"Each leg": left} if left == right else rows).items():
        yield title, first
        yield from ((f"  {label}" if label else "", line) for label, line in rest)


def _consensus_rows(run: Summary) -> Iterator[tuple[str, str]]:
    consensus = run["consensus"]
    if consensus is None:
        yield "Consensus", "elections are disabled; all joints move at once"
        return
    if not consensus["epochs"]:
        yield "Consensus", "no election was completed"
        yield from _leader_rows(consensus)
        return
    histogram = consensus["rounds_to_agreement"]
    agreed = Counter({int(rounds): n for rounds, n in histogram.items() if rounds != NEVER})
    elections = counted(consensus["epochs"], "election")
    yield "Consensus", f"{agreed.total():,} of {elections} reached agreement"
    yield "Winners", _winners(consensus)
    if agreed:
        median, maximum = histogram_percentiles(agreed, (50, 100))
        covered = coverage_text(agreed.total(), consensus["epochs"])
        yield "Rounds", f"median {median}, max {maximum} to reach agreement ({covered})"
    yield from _latency_rows(consensus)
    yield from _leader_rows(consensus)
    if messages := consensus.get("messages_per_election"):
        size = consensus["bytes_per_election"]
        yield "Messages", f"{percentile_text(messages)} per election"
        if size:
            yield "Bytes", f"{percentile_text(size)} per election"


def _latency_rows(consensus: dict[str, Any]) -> Iterator[tuple[str, str]]:
    for label, goal, key in (
        ("Latency", "agreement", "latency_ms"),
        ("Decision", "decision", "decision_ms"),
    ):
        if simulated := consensus.get(key):
            covered = _key_coverage_text(consensus, key)
            yield label, f"{percentile_text(simulated)} ms to {goal} (simulated, {covered})"
        if wall := consensus.get(f"wall_{key}"):
            covered = _key_coverage_text(consensus, f"wall_{key}")
            yield "", f"{percentile_text(wall, '.2f')} ms (wall clock, {covered})"


def _leader_rows(consensus: dict[str, Any]) -> Iterator[tuple[str, str]]:
    if not consensus.get("time_to_leader_ms"):
        return
    leader = LeaderSummary._make(consensus[key] for key in LeaderSummary._fields)
    epochs = counted(leader.time_to_leader_samples, "epoch")
    yield "Leader", f"{leader_text(leader)} ms to a leader ({epochs})"
    if note := lower_bound_text(leader):
        yield "", note


def leader_figures(leader: LeaderSummary) -> dict[str, str]:
    """Format each percentile of the time to leader, with `≥` before a lower bound."""
    bounds = leader.time_to_leader_lower_bound or {}
    return {
        name: f"{'≥' if bounds[name] else ''}{value:,.10g}"
        for name, value in (leader.time_to_leader_ms or {}).items()
    }


def leader_text(leader: LeaderSummary) -> str:
    """Format the time to leader, e.g. `p50 2, p99 ≥300, max ≥400`."""
    return ", ".join(f"{name} {value}" for name, value in leader_figures(leader).items())


def lower_bound_text(leader: LeaderSummary) -> str:
    """Explain the `≥` of `leader_figures`; empty if there is none."""
    if not (samples := leader.time_to_leader_lower_bound_samples):
        return ""
    return f"≥: lower bound; no correct decision followed {counted(samples, 'epoch')}"


def coverage_text(covered: int, elections: int) -> str:
    """State how many elections a figure covers, e.g. `50 elections` or `4 of 50 elections`."""
    total = counted(elections, "election")
    return total if covered == elections else f"{covered:,} of {total}"


def _key_coverage_text(consensus: dict[str, Any], key: str) -> str:
    """Return `coverage_text` for a key of a summary's `consensus`."""
    return coverage_text(consensus["elections_covered"][key], consensus["epochs"])


def percentile_text(values: Percentiles, digits: str = ",.10g") -> str:
    """Format percentiles, e.g. `p50 2, p99 3, max 5`."""
    return ", ".join(f"{name} {value:{digits}}" for name, value in values.items())


def _winners(consensus: dict[str, Any]) -> str:
    outcomes = {"enabled_1": "exactly one", "enabled_0": "none", "enabled_2_or_more": "several"}
    return ", ".join(
        f"{winners} in {counted(consensus[key], 'election')}"
        for key, winners in outcomes.items()
        if consensus[key]
    )
