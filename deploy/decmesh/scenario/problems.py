"""The errors of a scenario as records, so that the code that rewords them reads fields.

A check words its error as `key: reason`, where the reason is `value and problem; fix`. Only this
module takes such a text apart. The loader collects the records, and raises them as one message.
"""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Self

from msgspec import Struct
from msgspec.structs import replace

from decmesh.option_names import spelled

SET = "--set"
_DOTTED_KEY = re.compile(r"[^.: ]+(\.[^.: ]+)*")


class Problem(Struct, frozen=True):
    """One error, shown as `my.toml: run.seed: reason` or as `--set run.seed: reason`."""

    key: str
    """Its subject, usually a dotted key. Empty for a plain sentence."""
    reason: str
    source: str = ""
    """The file or the built-in scenario that has the key. Empty if a setting is at fault."""
    option: str = ""
    """The option or word in front of a key that a setting has set, such as `--set`."""
    remark: str = ""
    """Additions to the reason, each with its separator, e.g. a look-alike character in it."""

    @staticmethod
    def of(text: str, source: str = "") -> Problem:
        """Split `key: reason`. The reason can have several lines."""
        key, _, reason = text.partition(": ")
        has_key = key and reason and "\n" not in key
        return Problem(key, reason, source) if has_key else Problem("", text, source)

    def __str__(self) -> str:
        subject = f"{spelled(self.option)} {self.key}" if self.option else self.key
        return ": ".join([*filter(None, (self.source, subject)), self.reason + self.remark])

    @property
    def path(self) -> list[str]:
        """The parts of a dotted key. Empty for any other subject, such as `event at 2 s`."""
        return self.key.split(".") if _DOTTED_KEY.fullmatch(self.key) else []

    def within(self, name: Path | str) -> Self:
        """Return it without its leading source or key if that is `name`, which the caller shows."""
        if self.source:
            return replace(self, source="") if self.source == str(name) else self
        return replace(self, key="") if self.key == str(name) and not self.option else self


class UnknownKey(Problem, frozen=True):
    """A table has a key that it does not define."""

    choices: tuple[str, ...] = ()
    """The valid keys of the table, if the reason lists them."""


class TableProblem(Problem, frozen=True):
    """A check of a whole table has failed."""

    keys: tuple[str, ...] = ()
    """The keys within the table that it concerns."""


class KeysError(ValueError):
    """The error with which a validator of a whole table reports a `TableProblem`."""

    def __init__(self, reason: str, *keys: str) -> None:
        super().__init__(reason)
        self.keys = keys


class Problems(str):
    """The message of an exception, which keeps the record of each of its lines."""

    __slots__ = ("records",)
    records: tuple[Problem, ...]

    @classmethod
    def of(cls, problems: Iterable[Problem]) -> Self:
        """Join problems. Each further line of a reason becomes a plain sentence."""
        records: list[Problem] = []
        for problem in problems:
            first, *further = problem.reason.split("\n")
            records += (replace(problem, reason=first), *(Problem("", line) for line in further))
        message = cls("\n".join(map(str, records)))
        message.records = tuple(records)
        return message


def in_file(path: Path, error: Exception | str) -> Problems:
    """Return the message for one error, `key: reason`, of a file."""
    return Problems.of([Problem.of(str(error), str(path))])


def problems_of(error: Exception) -> tuple[Problem, ...]:
    """Return a record for each line of an exception's message. There is at least one."""
    match error.args:
        case [Problems() as message]:
            return message.records
    return tuple(map(Problem.of, str(error).split("\n")))


def distinct_lines(problems: Iterable[Problem]) -> list[Problem]:
    """Return the first problem for each different line. A user's key can contain a line break."""
    by_line: dict[str, Problem] = {}
    for problem in problems:
        for line in str(problem).splitlines() or [""]:
            by_line.setdefault(line, problem if line == str(problem) else Problem("", line))
    return list(by_line.values())


def without_fix(error: Problem | Exception | str) -> str:
    """Return the text of an error up to its fix, for a caller that knows a better one."""
    return str(error).partition("; ")[0]
