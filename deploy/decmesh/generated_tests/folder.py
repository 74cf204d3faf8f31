"""The writer of all generated tests, which never loses the user's work.

1. A generated file begins with the checksum of its remaining text, names its scenario, and has
   a hash of the values from which it derives. Line endings do not count, as Git can convert them.
2. Only a regular file whose checksum holds is replaced, or deleted when no plan has it any more.
   Any other file is kept, and so is a base that a kept file extends.
3. A kept file must not make a test run other code than the user expects. So nothing is written if a
   kept base does not extend the scenario, or if an edited test belongs to another scenario.
4. All files are written or none, because a part of the tests could pass.
"""

import os
import re
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple

from msgspec import to_builtins

from decmesh.failure import FailedError, writing
from decmesh.generated_tests.control.robot import custom_joints
from decmesh.generated_tests.plan import BASE, OPTIONAL, GeneratedFile
from decmesh.generated_tests.promises import promises_of
from decmesh.metrics.measures.values import LONGEST_GAP, LONGEST_OVERLAP
from decmesh.scenario.prepare import prepare
from decmesh.scenario.reading import FILE_BYTES_MAX, read_layers
from decmesh.scenario.requirements import upper_limits
from decmesh.scenario.uses import GENERATE
from decmesh.scenario.writing import EXTENDS, extends_value, inline
from decmesh.user_files.atomic_file import write_all
from protocol.process.exit_codes import ExitCode
from protocol.process.text_file import TextFileError, read_text
from protocol.robot.canonical_json import canonical_json
from protocol.robot.scenario import Scenario, ScenarioError

HEADER = "# decmesh new --tests wrote this file. It never replaces an edited one. Checksum: "
SCENARIO = "# Scenario: "
BASES_MIN = 2
"""A test extends its base file, which extends the user's scenario."""
INPUTS = " Inputs: "
_STAMP = re.compile(f"{re.escape(HEADER)}(\\w+)\n({re.escape(SCENARIO)}(.*){INPUTS}(\\w+)\n)")


class Changes(NamedTuple):
    """The effect on a folder."""

    written: list[Path]
    kept: list[Path]
    """The generated files that the user has edited, and other files with a generated name."""
    deleted: list[Path]
    replaced_scenarios: list[str]
    """The other scenarios whose unedited tests were in the folder, as paths from it."""


class _Origin(NamedTuple):
    scenario: str
    is_edited: bool
    inputs: str


class TestFolder:
    """The folder for the tests of one scenario."""

    __test__ = False

    def __init__(self, path: Path, robot: Path, scenario: Scenario) -> None:
        """Raise `FailedError` if it is unsuitable, so that no long calibration is in vain."""
        self._path, self._robot, self._inputs = path, robot, _inputs(scenario)
        self._scenario = inline(extends_value(robot, path))
        if os.path.lexists(path) and not path.is_dir():
            raise FailedError(ExitCode.BAD_INPUT, f"{path} is not a folder; choose another --out")
        for file, origin in self._generated().items():
            if origin.is_edited and origin.scenario != self._scenario:
                raise self._conflict(file, f"is an edited test of {origin.scenario}")

    def write(self, files: list[GeneratedFile]) -> Changes:
        """Write the files, and delete generated ones that are not among them."""
        origins, wanted = self._generated(), {self._path / file.name: file for file in files}
        ours = {file for file, origin in origins.items() if not origin.is_edited}
        kept = sorted(file for file in {*origins, *wanted} - ours if os.path.lexists(file))
        for file in kept:
            is_base = file in wanted and wanted[file].kind == BASE
            if is_base and self._robot.resolve() not in _bases(file):
                raise self._conflict(file, f"does not extend {self._robot}")
        written = [file for file in wanted if file not in kept]
        with writing(self._path):
            write_all({file: self._text(wanted[file]) for file in written})
        needed = {base for file in self._toml_files() if file not in ours for base in _bases(file)}
        deleted = sorted(file for file in ours - {*wanted} if file.resolve() not in needed)
        for file in deleted:
            with writing(file):
                file.unlink()
        others = {origin.scenario for origin in origins.values()} - {self._scenario}
        return Changes(written, kept, deleted, sorted(others))

    def _text(self, file: GeneratedFile) -> str:
        base = self._path / file.base.name if file.base else self._robot
        extends = inline(extends_value(base, (self._path / file.name).parent))
        text = (
            f"{SCENARIO}{self._scenario}{INPUTS}{self._inputs}\n{EXTENDS} = {extends}\n{file.text}"
        )
        return f"{HEADER}{_checksum(file.name, text)}\n{text}"

    def _toml_files(self) -> list[Path]:
        folders = self._path, self._path / BASE, self._path / OPTIONAL
        return sorted(file for folder in folders for file in folder.glob("*.toml"))

    def _generated(self) -> dict[Path, _Origin]:
        origins = {file: _origin(file, self._path) for file in self._toml_files()}
        return {file: origin for file, origin in origins.items() if origin}

    def _conflict(self, file: Path, problem: str) -> FailedError:
        line = f"{file} {problem}; move that file, or choose another folder with --out"
        return FailedError(ExitCode.BAD_INPUT, line)


def is_generated(file: Path) -> bool:
    """Return whether a file is a generated one, even if it was edited or moved."""
    return _origin(file, file.parent) is not None


def comment_beside(file: Path, requirement: str) -> str:
    """Return the comment that a generated file has beside a requirement; else an empty string."""
    with suppress(OSError, TextFileError):
        pattern = f"{re.escape(inline(requirement))}, *# *(.*)"
        if found := re.search(pattern, read_text(file, FILE_BYTES_MAX)):
            return found[1].strip()
    return ""


def is_outdated(file: Path) -> bool:
    """Return whether a generated test derives from other values than its scenario has now."""
    origin = None if file.parent.name == BASE else _origin(file, file.parent)
    if origin is None or len(bases := _bases(file)) < BASES_MIN:
        return False
    try:
        scenario = prepare(str(bases[-BASES_MIN]), (), GENERATE).scenario
    except ScenarioError:  # The test reports what matters of this.
        return False
    return origin.inputs != _inputs(scenario)


def _inputs(scenario: Scenario) -> str:
    """Hash the values on which times, limits and the choice of tests depend.

    The user's code and its parameters are not among them, because the tests must outlast its edits.
    """
    election, limits = scenario.election, upper_limits(scenario.requirements)
    values = (
        [limits.get(name) for name in (LONGEST_OVERLAP, LONGEST_GAP)],
        sorted(scenario.rig.allow),
        (election.rule is not None, custom_joints(scenario)),
        (scenario.run.tick_s, election.period_ticks, election.rounds, scenario.spare_links),
        [(board.joint, board.controls, board.link, board.servo) for board in scenario.boards],
        *(str(each.requirement) for each in promises_of(scenario)),
    )
    return sha256(canonical_json(to_builtins(values))).hexdigest()[:8]


def _origin(file: Path, folder: Path) -> _Origin | None:
    """Return None for a file that is not generated."""
    try:
        text = read_text(file, FILE_BYTES_MAX) if file.is_file() else ""
    except OSError, TextFileError:
        return None
    if (stamp := _STAMP.match(text)) is None:
        return None
    checksum = _checksum(file.relative_to(folder).as_posix(), text[stamp.start(2) :])
    return _Origin(stamp[3], is_edited=stamp[1] != checksum or file.is_symlink(), inputs=stamp[4])


def _checksum(name: str, text: str) -> str:
    """The name counts too, so that a copied or moved file is the user's."""
    return sha256(f"{name}\n{text}".encode()).hexdigest()[:12]


def _bases(file: Path) -> list[Path]:
    with suppress(ScenarioError, OSError):
        return [path.resolve() for path, _tables in read_layers(str(file))[:-1]]
    return []
