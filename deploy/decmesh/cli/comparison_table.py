"""The comparison of `decmesh report A B` as one table on standard error."""

import textwrap
from collections.abc import Sequence
from typing import TYPE_CHECKING

from rich import box
from rich.table import Table

from decmesh.cli.terminal import log, print_table
from decmesh.progress import err
from protocol.process.streams import one_line

if TYPE_CHECKING:
    from decmesh.report.page import Comparison

ASSIGNMENT = "\0=\0"
"""Keeps a key on one line with its value. The cells contain no control characters."""
COLUMN_GAP = 2
CELL_WIDTH_MIN = 20
"""Runs that would get narrower columns continue in another block."""


def print_comparison(comparison: "Comparison") -> None:
    """Print the settings that differ, and below them the measures."""
    measures = comparison.measures
    settings = comparison.settings.rows if comparison.settings else []
    folders = list(map(one_line, measures.header[1:]))
    width = _cell_width([["", *folders], *settings, *measures.rows])

    def wrapped(text: str) -> str:
        words = text.replace(" = ", ASSIGNMENT)
        lines = textwrap.wrap(words, width, break_long_words=False, break_on_hyphens=False)
        return "\n".join(lines).replace(ASSIGNMENT, " = ") if err.file.isatty() else text

    table = Table(box=box.SIMPLE_HEAD, show_edge=False, pad_edge=False, padding=(0, 0, 0, 1))
    for heading in ("", *folders):
        table.add_column(heading, no_wrap=True)
    for name, *values in settings:
        table.add_row(name, *map(wrapped, values))
    if settings:
        table.add_row()
    for name, *values in measures.rows:
        table.add_row(name, *map(wrapped, values))
    print_table(table, err)
    for mark, note in measures.notes:
        log(f"{mark}: {note}")
    if comparison.further is not None:
        log(f"{comparison.further.title}; the report lists them.")
    if comparison.remark:
        log(comparison.remark)


def _cell_width(rows: Sequence[Sequence[str]]) -> int:
    """Return the width at which the values must wrap for the table to fit the terminal."""
    names, *values = (max(map(len, column)) for column in zip(*rows, strict=True))
    fitting = (
        width
        for width in range(err.width, CELL_WIDTH_MIN, -1)
        if names + sum(min(own, width) + COLUMN_GAP for own in values) <= err.width
    )
    return next(fitting, CELL_WIDTH_MIN)
