"""The relative paths of a script's scenario, in a file that is saved to another folder.

In the script they start at the working folder, and in the file at its own. A script may mean
either, so a path becomes absolute only if it would otherwise lose its target.
"""

import os
from copy import deepcopy
from pathlib import Path
from typing import Any

from decmesh.scenario.reading import resolve_paths


def with_saved_paths(tree: dict[str, Any], folder: Path) -> tuple[dict[str, Any], list[str]]:
    """Return the tables for a file in `folder`, and a note for each path that has two targets."""
    in_script, in_file = deepcopy(tree), deepcopy(tree)
    resolve_paths(in_script, Path())
    resolve_paths(in_file, folder)
    notes: list[str] = []

    def chosen(written: Any, from_script: Any, from_file: Any) -> Any:
        if isinstance(written, dict):
            return {key: chosen(written[key], from_script[key], from_file[key]) for key in written}
        if isinstance(written, list):
            return list(map(chosen, written, from_script, from_file))
        if not isinstance(written, str) or from_script == from_file:
            return written
        script_target, file_target = _target(from_script), _target(from_file)
        if script_target and file_target and script_target != file_target:
            notes.append(
                f"{written}: the saved file uses {file_target}, but this scenario uses"
                f" {script_target}; set an absolute path to choose"
            )
        return from_script if script_target and not file_target else written

    return chosen(tree, in_script, in_file), list(dict.fromkeys(notes))


def _target(value: str) -> str | None:
    """Return the existing path in a resolved value, such as a controller's `FILE:FUNCTION`."""
    paths = (path for path in (value, value.rpartition(":")[0]) if Path(path).is_absolute())
    return next((os.path.realpath(path) for path in paths if os.path.exists(path)), None)  # noqa: PTH110 - never raises
