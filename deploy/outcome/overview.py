"""The result of a run for the terminal: termination, warnings, consensus rounds and latency."""

from collections import Counter
from collections.abc import Iterator
from statistics import median_low
from typing import Any

from rich.table import Table
from rich.text import Text

from deploy.outcome.indices import NEVER
from deploy.outcome.mcu import mcu_lines
from deploy.outcome.plugs import plug_lines
from deploy.outcome.summary import Summary
from deploy.outcome.verdicts import warning_lines

MODES = {"twin": "in-process", "processes": "separate processes"}


def overview(run: Summary, title: str = "Result") -> Table:
    """Lay out the result in two columns; `title` labels the first row."""
    grid = Table.grid(padding=(0, 2, 0, 0))
    grid.add_column(no_wrap=True, style="bold", min_width=len("Distributed"))
    grid.add_column()
    ending = f"{run['ending']} after {run['ticks']:,} ticks ({run['simulated_s']:g} s simulated)"
    grid.add_row(title, Text(ending))
    for warning in warning_lines(run["verdicts"]):
        grid.add_row("Warning", Text(warning), style="yellow")
    for label, line in _consensus_rows(run):
        grid.add_row(label, line)
    for line in plug_lines(run.get("plugs", []), run["simulated_s"] / max(run["ticks"], 1)):
        grid.add_row("Plug", Text(line))
    for number, line in enumerate(mcu_lines(run.get("mcu") or {})):
        grid.add_row("" if number else "MCU", Text(line))
    if run["ticks_per_s"] is not None:
        grid.add_row("Speed", f"{run['ticks_per_s']:,.0f} ticks/s, {MODES[run['mode']]}")
    return grid


def _consensus_rows(run: Summary) -> Iterator[tuple[str, str]]:
    consensus = run["consensus"]
    if consensus is None:
        yield "Consensus", "elections are disabled; all joints move at once"
        return
    if not consensus["epochs"]:
        yield "Consensus", "no election was completed"
        return
    histogram = consensus["rounds_to_agreement"]
    agreed = Counter({int(rounds): n for rounds, n in histogram.items() if rounds != NEVER})
    elections = _counted(consensus["epochs"], "election")
    yield "Consensus", f"{agreed.total():,} of {elections} reached agreement"
    yield "Winners", _winners(consensus)
    if not agreed:
        return
    median, most, round_ms = median_low(agreed.elements()), max(agreed), _round_ms(run)
    yield "Rounds", f"median {median}, max {most} to reach agreement"
    yield "Latency", f"median {median * round_ms:g} ms, max {most * round_ms:g} ms (simulated time)"


def _winners(consensus: dict[str, Any]) -> str:
    outcomes = {"enabled_1": "exactly one", "enabled_0": "none", "enabled_2_or_more": "several"}
    return ", ".join(
        f"{winners} in {_counted(consensus[key], 'election')}"
        for key, winners in outcomes.items()
        if consensus[key]
    )


def _round_ms(run: Summary) -> float:
    """Return the simulated duration of a round, which is one tick in lockstep."""
    if run["realtime"] is not None:
        return float(run["realtime"]["round_ms"])
    return float(1e3 * run["simulated_s"] / run["ticks"])


def _counted(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"
