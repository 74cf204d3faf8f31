"""A study as a table for a terminal."""

from collections.abc import Sequence

from rich.table import Table

from deploy.experiments.study.groups import MeasureSpread, StudyGroup
from deploy.experiments.tables import titled_table

LINES_MAX = 50
"""More of them are for a file."""


def study_table(
    title: str, keys: Sequence[str], measured: Sequence[str], groups: Sequence[StudyGroup]
) -> Table:
    """Give a line for the runs with the same values: means, and from the least to the most."""
    table = titled_table(title)
    headings = [key.replace(".", ".\n") for key in keys]
    headings += [name.replace("_", "_\n", 1) for name in measured]
    for heading in (*headings, "complete"):
        table.add_column(heading, justify="right", overflow="fold")
    shown = groups[:LINES_MAX]
    warned = any(group.failed or group.verdicts for group in shown)
    if warned:
        table.add_column("warnings")
    for group in shown:
        table.add_row(
            *map(str, group.values.values()),
            *(_shown(group.spreads[name]) for name in measured),
            f"{group.complete}/{group.runs}",
            *([_warnings(group)] if warned else []),
        )
    return table


def _warnings(group: StudyGroup) -> str:
    counts = {"failed": group.failed} | group.verdicts
    return ", ".join(
        kind if count == group.runs else f"{kind} ({count})"
        for kind, count in counts.items()
        if count
    )


def _shown(spread: MeasureSpread | None) -> str:
    if spread is None:
        return "-"
    shown = f"{spread.mean:.3g}"
    if f"{spread.least:.3g}" != f"{spread.most:.3g}":
        shown += f" ({spread.least:.3g} to {spread.most:.3g})"
    return shown + (f", {spread.never} undefined" if spread.never else "")
