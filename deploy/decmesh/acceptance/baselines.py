"""The earlier test with which a scenario is compared: its baseline.

It is the finished test of the same file in the output folder, or else the latest one in `runs/`.
A stopped test writes `test.json` too, so the finished one stays in `PREVIOUS` until another test
has finished there. The files may come from anywhere. No problem with them raises an error.
"""

import json
import re
import shutil
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from heapq import nlargest
from os.path import abspath, expanduser, isfile
from pathlib import Path
from typing import Literal, NamedTuple

from msgspec import Struct, convert, field

from decmesh.acceptance.specification import Specification
from decmesh.launch.folders import RUNS
from decmesh.sweep.journal import JOURNAL
from decmesh.upgrade.stored_tests import upgrade_test
from decmesh.user_files.atomic_file import atomic_path
from decmesh.user_text import read_user_text
from decmesh.verdict.records.judgement import Status
from protocol.robot.scenario import SCENARIO_BYTES_MAX

JSON, PREVIOUS = "test.json", "test.previous.json"
FILES_READ_MAX = 200
"""Limit on the files in `runs/` that are searched, since any test of several files may be one."""
SINGLE_TEST = re.compile(r"test-(?P<scenario>.+)-\d{8}-\d{6}(-\d+)?")
"""The default name of the folder of a test with one scenario."""


class StoredCheck(Struct):
    """The part of a `Check` that is compared."""

    scenario: str
    name: str
    status: Status
    value: float | None = None


class StoredRun(Struct):
    """A scenario's own run."""

    release: str
    measures: dict[str, str]
    """The main measures as text; empty after a crash."""
    state_sha256: str | None
    inputs: str
    """The resolved scenario and the events as they are written, as JSON."""
    modules: dict[str, str] = field(default_factory=dict)
    """The SHA-256 of each module that custom code has imported, which `inputs` does not cover."""


class _StoredTest(Struct):
    format: Literal[1]
    complete: bool
    checks: list[StoredCheck]
    runs: dict[str, StoredRun]
    has_values: bool


class Baseline(NamedTuple):
    """One scenario of a finished test."""

    file: Path
    checks: list[StoredCheck]
    has_values: bool
    run: StoredRun | None


def accept_restored(out: Path | None) -> None:
    """Let a test resume in a folder that has only a `test.json`, as a CI job restores it."""
    with suppress(OSError):  # Opening the folder reports the error.
        if out is not None and [*out.iterdir()] == [out / JSON]:
            (out / JOURNAL).touch()


def find_baselines(
    specs: Sequence[Specification], folder: Path
) -> tuple[dict[str, Baseline], list[str]]:
    """Return the baselines by scenario, and a remark on each file that could not be read.

    Call this before the folder's `test.json` is removed. A finished one is copied to `PREVIOUS`.
    """
    found, unreadable = dict[str, Baseline](), list[str]()
    places = {spec.name: _place(spec.name) for spec in specs}
    for file in filter(isfile, _candidates(folder, {spec.scenario.name for spec in specs})):
        try:
            finished = _read(file)
        except (OSError, ValueError, RecursionError) as error:
            unreadable.append(f"{file}: not compared, because it is unreadable: {error!s:.100}")
            continue
        if finished and file == folder / JSON:
            with suppress(OSError), atomic_path(folder / PREVIOUS) as copy:
                shutil.copy2(file, copy)
        found = {name: finished[at] for name, at in places.items() if at in finished} | found
        if len(found) == len(places):
            break
    return found, unreadable


def _candidates(folder: Path, scenarios: Collection[str]) -> Iterator[Path]:
    """Yield the files in the order of preference. Tests of other scenarios are not opened."""
    yield from (folder / JSON, folder / PREVIOUS)
    dated = []
    with suppress(OSError):
        for other in RUNS.iterdir():
            single = SINGLE_TEST.fullmatch(other.name)
            if other != folder and (single is None or single["scenario"] in scenarios):
                for file in (other / JSON, other / PREVIOUS):
                    with suppress(OSError):
                        dated.append((file.stat().st_mtime_ns, file))
    yield from (file for _, file in nlargest(FILES_READ_MAX, dated))


def _read(file: Path) -> dict[str, Baseline]:
    """Return the scenarios of a test by their `_place`; none if it is unfinished."""
    test = convert(upgrade_test(json.loads(read_user_text(file, SCENARIO_BYTES_MAX))), _StoredTest)
    checks: dict[str, list[StoredCheck]] = {}
    for check in test.checks if test.complete else ():
        checks.setdefault(check.scenario, []).append(check)
    return {
        _place(name): Baseline(file, own, test.has_values, test.runs.get(name))
        for name, own in checks.items()
    }


def _place(scenario: str) -> str:
    """Give all spellings of a path one form. A stored one has `~` for the home folder."""
    return abspath(expanduser(scenario))  # noqa: PTH100, PTH111 - no access to the file
