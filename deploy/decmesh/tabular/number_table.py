"""Read numeric tables as spreadsheets, numpy, pandas and R save them.

The header or the first row of numbers determines the delimiter; lines above it are titles. Only
the requested columns are parsed, and they share one decimal mark. A number such as 1,234 is
rejected unless another one, in any column, shows that the mark is not a thousands separator.
"""

import re
from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass
from itertools import islice, pairwise, zip_longest
from math import isfinite
from pathlib import Path

from decmesh.tabular.table_rows import (
    DELIMITERS,
    SPACES,
    TableError,
    TableRow,
    TextLine,
    cells_of,
    column_key,
    leading,
    lines_of,
    read_table_text,
    rows_of,
)

_NUMBER = re.compile(r"[+-]?(?:\d++(?:[.,]\d++|\.)?|[.,]\d++)(?:[eE][+-]?\d++)?")
_GROUPED = re.compile(r"[+-]?[1-9]\d{0,2}([.,'\u2019\s])\d{3}(?:\1\d{3})*(?:(?!\1)[.,]\d+)?")
_AMBIGUOUS = re.compile(r"[+-]?[1-9]\d{0,2}[.,]\d{3}")
_DATE_OR_TIME = re.compile(r"\d++[-:/.]\d[\d\WTZ]*")
_INDEX_NAME = re.compile(r"|unnamed_\d+|index|idx|id|no|nr|row|sample|frame")
_LOOK_ALIKES = str.maketrans(
    "\u2010\u2011\u2012\u2013\u2212\uff0d\uff0b\uff0e", "------+.", "\u200b\u200e\u200f\u2060\ufeff"
)
_PAIR = 2


@dataclass(frozen=True)
class NumberTable:
    """The cells of a table."""

    names: list[str]
    """Name of each column; empty where the file has none."""
    rows: list[TableRow]
    delimiter: str

    def has_numbers(self, column: int) -> bool:
        """Return whether any cell of a column is a number."""
        return any(is_number(row.cell(column)) for row in self.rows)

    def is_index(self, column: int) -> bool:
        """Return whether a column is named like an index and counts the rows."""
        named = _INDEX_NAME.fullmatch(column_key(self.names[column])) is not None
        return named and _is_counter([row.cell(column) for row in self.rows])

    def place(self, row: int, column: int) -> str:
        """Describe the position of a cell in the file."""
        name = f" ({self.names[column][:40]})" if self.names[column] else ""
        return f"line {self.rows[row].line}, column {column + 1}{name}"

    def numbers(self, columns: Sequence[int]) -> list[list[float]]:
        """Parse columns to finite numbers, one list for each. Raises `TableError`."""
        texts = {column: [_plain(row.cell(column)) for row in self.rows] for column in columns}
        for row in range(len(self.rows)):
            for column in columns:
                text = texts[column][row]
                if not (_NUMBER.fullmatch(text) and isfinite(float(text.replace(",", ".")))):
                    raise self.error(row, column, "is not a finite number; correct the cell")
        self._check_decimal_mark(texts)
        return [[float(text.replace(",", ".")) for text in texts[column]] for column in columns]

    def _check_decimal_mark(self, texts: dict[int, list[str]]) -> None:
        ambiguous = [
            (row, column, text)
            for column, cells in texts.items()
            for row, text in enumerate(cells)
            if _AMBIGUOUS.fullmatch(text)
        ]
        if not ambiguous:
            return
        marks = (
            _decimal_marks(text for cells in texts.values() for text in cells)
            or _decimal_marks(_plain(cell) for row in self.rows for cell in row.cells)
            or (set() if self.delimiter == ";" else {"."})
        )
        for row, column, text in ambiguous:
            if marks != {text[-4]}:
                fix = f"write {text[:-4]}{text[-3:]} or {text}0, and use one decimal mark"
                raise self.error(row, column, f"is ambiguous; {fix} throughout")

    def error(self, row: int, column: int, problem: str) -> TableError:
        """Return an error that names a cell and its content."""
        cell = self.rows[row].cell(column)
        shown = repr(cell[:40]) if cell else "the empty cell"
        return TableError(f"{self.place(row, column)}: {shown} {problem}")


def is_number(cell: str) -> bool:
    """Return whether a cell is a number with either decimal mark."""
    return _NUMBER.fullmatch(_plain(cell)) is not None


def cell_value(cell: str) -> float | None:
    """Return the number in a cell, with any mark read as decimal; None for other text."""
    return float(_plain(cell).replace(",", ".")) if is_number(cell) else None


def _decimal_marks(texts: Iterable[str]) -> set[str]:
    """Return the marks that cannot be thousands separators."""
    certain = (text for text in texts if _NUMBER.fullmatch(text) and not _AMBIGUOUS.fullmatch(text))
    return {mark for text in certain for mark in ".," if mark in text}


def parse_named_table(
    text: str, keys: Container[str], rows_max: int, *, has_gaps: bool = False
) -> NumberTable | None:
    """Parse a table whose header has one of the `column_key`s; None if there is no such header.

    The header may be a comment, as numpy writes it. If the table `has_gaps`, a row may end with
    empty cells. Raises `TableError`.
    """
    lines = lines_of(text, rows_max)
    header = _find_header(lines, keys)
    if header is None:
        return _with_unit_row(lines, keys, rows_max)
    index, delimiter = header
    names, body = _names(lines[index], delimiter), lines[index + 1 :]
    first = next((line for line in body if not line.is_comment), None)
    if first and lines[index].is_comment and len(cells_of(first, delimiter)) == 1:
        fitting = (other for other in DELIMITERS if len(cells_of(first, other)) == len(names))
        delimiter = next(fitting, delimiter)
    return _table(names, _rows(body, delimiter, rows_max), delimiter, has_gaps=has_gaps)


def _names(line: TextLine, delimiter: str) -> list[str]:
    """Split a header. Between spaces, a unit in brackets belongs to the name before it."""
    names: list[str] = []
    for cell in cells_of(line, delimiter):
        if names and delimiter == SPACES and cell.startswith(("(", "[")):
            names[-1] += f" {cell}"
        else:
            names.append(cell)
    return names


def _with_unit_row(
    lines: Sequence[TextLine], keys: Container[str], rows_max: int
) -> NumberTable | None:
    """Read a table whose header is a row of names above a row of units, as loggers write it."""
    for index, (above, below) in enumerate(pairwise(leading(lines))):
        for delimiter in DELIMITERS:
            bare, units = cells_of(above, delimiter), cells_of(below, delimiter)
            if len(units) > len(bare) or (delimiter == SPACES and len(units) < len(bare)):
                continue
            names = [" ".join(pair).strip() for pair in zip_longest(bare, units, fillvalue="")]
            if len(names) >= _PAIR and any(column_key(name) in keys for name in names):
                return _table(names, _rows(lines[index + 2 :], delimiter, rows_max), delimiter)
    return None


def read_matrix(path: Path, width: int, rows_max: int) -> NumberTable | None:
    """Read a table with about `width` numbers per row and an optional header; None if no numbers.

    Raises OSError and `TableError`.
    """
    lines = lines_of(read_table_text(path), rows_max)
    for index, line in enumerate(leading(lines)):
        for delimiter in () if line.is_comment else DELIMITERS:
            cells = cells_of(line, delimiter)
            count = sum(map(is_number, cells))
            if delimiter == SPACES and 2 * count <= len(cells):
                continue  # Names such as "Re 1" contain numbers.
            if count >= width // 2 or count == len(cells) >= _PAIR:
                rows = _rows(lines[index:], delimiter, rows_max)
                if len(cells) >= width and _is_counter(cells[-width:]):  # As pandas names columns.
                    return _table(cells, rows[1:], delimiter)
                # numpy writes a header as given, so its delimiter may be another one.
                marks = (delimiter, *DELIMITERS[:-1]) if index else ()
                headers = (cells_of(lines[index - 1], mark) for mark in marks)
                names = next((names for names in headers if len(names) >= width), [""] * len(cells))
                return _table(names, rows, delimiter)
    return None


def _find_header(lines: Sequence[TextLine], keys: Container[str]) -> tuple[int, str] | None:
    """Find the last header above the data; a comment counts only if there is no other.

    Below a header, a line with a number or a time is a row, even if another cell is a key.
    """
    header = None
    for index, line in enumerate(leading(lines)):
        if line.is_comment and header and not lines[header[0]].is_comment:
            continue
        splits = {mark: cells for mark in DELIMITERS if len(cells := _names(line, mark)) >= _PAIR}
        named = [mark for mark in splits if any(column_key(cell) in keys for cell in splits[mark])]
        if named == [SPACES] and len(splits) > 1:  # These spaces are within a name.
            named = []
        cells = next(iter(splits.values()), [])
        is_row = header and any(is_number(cell) or _DATE_OR_TIME.fullmatch(cell) for cell in cells)
        if named and not is_row:
            header = index, named[0]
            continue
        numeric = any(sum(map(is_number, cells)) >= _PAIR for cells in splits.values())
        if header and numeric and not line.is_comment:
            break
    return header


def _rows(lines: Sequence[TextLine], delimiter: str, rows_max: int) -> list[TableRow]:
    all_rows = rows_of(lines, delimiter)
    rows = list(islice(all_rows, 1))
    unit_rows = sum(not any(map(is_number, row.cells)) for row in rows)
    rows += islice(all_rows, rows_max + unit_rows)
    if len(rows) > rows_max + unit_rows:
        raise TableError(f"line {rows[-1].line}: more than {rows_max:,} rows; shorten the file")
    return rows


def _table(
    names: list[str], rows: list[TableRow], delimiter: str, *, has_gaps: bool = False
) -> NumberTable:
    """Reject rows whose cells may have shifted into other columns."""
    longer = delimiter != "," and all(len(row.cells) == len(names) + 1 for row in rows)
    if longer and _is_counter([row.cells[0] for row in rows]) and rows[0].cells[0] == "1":
        names = ["", *names]  # R writes no header cell for its row names.
    table = NumberTable(names, rows, delimiter)
    width = len(names)
    shortest = min((len(row.cells) for row in rows), default=width)
    optional = range(shortest, width) if delimiter != SPACES and not has_gaps else range(0)
    needed = next((c + 1 for c in reversed(optional) if table.has_numbers(c)), optional.start)
    for line, cells in rows:
        if len(cells) > width:
            fix = "quote a decimal comma" if delimiter == "," else "check the delimiters"
            raise TableError(
                f"line {line}, column {width + 1}: {len(cells)} cells, expected {width}; name"
                f" every column, and {fix}"
            )
        if len(cells) < (width if delimiter == SPACES else needed):
            name = f" ({names[len(cells)][:40]})" if names[len(cells)] else ""
            raise TableError(
                f"line {line}, column {len(cells) + 1}{name}: the value is missing; fill it in"
            )
    return table


def _is_counter(cells: Sequence[str]) -> bool:
    """Return whether cells are consecutive integers."""
    if len(cells) < _PAIR or not re.fullmatch(r"[0-9]{1,18}", cells[0]):
        return False
    return all(cell == str(number) for number, cell in enumerate(cells, int(cells[0])))


def _plain(cell: str) -> str:
    """Remove a trailing comment, look-alike characters and unambiguous thousands separators."""
    text = cell.partition(" #")[0].rstrip()
    if not text.isascii():
        text = text.translate(_LOOK_ALIKES).strip()
    if (grouped := _GROUPED.fullmatch(text)) and not _AMBIGUOUS.fullmatch(text):
        return text.replace(grouped[1], "")
    return text
