"""Arrays of any length in bounded memory.

A `ColumnBuffer` collects rows. A short column becomes an ordinary array. A long one moves to an
unnamed temporary file and becomes a memory-mapped array: it behaves the same, but occupies memory
only where it has been read. Code that must stay small therefore iterates with `blocks`, which
returns those pages to the kernel after each block.
"""

import mmap
import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from io import BufferedRandom
from math import prod
from tempfile import TemporaryFile, gettempdir
from typing import Any
from weakref import WeakSet, finalize

import numpy as np
from numpy.typing import ArrayLike, DTypeLike, NDArray

Floats = NDArray[np.float64]
Integers = NDArray[np.int64]
Flags = NDArray[np.bool_]

BLOCK_ROWS = 32_768
RESIDENT_BYTES_MAX = 1 << 20
"""A column larger than this moves to disk."""
DISK_FOLDER = "/var/tmp"  # noqa: S108 - the files have no name; /tmp is often held in memory
_mappings: WeakSet[mmap.mmap] = WeakSet()


class ColumnBuffer:
    """A growing array. Rows that are never written hold `fill`. Methods raise OSError."""

    def __init__(
        self, dtype: DTypeLike, *row_shape: int, fill: float = 0, expected_rows: int = 0
    ) -> None:
        """`expected_rows` only saves the copies of a column that grows in memory."""
        self.rows = 0
        self._dtype, self._row_shape, self._fill = np.dtype(dtype), row_shape, fill
        self._row_bytes = self._dtype.itemsize * prod(row_shape)
        self._expected_rows = expected_rows
        self._memory = np.empty((0, *row_shape), dtype)
        """The rows and spare capacity, until there is a file."""
        self._is_shared = False
        """Whether a snapshot refers to that memory, so that the next write must copy it."""
        self._file: BufferedRandom | None = None

    def __deepcopy__(self, _memo: object) -> ColumnBuffer:
        copy = ColumnBuffer(self._dtype, *self._row_shape, fill=self._fill)
        for block in blocks(self.rows):
            copy.append(self._read(block.start, block.stop))
        return copy

    def append(self, values: ArrayLike) -> None:
        """Add rows at the end."""
        self._write(self.rows, np.asarray(values, self._dtype))

    def put(self, rows: Integers, column: Any, values: ArrayLike) -> None:
        """Assign `array[rows, column] = values`, for rows that lie close together."""
        if not len(rows):
            return
        first, end = int(rows.min()), int(rows.max()) + 1
        self._extend(end)
        block = self._read(first, end)
        block[rows - first, column] = values
        self._write(first, block)

    def finish(self, rows: int | None = None) -> NDArray[Any]:
        """Return the array, cut or padded to `rows`. The buffer cannot be used afterwards."""
        try:
            return self._array(self.rows if rows is None else rows)
        finally:
            if self._file is not None:
                _discard(self._file)

    def snapshot(self, extra_rows: ArrayLike = ()) -> NDArray[Any]:
        """Return the rows so far and some extra ones, which later rows will overwrite."""
        rows = self.rows
        self.append(extra_rows)
        array, self.rows = self._array(self.rows), rows
        return array

    def _array(self, rows: int) -> NDArray[Any]:
        shape, size = (rows, *self._row_shape), rows * self._row_bytes
        if not size or not (self.rows or self._fill):
            return np.zeros(shape, self._dtype)  # Untouched zeros occupy no memory.
        self._extend(rows)
        if self._file is None:
            self._is_shared = True
            return self._memory[:rows]
        if size <= RESIDENT_BYTES_MAX:
            return self._read(0, rows)
        mapping = mmap.mmap(self._file.fileno(), size)
        _mappings.add(mapping)
        return np.frombuffer(mapping, self._dtype).reshape(shape)

    def _extend(self, rows: int) -> None:
        while self.rows < rows:
            self.append(np.full((min(rows - self.rows, BLOCK_ROWS), *self._row_shape), self._fill))

    def _read(self, first: int, end: int) -> NDArray[Any]:
        if self._file is None:
            return self._memory[first:end].copy()
        self._file.seek(first * self._row_bytes)
        block = np.empty((end - first, *self._row_shape), self._dtype)
        size = self._file.readinto(block.data)
        assert size == block.nbytes, "the rows have been written"
        return block

    def _write(self, first: int, block: NDArray[Any]) -> None:
        assert block.nbytes == len(block) * self._row_bytes, "rows have the column's shape"
        end = first + len(block)
        if self._file is None and end * self._row_bytes <= RESIDENT_BYTES_MAX:
            self._reserve(end)
            self._memory[first:end] = block.reshape(len(block), *self._row_shape)
        else:
            self._write_file(first, block)
        self.rows = max(self.rows, end)

    def _reserve(self, rows: int) -> None:
        if rows > len(self._memory) or self._is_shared:
            wanted = max(rows, 2 * self.rows, self._expected_rows)
            capacity = (
                min(wanted, RESIDENT_BYTES_MAX // self._row_bytes) if self._row_bytes else wanted
            )
            memory = np.empty((capacity, *self._row_shape), self._dtype)
            memory[: self.rows] = self._memory[: self.rows]
            self._memory, self._is_shared = memory, False

    def _write_file(self, first: int, block: NDArray[Any]) -> None:
        try:
            if self._file is None:
                self._file = TemporaryFile(dir=scratch_folder())  # noqa: SIM115 - it outlives the call
                finalize(self, _discard, self._file)
                self._file.write(self._memory[: self.rows].data)
                self._memory = np.empty(0)
            self._file.seek(first * self._row_bytes)
            self._file.write(np.ascontiguousarray(block).data)
            self._file.flush()
        except OSError as error:
            place = f"for temporary files in {scratch_folder() or gettempdir()} (set TMPDIR)"
            raise OSError(error.errno, f"{error.strerror} {place}") from error


def _discard(file: BufferedRandom) -> None:
    with suppress(OSError):  # Closing flushes, which fails again on a full disk.
        file.close()


def scratch_folder() -> str | None:
    """Return the folder for large temporary files; None selects the default, such as `TMPDIR`."""
    on_disk = "TMPDIR" not in os.environ and _is_writable(DISK_FOLDER)
    return DISK_FOLDER if on_disk else None


@cache
def _is_writable(folder: str) -> bool:
    return os.access(folder, os.W_OK)


def release_pages() -> None:
    """Free the memory of all mapped columns. Their values stay available."""
    for mapping in list(_mappings) if _mappings else ():
        mapping.madvise(mmap.MADV_DONTNEED)


def blocks(rows: int, size: int | None = None) -> Iterator[slice]:
    """Divide rows into consecutive slices, at least one, and free mapped pages after each."""
    size = size or BLOCK_ROWS
    for first in range(0, max(rows, 1), size):
        yield slice(first, min(first + size, rows))
        release_pages()


def blockwise(rows: int, compute: Callable[[slice], NDArray[Any]]) -> NDArray[Any]:
    """Concatenate the results of `compute` for all blocks into a new column."""
    parts = map(compute, blocks(rows))
    first = next(parts)
    if rows <= BLOCK_ROWS:
        return first
    column = ColumnBuffer(first.dtype, *first.shape[1:])
    column.append(first)
    for part in parts:
        column.append(part)
    return column.finish()


def take(column: NDArray[Any], rows: Integers) -> NDArray[Any]:
    """Return `column[rows]` for ascending rows, without keeping the whole column resident."""
    parts = []
    for block in blocks(len(column)):
        first, end = np.searchsorted(rows, (block.start, block.stop))
        parts.append(column[rows[first:end]])
    return np.concatenate(parts)
