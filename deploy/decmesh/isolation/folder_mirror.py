"""A mirror of working folders, in which relative paths read the same data but change only copies.

1. The folder `/a/b` is mirrored at `ROOT/a/b`. The other entries of its ancestors are symbolic
   links to the originals, so `../` paths can be read.
2. Its files and subfolders are copied, level by level and the newest first, up to a bound. The
   rest are links too. Data below `runs/` comes last, because checkpoints would exhaust the bound.
3. Hidden folders, installed packages and decmesh's output folders below `runs/` are always links.
   They are large, and no place for a log. So are read-only files, sockets and FIFOs.
4. Files and folders keep their times, because code may look for the newest one. Only a file's
   access time is 0, so that a read shows.
"""

import os
import shutil
from collections import deque
from contextlib import suppress
from itertools import islice
from pathlib import Path

from decmesh.user_files.protected_files import own_reads

PREFIX = "decmesh-repeat-"
"""The start of the name of each scratch folder."""
COPIES_MAX, BYTES_MAX = 1000, 64_000_000
"""The files and folders that are copied, and their total size."""
ENTRIES_MAX = 10_000
"""The entries of all folders that are listed, each of which needs at least a link."""
PACKAGE_FOLDERS = "__pycache__", "node_modules", "site-packages"
RECORDINGS_FOLDER = "runs"
OUTPUT_MARKS = "run.mcap", "run.spool", "runs.jsonl"
"""A folder with one of these files is an output folder of decmesh."""


class FolderMirror:
    """The mirror below an empty folder `root`. It opens no original for writing."""

    def __init__(self, root: Path, excluded: Path | None = None) -> None:
        self.root = root.resolve()
        self._excluded = self.root, excluded
        self._listed: dict[Path, list[Path]] = {}
        self._copied: set[Path] = set()
        self._copies_left, self._bytes_left = COPIES_MAX, BYTES_MAX
        self._entries_left = ENTRIES_MAX
        self._marks: dict[Path, tuple[int, ...]] = {}
        self.copies: dict[Path, Path] = {}
        """The copy of each file, by its original."""
        self.unprotected: list[Path] = []
        """The originals that are beyond the bound, or could not be mirrored."""

    def add(self, folder: Path) -> Path:
        """Return the mirror of a folder, or the folder itself if it cannot have a complete one."""
        real = folder.resolve()
        if real.is_relative_to(self.root):
            return real
        if real in self._copied and real in self._listed:
            return self._mirrored(real)
        try:
            for each in (*reversed(real.parents), real):
                self._list(each)
        except OSError:
            if real not in self.unprotected:
                self.unprotected.append(real)
            return real
        self._copy_tree(real)
        for listed in self._listed.keys() - {Path(real.anchor)}:  # The age of `root` is its own.
            with suppress(OSError):
                status = listed.stat()
                os.utime(self._mirrored(listed), ns=(status.st_atime_ns, status.st_mtime_ns))
        return self._mirrored(real)

    def mark(self) -> None:
        """Remember the state to which `reset` returns."""
        paths = *self.copies.values(), *map(self._mirrored, self._listed)
        self._marks = {path: _state(path) for path in paths}

    def reset(self) -> bool:
        """Copy the changed files again. Return False if entries were added, renamed or removed."""
        with suppress(OSError), own_reads():
            changed = {path for path, state in self._marks.items() if _state(path) != state}
            if changed.issubset(self.copies.values()):
                for original, copy in self.copies.items():
                    if copy in changed:
                        _copy_unread(original, copy)
                        self._marks[copy] = _state(copy)
                return True
        return False

    def has_updated_input(self) -> bool:
        """Return whether a copy was both read and changed. A `noatime` mount shows no read."""
        for original, copy in self.copies.items():
            with suppress(OSError):
                status = os.lstat(copy)  # `protected_files` would redirect `Path.lstat`.
                if status.st_atime_ns and status.st_mtime_ns != os.lstat(original).st_mtime_ns:
                    return True
        return False

    def changed_originals(self) -> list[Path]:
        """Return the files whose copies have been changed or removed."""
        return [
            original
            for original, copy in self.copies.items()
            if not 0 < _modified_ns(copy) <= _modified_ns(original)
        ]

    def unprotected_names(self) -> str:
        """Return a short text for the `unprotected` originals, which is empty without any."""
        if not self.unprotected:
            return ""
        first, *others = self.unprotected
        return f"{first.name or first}" + (f" and {len(others)} more" if others else "")

    def _mirrored(self, original: Path) -> Path:
        return self.root / original.relative_to(original.anchor)

    def _list(self, folder: Path) -> list[Path]:
        """Replace the link to a folder by a folder of links. Raises OSError, and keeps the link."""
        if folder in self._listed:
            return self._listed[folder]
        with os.scandir(folder) as scan:
            entries = [Path(entry) for entry in islice(scan, self._entries_left + 1)]
        if len(entries) > self._entries_left:
            raise OSError(f"{folder} has too many entries")
        self._entries_left -= len(entries)
        mirror = self._mirrored(folder)
        if mirror.is_symlink():
            mirror.unlink()
        try:
            mirror.mkdir(exist_ok=True)
            for entry in entries:
                (mirror / entry.name).symlink_to(entry)
        except OSError:
            if mirror != self.root:
                shutil.rmtree(mirror, ignore_errors=True)
                mirror.symlink_to(folder)
            raise
        self._listed[folder] = entries
        return entries

    def _copy_tree(self, top: Path) -> None:
        pending, postponed = deque([top]), deque[Path]()
        while queue := pending or postponed:
            original = queue.popleft()
            if original in self._copied or original in self._excluded:
                continue
            self._copied.add(original)
            try:
                if original.is_symlink():
                    self._copy_link(original, top)
                elif original.is_dir() and (original == top or not _stays_linked(original)):
                    if original != top:
                        self._count_copy(0)
                    entries = sorted(self._list(original), key=_modified_ns, reverse=True)
                    is_data = original.parent.name == RECORDINGS_FOLDER
                    (postponed if is_data else queue).extend(entries)
                elif original.is_file() and os.access(original, os.R_OK | os.W_OK):
                    self._copy_file(original)
            except OSError:
                self.unprotected.append(original)

    def _count_copy(self, size_bytes: int) -> None:
        if not self._copies_left or size_bytes > self._bytes_left:
            raise OSError("beyond the bound")
        self._copies_left -= 1
        self._bytes_left -= size_bytes

    def _copy_link(self, original: Path, top: Path) -> None:
        """Let a link within `top` lead to the copy of its target."""
        if (target := Path(os.path.realpath(original))).is_relative_to(top):
            mirror = self._mirrored(original)
            mirror.unlink()
            mirror.symlink_to(self._mirrored(target))

    def _copy_file(self, original: Path) -> None:
        self._count_copy(original.stat().st_size)
        partial = self.root / ".decmesh-partial-copy"
        with own_reads():
            _copy_unread(original, partial)
            mirror = self._mirrored(original)
            mirror.unlink()  # `protected_files` would take a rename onto the link for a change.
            self.copies[original] = partial.replace(mirror)


def _copy_unread(original: Path, copy: Path) -> None:
    shutil.copy2(original, copy)
    os.utime(copy, ns=(0, _modified_ns(copy)))


def _stays_linked(folder: Path) -> bool:
    return (
        folder.name.startswith(".")
        or folder.name in PACKAGE_FOLDERS
        or _is_output(folder)
        or (folder / "pyvenv.cfg").exists()
    )


def _is_output(folder: Path) -> bool:
    files = (folder / name for name in OUTPUT_MARKS)
    return RECORDINGS_FOLDER in folder.parent.parts and any(map(Path.exists, files))


def _state(path: Path) -> tuple[int, ...]:
    status = path.lstat()
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def _modified_ns(path: Path) -> int:
    with suppress(OSError):
        return os.lstat(path).st_mtime_ns  # `protected_files` would redirect `Path.lstat`.
    return 0


def original_path(path: Path) -> Path:
    """Return the user's file that a resolved path in a scratch folder stands for."""
    root = next((each for each in path.parents if each.name.startswith(PREFIX)), None)
    return path if root is None else Path(path.anchor, path.relative_to(root))
