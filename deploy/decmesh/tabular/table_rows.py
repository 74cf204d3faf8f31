"""Split delimited text into rows of cells that keep their line numbers."""

import csv
import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from decmesh.user_text import read_user_text
from protocol.process.text_file import TextFileError

FILE_BYTES_MAX = 16 << 20
TITLE_LINES_MAX, TITLE_CHARACTERS_MAX = 1000, 200_000
COLUMNS_MAX = 4096
SPACES = " "
DELIMITERS = ("\t", ";", "|", ",", SPACES)
"""Tried in this order, because the later ones also occur within cells of the earlier ones."""
_COMMENT = re.compile(r'\s*(?:%\s|"?#(?!N/A|NV\b|NAME\?|[A-Z/0]+!))')
"""Start of a comment. Spreadsheet errors such as #DIV/0! are cells, not comments."""
_FENCE = "```"
"""The delimiter around a table that was copied from Markdown."""
_AFTER_QUOTE = re.compile(r'" ++(?=[,;|\t])')


class TableError(ValueError):
    """An invalid table. The message does not name the file."""


class TextLine(NamedTuple):
    """A line that is not blank."""

    number: int
    text: str

    @property
    def is_comment(self) -> bool:
        """Whether it begins with #, or with MATLAB's % and a space."""
        return _COMMENT.match(self.text) is not None


class TableRow(NamedTuple):
    """The stripped cells of a row, without trailing empty ones."""

    line: int
    cells: list[str]

    def cell(self, column: int) -> str:
        """Return a cell; a missing one is empty."""
        return self.cells[column] if column < len(self.cells) else ""


def read_table_text(path: Path) -> str:
    """Read the text of a table. Raises OSError and `TableError`."""
    try:
        return read_user_text(path, FILE_BYTES_MAX)
    except TextFileError as error:
        raise TableError(str(error)) from error


def lines_of(text: str, rows_max: int) -> list[TextLine]:
    """Number the lines, unless there are far more than `rows_max`. Raises `TableError`."""
    count = text.count("\n")
    if count > 2 * rows_max + TITLE_LINES_MAX:
        raise TableError(f"{count:,} lines exceed the limit of {rows_max:,} rows")
    lines = [TextLine(*pair) for pair in enumerate(text.split("\n"), 1) if pair[1].strip()]
    fenced = lines[1:] and lines[0].text.startswith(_FENCE) and lines[-1].text.strip() == _FENCE
    return lines[1:-1] if fenced else lines


def leading(lines: Sequence[TextLine]) -> Iterator[TextLine]:
    """Yield the first lines, among which a header or the first row is sought."""
    characters = 0
    for line in lines[:TITLE_LINES_MAX]:
        yield line
        characters += len(line.text)
        if characters > TITLE_CHARACTERS_MAX:
            return


def cells_of(line: TextLine, delimiter: str) -> list[str]:
    """Split one line with a candidate delimiter, ignoring a comment sign; empty if invalid."""
    text = line.text.lstrip("#% ") if line.is_comment else line.text
    try:
        rows = list(rows_of([TextLine(line.number, text)], delimiter))
    except TableError:
        return []
    return rows[0].cells if rows else []


def rows_of(lines: Iterable[TextLine], delimiter: str) -> Iterator[TableRow]:
    """Yield all rows but comments and empty ones. Raises `TableError`."""
    numbers: list[int] = []  # Lines of the current row; a quoted cell can span several.

    def texts() -> Iterator[str]:
        for line in lines:
            if numbers or not line.is_comment:
                numbers.append(line.number)
                text = line.text.replace("\t", " ") if delimiter == SPACES else line.text
                if text.count(delimiter) > COLUMNS_MAX:
                    raise csv.Error(f"more than {COLUMNS_MAX:,} columns")
                yield _AFTER_QUOTE.sub('"', text).strip(" ") if '"' in text else text.strip(" ")

    try:
        for row in csv.reader(texts(), delimiter=delimiter, skipinitialspace=True, strict=True):
            cells = [cell.strip() for cell in row]
            while cells and not cells[-1]:
                cells.pop()
            if cells:
                yield TableRow(numbers[0], cells)
            numbers.clear()
    except csv.Error as error:
        raise TableError(f"line {numbers[0]}: {error}; check quotes and delimiters") from error


def column_key(name: str) -> str:
    """Normalise a column name: `Tilt (°)`, `tilt [deg]` and `tilt_deg` are the same."""
    return re.sub(r"[\W_]+", "_", name.lower().replace("°", " deg")).strip("_")
