"""Keeps the path of the home folder, which names the user, out of the files that a command writes.

A stored scenario has a placeholder in its place. A path relative to the file would not do: from a
run folder outside the home folder it names the user too, and it fails once that folder is moved.
"""

import os
import re
from collections.abc import Callable

from msgspec.structs import replace

from protocol.robot.scenario import Scenario, canonical

HOME = "{home}"
"""Unlike `~`, it cannot be meant literally in a command, which rejects unknown placeholders."""


def without_home(text: str, substitute: str = "~") -> str:
    """Replace the home folder at the start of each absolute path in a text."""
    home = _home()
    spellings = {each for each in (home.rstrip("/"), os.path.realpath(home)) if each.strip("/")}
    for spelling in sorted(spellings, key=len, reverse=True):
        whole_folder = rf"(?<![\w.~}}-]){re.escape(spelling)}(?![^/\s'\":,;)])"
        text = re.sub(whole_folder, substitute, text)
    return text


def stored_form(scenario: Scenario) -> bytes:
    """Return the content of a `scenario.json`. `with_home` restores its paths."""
    return canonical(_with_paths(scenario, lambda path: without_home(path, HOME)))


def with_home(stored: Scenario) -> Scenario:
    """Place the paths of a stored scenario in the current user's home folder."""
    home = os.path.realpath(_home())
    return _with_paths(stored, lambda path: path.replace(HOME, home))


def _home() -> str:
    return os.path.expanduser("~")  # noqa: PTH111 - never raises


def _with_paths(scenario: Scenario, convert: Callable[[str], str]) -> Scenario:
    rig = scenario.rig
    converted = replace(
        rig,
        keys=rig.keys and convert(rig.keys),
        sources={module: convert(path) for module, path in rig.sources.items()},
        firmware={joint: convert(path) for joint, path in rig.firmware.items()},
        commands={joint: tuple(map(convert, argv)) for joint, argv in rig.commands.items()},
        overridden_controllers=tuple(map(convert, rig.overridden_controllers)),
    )
    return scenario if converted == rig else replace(scenario, rig=converted)
