"""Fit a table to a narrow terminal without cutting any value.

A column of long text wraps between words. If that is not enough, the table is split into blocks of
columns, and each block repeats the leading columns that identify a row.
"""

from collections.abc import Sequence
from copy import copy
from dataclasses import replace

from rich.table import Column, Table

from decmesh.progress import PlainConsole

WIDTH_MAX = 100_000
"""Wide enough that measuring never wraps a cell."""
WRAPPED_WIDTH_MIN = 30
"""Shorter cells, such as a mean with its range, stay on one line."""


def natural_width(table: Table) -> int:
    """Return the width of a table in which no cell wraps."""
    return PlainConsole(width=WIDTH_MAX).measure(table).maximum


def fitted(table: Table, width: int) -> list[Table]:
    """Return the table as one or more blocks, each within `width` if its words allow."""
    if natural_width(table) <= width:
        return [table]
    keys = _key_columns(table, width)
    groups: list[list[Column]] = [[]]
    for column in table.columns[len(keys) :]:
        if groups[-1] and natural_width(_block(table, [*keys, *groups[-1], column], width)) > width:
            groups.append([])
        groups[-1].append(column)
    blocks = [_block(table, [*keys, *group], width) for group in groups]
    for block in blocks[1:]:
        block.title = None
    for block in blocks[:-1]:
        block.caption = None
    return blocks


def _key_columns(table: Table, width: int) -> list[Column]:
    """Return the fewest leading columns that distinguish the rows.

    If they leave no room for another column, return those that fit into half of the width.
    """
    columns = table.columns
    cells = list(map(_filled_cells, columns))
    count = 1
    while count < len(columns) and len(set(zip(*cells[:count], strict=True))) < table.row_count:
        count += 1
    keys, others = columns[:count], columns[count:]
    widths = (natural_width(_block(table, [*keys, other], width)) for other in others)
    if others and all(needed <= width for needed in widths):
        return keys
    while len(keys) > 1 and natural_width(_block(table, keys, WIDTH_MAX)) > width // 2:
        keys.pop()
    return keys


def _filled_cells(column: Column) -> list[str]:
    """Return the texts of a column, in which a blank cell repeats the one above it."""
    texts = [""]
    for cell in column.cells:
        texts.append(str(cell) or texts[-1])
    return texts[1:]


def _block(table: Table, columns: Sequence[Column], width: int) -> Table:
    """Copy some columns of a table, and wrap the widest ones as far as `width` requires."""
    block = copy(table)
    block.columns = [replace(column, _index=index) for index, column in enumerate(columns)]
    measured = [(_text_widths(column), column) for column in block.columns]
    for (longest_line, longest_word), column in sorted(measured, key=lambda entry: -entry[0][0]):
        excess = natural_width(block) - width
        wrapped = max(longest_line - excess, longest_word, WRAPPED_WIDTH_MIN)
        if wrapped < longest_line:
            column.width, column.no_wrap = wrapped, False
    return block


def _text_widths(column: Column) -> tuple[int, int]:
    """Return the widths of a column's longest line and longest word."""
    console = PlainConsole(width=WIDTH_MAX)
    cells = [console.measure(cell) for cell in (column.header, *column.cells)]
    return max(cell.maximum for cell in cells), max(cell.minimum for cell in cells)
