"""Keeps the path of the home folder, which names the user, out of the files that a command writes.

A stored scenario has a placeholder in its place. A path relative to the file would not do: from a
run folder outside the home folder it names the user too, and it fails once that folder is moved.
"""

import os
import re
from functools import cache
from typing import Any

from protocol.process.shell import quote
from protocol.robot.host_paths import with_paths
from protocol.robot.scenario import Scenario, canonical

HOME = "{home}"
"""Unlike `~`, it cannot be meant literally in a command, which rejects unknown placeholders."""


def without_home(text: str, substitute: str = "~") -> str:
    """Replace the home folder at the start of each absolute path in a text."""
    for spelling in _spellings(_home()):
        if spelling in text:
            whole_folder = rf"(?<![\w.~}}-]){re.escape(spelling)}(?![^/\s'\":,;)])"
            text = re.sub(whole_folder, substitute, text)
    return text


def shareable(value: Any) -> Any:
    """Apply `without_home` to a result: a text, or all texts in JSON values.

    The commands in it can still be pasted. Their file is their first argument, and a shell expands
    `~` only outside quotes.
    """
    if isinstance(value, dict):
        return {shareable(key): shareable(item) for key, item in value.items()}
    if isinstance(value, list):
        return list(map(shareable, value))
    if type(value) is not str:  # A subclass, such as markup, would lose its type.
        return value
    for spelling in _spellings(_home()) if "'" in value else ():
        for name in ("x x", "x\nx"):  # They need the two kinds of quotes.
            start = quote(f"{spelling}/{name}").rpartition("/")[0]
            opening = start[: start.index("'") + 1]
            value = re.sub(rf"(decmesh \w+ ){re.escape(start)}/", rf"\1~/{opening}", value)
    return without_home(value)


def stored_form(scenario: Scenario) -> bytes:
    """Return the content of a `scenario.json`. `with_home` restores its paths."""
    return canonical(with_paths(scenario, lambda path: without_home(path, HOME)))


def with_home(stored: Scenario) -> Scenario:
    """Place the paths of a stored scenario in the current user's home folder."""
    home = os.path.realpath(_home())
    return with_paths(stored, lambda path: path.replace(HOME, home))


def _home() -> str:
    return os.path.expanduser("~")  # noqa: PTH111 - never raises


@cache
def _spellings(home: str) -> list[str]:
    spellings = {each for each in (home.rstrip("/"), os.path.realpath(home)) if each.strip("/")}
    return sorted(spellings, key=len, reverse=True)
