"""What a study has done, line by line: whoever is killed goes on from there."""

import json
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

from deploy.failure import FailedError
from deploy.launch.folders import new_folder
from protocol.process.exit_codes import ExitCode
from protocol.version import RELEASE

JOURNAL = "runs.jsonl"
DIGEST = "digest"
WRITER = "written_by"
FORMAT = 1


def study_folder(out: Path | None, name: str) -> Path:
    """A folder for a study: a new one, or that of a study, to go on with.

    Raises `FailedError` if there is something else in it.
    """
    if out is not None and (out / JOURNAL).exists():
        return out
    folder = new_folder(out, name)
    (folder / JOURNAL).touch()
    return folder


class Journal:
    """Results of runs, by the digest of their scenario. A context: on leaving it, it is closed."""

    def __init__(self, folder: Path) -> None:
        """Read what is there. A line that was not finished when its writer was killed is none."""
        self.folder = folder
        path = folder / JOURNAL
        lines = path.read_text(encoding="utf-8").split("\n")
        self._known: dict[str, dict[str, Any]] = {}
        for line in lines:
            with suppress(ValueError):
                result = json.loads(line)
                _check_format(path, result.pop(WRITER, {}))
                self._known[result.pop(DIGEST)] = result
        self._file = path.open("a", encoding="utf-8")
        if lines[-1]:
            self._file.write("\n")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self._file.close()

    def __len__(self) -> int:
        return len(self._known)

    def find(self, digest: str, measured: Iterable[str]) -> dict[str, Any] | None:
        """What came of a run, if it is known and was measured by these."""
        known = self._known.get(digest)
        return known if known is not None and set(measured) <= known.keys() else None

    def write(self, digest: str, result: dict[str, Any]) -> None:
        """Keep what came of a run. Raises OSError."""
        self._known[digest] = result
        writer = {"decmesh": RELEASE, "format": FORMAT}
        self._file.write(json.dumps({DIGEST: digest, **result, WRITER: writer}) + "\n")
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
