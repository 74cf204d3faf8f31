"""The scenario files in a folder, for `decmesh test DIR`.

A folder can also contain modules and the settings of other tools. A file that may be a scenario
with an error is never skipped, because the test would then pass without it.
"""

import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from decmesh.scenario.chain.expansion import is_chain
from decmesh.scenario.reading import available, read_layers, read_toml
from protocol.robot.scenario import ScenarioError

ROBOT_KEYS: dict[str, tuple[type, ...]] = {"extends": (str,), "board": (list, dict)}
"""A complete scenario has `body.modules`, or one of these keys with a value of this type."""
TEST_KEYS = frozenset({"require", "tolerate", "event"})
FOLDER_FIRST = frozenset({"chain"})
"""Built-in names that are newer than `test DIR`. A user's folder of scenarios keeps such a name."""


def scenario_names(name: str, on_note: Callable[[str], object]) -> list[str]:
    """Return the scenario files directly in a folder, sorted, or any other name as it is.

    `on_note` receives a line on what was skipped. Raises `ScenarioError` for a folder without
    scenarios.
    """
    folder = Path(name)
    if not (name and _is_folder(folder)):
        return [name]
    if name in available(emulated=True) and name not in FOLDER_FIRST:
        on_note(f"{name} is a built-in scenario; to test the folder, write ./{name}")
        return [name]
    files = _toml_files(folder)
    bases = {base for file in files for base in _bases(file)}
    scenarios = [
        file for file in files if _is_scenario(file, is_base=os.path.realpath(file) in bases)
    ]
    others = ", ".join(file.name for file in files if file not in scenarios)
    if name in FOLDER_FIRST:
        if not scenarios:
            on_note(f"the folder {name} has no scenario files; testing the built-in scenario")
            return [name]
        on_note(f"testing the folder {name}, and not the built-in scenario of that name")
    if not scenarios:
        skipped = f" (skipped: {others})" if others else ""
        raise ScenarioError(
            f"{name}: no scenario file is directly in this folder{skipped}; name a folder with TOML"
            " files that have extends, body.modules or [[board]]"
        )
    if others:
        on_note(f"{name}: skipped TOML files that are hidden or not scenarios: {others}")
    return [str(file) for file in scenarios]


def _is_folder(path: Path) -> bool:
    try:
        return path.is_dir()
    except OSError, ValueError:  # Loading it as a file reports the error.
        return False


def _toml_files(folder: Path) -> list[Path]:
    try:
        paths = sorted(folder.iterdir())
    except OSError as error:
        raise ScenarioError(f"{folder}: cannot be read: {error.strerror}") from error
    return [path for path in paths if path.suffix.lower() == ".toml" and not _is_folder(path)]


def _bases(file: Path) -> list[str]:
    with suppress(ScenarioError, OSError):
        return [os.path.realpath(path) for path, _tables in read_layers(str(file))[:-1]]
    return []


def _is_scenario(file: Path, *, is_base: bool) -> bool:
    """A base without a robot is a part of other scenarios, which test its keys."""
    if file.name.startswith("."):
        return False
    try:
        tables = read_toml(file) if file.is_file() else None
    except ScenarioError, OSError, ValueError:
        tables = None
    if tables is None:  # Loading it reports the error.
        return True
    has_robot = any(isinstance(tables.get(key), kind) for key, kind in ROBOT_KEYS.items())
    return has_robot or is_chain(tables) or not (is_base or TEST_KEYS.isdisjoint(tables))
