"""Edits of Python code that has a copy in C.

1. An edit takes effect: the Python code runs instead of the copy.
2. `DECMESH_BOARDS=c` and `DECMESH_LOOP=c` run the copies all the same, to compare them with Python.
3. A process looks for edits once, as it imports the simulation, so they describe the code it runs.
   The Python API reports later ones, since a notebook keeps running.
4. The first process of a command prints a note. Its children inherit `NOTED_VARIABLE`.
"""

import os
import sys
import zlib
from collections.abc import Iterable, Mapping
from functools import cache

from protocol.checked_sources import BOARD, ELECTORS, PLANT, changed_sources

BACKEND_VARIABLE = "DECMESH_BOARDS"
"""Environment variable: "python" disables the C boards, and "c" keeps them despite an edit."""
LOOP_VARIABLE = "DECMESH_LOOP"
"""The same for the native tick loop. "c" also keeps body, arithmetic and `ELECTORS` in C."""
NOTED_VARIABLE = "DECMESH_NOTED_EDITS"
NAMES_MAX = 3

Edits = Mapping[str, str]
"""The checksums of edited files, by name."""

all_edits = cache(changed_sources)


def board_edits(edits: Edits | None = None) -> Edits:
    """Return the edits that put the boards in Python."""
    return _unless_forced(BACKEND_VARIABLE, BOARD, edits)


def plant_edits(edits: Edits | None = None) -> Edits:
    """Return the edits that put the plant in Python."""
    return _unless_forced(LOOP_VARIABLE, PLANT, edits)


def robot_edits(edits: Edits | None = None) -> Edits:
    """Return the edits that put any part of a robot in Python."""
    return {**board_edits(edits), **plant_edits(edits)}


def active_edits(edits: Edits | None = None) -> Edits:
    """Return the edits that take effect, among `edits` or else among those of this process."""
    return {**robot_edits(edits), **_unless_forced(LOOP_VARIABLE, ELECTORS, edits)}


def is_edited(*sources: str) -> bool:
    """Return whether an edit takes effect in any of these files or folders."""
    return any(name.startswith(sources) for name in active_edits())


def edits_id(edits: Edits) -> str:
    """Return a short text that tells sets of edits apart; "" for none."""
    return f"{zlib.crc32(ascii(sorted(edits.items())).encode()):08x}" if edits else ""


def edits_text(names: Iterable[str]) -> str:
    """Return a phrase such as "the edit of a.py and 2 more files"."""
    listed = sorted(names)
    more = len(listed) - NAMES_MAX
    rest = f" and {more} more file{'s' * (more > 1)}" if more > 0 else ""
    return f"the edit of {', '.join(listed[:NAMES_MAX])}{rest}"


def edit_note(*, board_only: bool = False) -> str | None:
    """Describe the effect of this process's edits; None if there are none."""
    edits = {
        name: checksum
        for name, checksum in all_edits().items()
        if name.startswith(BOARD) or not board_only
    }
    active = board_edits() if board_only else active_edits(edits)
    clauses = [_effect(active, board_only=board_only)] if active else []
    if ignored := edits.keys() - active.keys():
        forced = " and ".join(
            f"{variable}=c" for variable in (BACKEND_VARIABLE, LOOP_VARIABLE) if _forces_c(variable)
        )
        clauses.append(f"with {forced}, the C code runs without {edits_text(ignored)}")
    return f"note: {'; '.join(clauses)}" if clauses else None


def print_edit_note(*, board_only: bool = False) -> None:
    """Print the note to standard error, unless this process or a parent has done so."""
    note = edit_note(board_only=board_only)
    if note is not None and os.environ.get(NOTED_VARIABLE) != edits_id(all_edits()):
        os.environ[NOTED_VARIABLE] = edits_id(all_edits())
        print(note, file=sys.stderr, flush=True)


def print_session_notes() -> None:
    """Print the note, and another if sources have changed during this long-lived process."""
    print_edit_note()
    current, loaded = changed_sources(), all_edits()
    if names := {name for name in {*current, *loaded} if current.get(name) != loaded.get(name)}:
        _print_once(
            f"note: {edits_text(names)} came after this Python session loaded decmesh, so runs in"
            " this process ignore it, unlike those in workers or processes; restart Python",
            edits_id(current),
        )


@cache
def _print_once(note: str, _revision: str) -> None:
    print(note, file=sys.stderr, flush=True)


def _effect(edits: Edits, *, board_only: bool) -> str:
    change = f"in Python instead of C to apply {edits_text(edits)}"
    if not robot_edits():
        return f"measure consensus runs {change}; its elections take about 10 times as long"
    if not board_edits():
        return f"the plant runs {change}; in-process runs take about 20 times as long"
    chips = "an emulated chip with mailbox firmware runs without the edit"
    if board_only:
        return f"this board runs {change}; its ticks take longer, and {chips}"
    return f"the boards run {change}; in-process runs take about 100 times as long, and {chips}"


def _unless_forced(variable: str, sources: tuple[str, ...], edits: Edits | None) -> Edits:
    edits = all_edits() if edits is None else edits
    if not edits or _forces_c(variable):
        return {}
    return {name: checksum for name, checksum in edits.items() if name.startswith(sources)}


def _forces_c(variable: str) -> bool:
    return os.environ.get(variable, "").lower() == "c"
