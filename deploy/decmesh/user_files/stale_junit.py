"""Removal of an earlier command's JUnit file, which a CI service would show after an error.

This precedes the parsing of the command line and the import of any library, as both can fail.
"""

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import takewhile
from pathlib import Path

OPTION = "--junit"
HEAD_BYTES = 1024


def remove_stale_junit(arguments: Sequence[str]) -> None:
    """Remove the files of `--junit` that contain test results. Any other file is kept."""
    if {"--help", "-h"} & {*takewhile(lambda argument: argument != "--", arguments)}:
        return
    for name in _values(arguments):
        with suppress(OSError, ValueError):  # The command reports an unusable path.
            path = Path(os.path.realpath(name))
            if has_results(path):
                _remove(path)


def _values(arguments: Sequence[str]) -> Iterator[str]:
    for position, argument in enumerate(arguments):
        if argument == OPTION:
            yield from arguments[position + 1 : position + 2]
        elif argument.startswith(f"{OPTION}="):
            yield argument.partition("=")[2]


def has_results(path: Path) -> bool:
    """Return whether a path is a JUnit file of any tool. Raises OSError."""
    if not path.is_file():
        return False
    with path.open("rb") as file:
        head = file.read(HEAD_BYTES)
    return head.lstrip().startswith(b"<") and b"<testsuite" in head


def _remove(path: Path) -> None:
    try:
        path.unlink()
    except PermissionError:  # The file may be writable although its folder is not.
        os.truncate(path, 0)
