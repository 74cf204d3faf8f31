"""The journal of a study: one JSON line per finished case, so that the study can resume."""

import json
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

from deploy.failure import FailedError, writing
from deploy.launch.folders import new_folder
from protocol.process.exit_codes import ExitCode
from protocol.version import RELEASE

JOURNAL = "runs.jsonl"
DIGEST = "digest"
WRITER = "written_by"
FORMAT = 1
Entry = dict[str, Any]


def study_folder(out: Path | None, name: str) -> Path:
    """A folder for a study: a new one, or that of a study, to go on with.

    Raises `FailedError` if there is something else in it.
    """
    if out is not None and (out / JOURNAL).exists():
        return out
    folder = new_folder(out, name)
    with writing(folder):
        (folder / JOURNAL).touch()
    return folder


class Journal:
    """Stored results by key. A context manager; raises `FailedError` if the file is unusable."""

    def __init__(self, folder: Path) -> None:
        """Load the journal, skipping truncated or damaged lines."""
        self.folder = folder
        self._path = folder / JOURNAL
        self._known: dict[str, Entry] = {}
        with writing(self._path):
            lines = self._path.read_bytes().split(b"\n")
            for line in lines:
                with suppress(ValueError, RecursionError):
                    self._load(json.loads(line))
            self._file = self._path.open("a", encoding="utf-8")
        if lines[-1]:
            self._file.write("\n")

    def _load(self, entry: object) -> None:
        if isinstance(entry, dict) and isinstance(writer := entry.pop(WRITER, {}), dict):
            _check_format(self._path, writer)
            if isinstance(key := entry.pop(DIGEST, None), str):
                self._known[key] = entry

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        with suppress(OSError):  # `write` has flushed every entry, or reported why it could not.
            self._file.close()

    def __len__(self) -> int:
        return len(self._known)

    def find(self, key: str) -> Entry | None:
        """Return the latest entry with this key."""
        return self._known.get(key)

    def write(self, key: str, entry: Entry) -> None:
        """Append an entry and flush it."""
        self._known[key] = entry
        writer = {"decmesh": RELEASE, "format": FORMAT}
        with writing(self._path):
            self._file.write(json.dumps({DIGEST: key, **entry, WRITER: writer}) + "\n")
            self._file.flush()


def _check_format(path: Path, writer: dict[str, Any]) -> None:
    """Reject an entry of a newer format. Entries of version 0.1.0 name no writer."""
    found = writer.get("format", FORMAT)
    if found != FORMAT:
        raise FailedError(
            ExitCode.BAD_INPUT,
            f"{path} has journal format {found!r:.20}, but decmesh {RELEASE} reads format {FORMAT};"
            " upgrade decmesh or choose another --out",
        )
