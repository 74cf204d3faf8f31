"""The files that a generator wants to write, and their text."""

import tomllib
from collections.abc import Iterable, Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass, field
from pathlib import PurePosixPath
from textwrap import wrap
from typing import NamedTuple

from decmesh.scenario.load import resolved
from decmesh.scenario.problems import problems_of
from decmesh.scenario.reading import WrittenScenario, extended
from decmesh.scenario.schema.units import Table
from decmesh.scenario.ticks import ResolutionError
from decmesh.scenario.writing import dotted_key, inline
from protocol.robot.scenario import Scenario, ScenarioError

BASE, OPTIONAL = "base", "optional"
"""The subfolders for files that others extend, and for tests that correct code may fail."""
COLUMNS = 100
NO_MARGIN = "the built-in law has no margin"


class Settings(NamedTuple):
    """Scenario keys, such as `board.*.imu`, and the reason for them."""

    comment: str
    keys: Table


class Limit(NamedTuple):
    """A requirement, and what it stands for."""

    requirement: str
    meaning: str


class Events(NamedTuple):
    """The tables of some events, and a comment that explains all of them."""

    comment: str
    tables: Sequence[Table]


class GeneratedFile(NamedTuple):
    """A scenario file without its `extends`, which depends on the folder."""

    name: str
    """Its path within the folder."""
    description: str
    """For a test, the stimulus."""
    settings: Sequence[Settings]
    limits: Sequence[Limit] = ()
    events: Sequence[Events] = ()
    base: GeneratedFile | None = None
    """The file that it extends; None for the user's scenario."""
    left_out: Sequence[str] = ()
    """The steps and relations that the built-in law fails on this robot, or passes narrowly."""

    @property
    def kind(self) -> str:
        """`BASE`, `OPTIONAL`, or an empty string for a test that correct code passes."""
        return PurePosixPath(self.name).parent.name

    @property
    def allowed(self) -> Sequence[str]:
        """The warnings that it does not count."""
        own = (keys["allow"] for _comment, keys in reversed(self.settings) if "allow" in keys)
        return next(own, self.base.allowed if self.base else ())

    @property
    def text(self) -> str:
        """The TOML that follows the line `extends`."""
        lines = [f"description = {inline(self.description)}"]
        for comment, keys in self.settings:
            lines += ["", *_comment(comment), *_key_lines(keys)] if keys else []
        if self.limits:
            rows = (f"  {inline(text)},  # {meaning}" for text, meaning in self.limits)
            lines += ["", "require = [", *rows, "]"]
        if listed := [line for events in self.events for line in _event_lines(events)]:
            lines += ["", "event = [", *listed, "]"]
        lines += (
            line for each in self.left_out for line in _comment(f"Left out, as {NO_MARGIN}: {each}")
        )
        return "\n".join([*lines, ""])

    def resolve(self, robot: WrittenScenario, *, imports_code: bool = False) -> Scenario:
        """Return its scenario, by default without running custom code. Raises `ScenarioError`."""
        tree = deepcopy(robot.tree)
        try:
            for layer in filter(None, (self.base, self)):
                tree = extended(tree, tomllib.loads(layer.text))
        except ResolutionError as error:
            raise ScenarioError(str(error)) from error
        return resolved(robot._replace(tree=tree), may_import=lambda _source: imports_code)

    def scenario_or_problem(self, robot: WrittenScenario) -> Scenario | str:
        """Return its scenario, or why it is invalid. The error would blame the user's file."""
        try:
            return self.resolve(robot)
        except ScenarioError as error:
            return f"it is invalid for this robot: {problems_of(error)[0].within(robot.path)}"


class Omission(NamedTuple):
    """A test, or a set of tests, that does not suit the robot."""

    name: str
    reason: str


@dataclass
class Plan:
    """The result of the generators."""

    tests: list[GeneratedFile] = field(default_factory=list)
    omissions: list[Omission] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    """What the tests replace in the user's scenario, and what they cannot show."""
    sanitizer: str | None = None
    """For C code, the compiler command with which the tests find undefined behaviour too."""

    @property
    def files(self) -> list[GeneratedFile]:
        """The tests, after the files that they extend."""
        bases = {test.base.name: test.base for test in self.tests if test.base}
        return [*bases.values(), *self.tests]

    @property
    def left_out(self) -> list[Omission]:
        """The omitted tests, and then the omitted steps of the others."""
        steps = (
            Omission(f"a part of {test.name}", f'{NO_MARGIN} for "{step.removesuffix(".")}"')
            for test in self.tests
            for step in test.left_out
        )
        return [*self.omissions, *steps]

    def add(self, test: GeneratedFile | Omission | None, robot: WrittenScenario) -> None:
        """Add a test, unless the robot's other keys make it invalid. None needs no mention."""
        if test is None:
            return
        if isinstance(test, Omission):
            self.omissions.append(test)
        elif isinstance(problem := test.scenario_or_problem(robot), str):
            self.omissions.append(Omission(test.name, problem))
        else:
            self.tests.append(test)


def _comment(text: str, indent: str = "") -> list[str]:
    return wrap(text, COLUMNS, initial_indent=f"{indent}# ", subsequent_indent=f"{indent}# ")


def _key_lines(keys: Table) -> Iterator[str]:
    for key, value in keys.items():
        line = f"{dotted_key(key)} = {inline(value)}"
        if len(line) <= COLUMNS or not isinstance(value, list):
            yield line
        else:
            yield from (f"{dotted_key(key)} = [", *_packed(value), "]")


def _event_lines(events: Events) -> Iterator[str]:
    yield from _comment(events.comment, "  ") if events.tables else ()
    yield from (f"  {inline(table)}," for table in events.tables)


def _packed(values: Iterable[object]) -> list[str]:
    """Return the items of a list, with as many on a line as fit."""
    lines: list[str] = []
    for item in (f"{inline(value)}," for value in values):
        if lines and len(lines[-1]) + len(item) < COLUMNS:
            lines[-1] += f" {item}"
        else:
            lines.append(f"  {item}")
    return lines
