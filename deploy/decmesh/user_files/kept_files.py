"""The protection of files whose names a command chooses, in a folder that the user chooses.

The folder's `MANIFEST` lists the hash and name of each file that decmesh has written there. Any
other file is renamed before it is replaced, as in `events.kept-1.csv`. Losing the manifest costs
one copy of each file that differs. Only listed files are deleted.

A scenario has a checksum in its first comment instead, as it may stand among the user's files.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from hashlib import file_digest, sha256
from itertools import count
from pathlib import Path
from typing import NamedTuple

MANIFEST = ".decmesh-files"
Log = Callable[[str], object]


class _Keeping(NamedTuple):
    folder: Path
    log: Log


_KEEPING: ContextVar[_Keeping | None] = ContextVar("keeping", default=None)


@contextmanager
def keeping_files(folder: Path, log: Log) -> Iterator[None]:
    """Protect the files below a folder that the block writes with `atomic_file`, or discards."""
    with _KEEPING.set(_Keeping(folder.absolute(), log)):
        yield


def keep_files_until_exit(folder: Path, log: Log) -> None:
    """Like `keeping_files`, for the rest of a command."""
    _KEEPING.set(_Keeping(folder.absolute(), log))


def make_room(path: Path, unfinished: Path | None = None) -> None:
    """Prepare the replacement of a file, within `keeping_files`. Raises OSError."""
    if (keeping := _KEEPING.get()) is None or not path.absolute().is_relative_to(keeping.folder):
        return
    name, known = _listed(keeping.folder, path)
    if unfinished is not None and (new := _digest(unfinished)) not in known:
        with (keeping.folder / MANIFEST).open("ab") as file:
            file.write(b"%b  %b\n" % (new, name))
        known.add(new)
    if path.is_file() and known.isdisjoint(_digests(path)):
        keeping.log(set_aside(path))


def delete_if_own(path: Path) -> None:
    """Delete a file only if decmesh wrote it, within `keeping_files`. Raises OSError."""
    if (keeping := _KEEPING.get()) is None or not path.absolute().is_relative_to(keeping.folder):
        return
    _, known = _listed(keeping.folder, path)
    if known and path.is_file() and not path.is_symlink() and known.intersection(_digests(path)):
        path.unlink()


def _listed(folder: Path, path: Path) -> tuple[bytes, set[bytes]]:
    """Return the name of a file in the folder's manifest, and the hashes that it has there."""
    name, manifest = bytes(path.absolute().relative_to(folder)), folder / MANIFEST
    lines = manifest.read_bytes().splitlines() if manifest.exists() else []
    entries = (line.partition(b"  ") for line in lines)
    return name, {digest for digest, _, each in entries if each == name}


def set_aside(path: Path) -> str:
    """Give a file a name that is not taken, and return a note on that. Raises OSError."""
    names = (path.with_name(f"{path.stem}.kept-{number}{path.suffix}") for number in count(1))
    path.rename(kept := next(each for each in names if not os.path.lexists(each)))
    return f"kept the earlier {path} as {kept.name}"


def with_checksum(comment: str, path: Path, text: str) -> str:
    """Start the text of a file with a comment by which `is_unedited` recognises it."""
    return f"{_first_line(comment, path, text.encode())}\n{text}"


def is_unedited(comment: str, path: Path) -> bool:
    """Return whether a file is as `with_checksum` made it, but for line endings. Raises OSError."""
    if path.is_symlink() or not path.is_file():
        return False
    first_line, _, rest = path.read_bytes().replace(b"\r\n", b"\n").partition(b"\n")
    return first_line == _first_line(comment, path, rest).encode()


def _first_line(comment: str, path: Path, rest: bytes) -> str:
    """The name counts too, so that a copied or renamed file is the user's."""
    checksum = sha256(b"%b\n%b" % (path.name.encode(errors="replace"), rest)).hexdigest()[:16]
    return f"{comment} Checksum: {checksum}"


def discard(path: Path) -> None:
    """Delete an outdated result, or rename it if it is the user's. Raises OSError."""
    make_room(path)
    path.unlink(missing_ok=True)


def _digests(path: Path) -> Iterator[bytes]:
    """Yield the hash of a file, and then those with other line endings, as Git converts them."""
    yield _digest(path)
    for ending in (b"\r\n", b"\n"):
        digest = sha256()
        with path.open("rb") as file:
            for line in file:
                has_end = line.endswith(b"\n")
                digest.update(line[:-1].removesuffix(b"\r") + ending if has_end else line)
        yield digest.hexdigest().encode()


def _digest(path: Path) -> bytes:
    with path.open("rb") as file:
        return file_digest(file, "sha256").hexdigest().encode()
