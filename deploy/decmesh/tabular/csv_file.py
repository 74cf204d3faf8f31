"""Write CSV in which text stays text when a spreadsheet opens it."""

import csv
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from io import StringIO
from pathlib import Path
from typing import Any

from decmesh.user_files.atomic_file import atomic_text

FORMULA_STARTS = ("=", "+", "-", "@")


def csv_text(rows: Iterable[Iterable[Any]], *, newline: str = "\n") -> str:
    """Format rows as CSV. Text that would be read as a formula gets a leading apostrophe."""
    text = StringIO()
    # With CR LF as its terminator, the writer quotes cells that contain either character.
    writer = csv.writer(text, lineterminator="\r\n")
    for row in rows:
        writer.writerow(
            [
                cell if isinstance(cell, (float, int)) or cell is None else _escaped(str(cell))
                for cell in row
            ]
        )
        if newline != "\r\n":
            text.seek(text.tell() - len("\r\n"))
            text.truncate()
            text.write(newline)
    return text.getvalue()


def write_csv_rows(rows: Iterable[Iterable[Any]], path: Path) -> None:
    """Write rows to a file, atomically. Raises OSError."""
    with atomic_text(path) as file:
        file.write(csv_text(rows))


def write_csv_records(records: Sequence[Mapping[str, Any]], path: Path) -> None:
    """Write a header with all keys, then one row per record. Raises OSError."""
    names = list(dict.fromkeys(name for record in records for name in record))
    rows = ([record.get(name) for name in names] for record in records)
    write_csv_rows([names, *rows] if records else [], path)


@lru_cache(maxsize=256)
def _escaped(text: str) -> str:
    if not text.lstrip().startswith(FORMULA_STARTS):
        return text
    try:
        float(text)
    except ValueError:
        return f"'{text}"
    return text
