"""Block-wise, lossless writing of tables as CSV, NumPy npz or Parquet."""

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain
from pathlib import Path
from tempfile import TemporaryFile
from typing import IO, Any
from zipfile import ZIP_DEFLATED, ZipFile

import numpy as np
from numpy.typing import NDArray

from decmesh.extras import missing_extra
from decmesh.tabular.columns import scratch_folder
from decmesh.tabular.csv_columns import csv_rows
from decmesh.tabular.csv_file import csv_text
from decmesh.user_files.atomic_file import atomic_file

Column = NDArray[Any]
Table = dict[str, Column]


def sparse(values: list[Any], fill: Any) -> Column:
    """Make a column in which None is empty in CSV, null in Parquet and `fill` in npz."""
    missing = [value is None for value in values]
    filled = [fill if value is None else value for value in values]
    kind = np.str_ if isinstance(fill, str) else type(fill)
    return np.ma.masked_array(np.array(filled, kind), missing)


def write_tables(
    tables: Mapping[str, Table | Iterator[Table]], folder: Path, ending: str
) -> list[Path]:
    """Write each table, given whole or as blocks of rows, to its own file. Returns the files.

    A table without columns is skipped. Raises OSError, or `FailedError` if pyarrow is missing.
    """
    write = {"csv": _write_csv, "npz": _write_npz, "parquet": _write_parquet}[ending]
    if ending == "parquet":
        _pyarrow()
    folder.mkdir(parents=True, exist_ok=True)
    files = []
    for name, table in tables.items():
        parts = iter([table]) if isinstance(table, dict) else table
        if first := next(parts, None):
            files.append(folder / f"{name}.{ending}")
            with atomic_file(files[-1]) as file:
                write(first, chain([first], parts), file)
    return files


def _write_csv(first: Table, parts: Iterable[Table], file: IO[bytes]) -> None:
    file.write(csv_text([first], newline="\r\n").encode())
    for part in parts:
        file.write(csv_rows(part.values()))


def _write_npz(first: Table, parts: Iterable[Table], file: IO[bytes]) -> None:
    """Transpose through a temporary file, because npz stores one whole column after another."""
    with TemporaryFile(dir=scratch_folder()) as scratch, ZipFile(file, "w", ZIP_DEFLATED) as npz:
        extents: dict[str, list[tuple[int, int]]] = {name: [] for name in first}
        for part in parts:
            for name, column in part.items():
                assert column.dtype == first[name].dtype, "all blocks have the same types"
                extents[name].append((scratch.tell(), column.nbytes))
                scratch.write(np.asarray(column).tobytes())
        for name, column in first.items():
            rows = sum(size for _, size in extents[name]) // column.itemsize
            header = {"descr": column.dtype.str, "fortran_order": False, "shape": (rows,)}
            with npz.open(f"{name}.npy", "w", force_zip64=True) as member:
                np.lib.format.write_array_header_1_0(member, header)
                for offset, size in extents[name]:
                    scratch.seek(offset)
                    member.write(scratch.read(size))


def _write_parquet(first: Table, parts: Iterable[Table], file: IO[bytes]) -> None:
    arrow, parquet = _pyarrow()
    with parquet.ParquetWriter(file, arrow.table(first).schema) as writer:
        for part in parts:
            writer.write_table(arrow.table(part))


def _pyarrow() -> tuple[Any, Any]:
    try:
        import pyarrow as pa  # noqa: PLC0415 - an optional extra
        from pyarrow import parquet  # noqa: PLC0415 - as above
    except ImportError as error:
        raise missing_extra("parquet", "Parquet export") from error
    return pa, parquet
