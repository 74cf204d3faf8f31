"""Notes on custom Python code that depends on the working folder.

No scenario key names that folder, so a saved scenario or a finding cannot restore it.
"""

import sys
from collections.abc import Iterator
from contextlib import suppress
from importlib.machinery import PathFinder
from pathlib import Path

from decmesh.scenario.assigned.imports import imported_names, root_of
from protocol.robot.scenario import Scenario


def working_folder_notes(scenario: Scenario) -> Iterator[str]:
    """Yield a note for each module that a class's file imports and only the working folder has."""
    for module, path in scenario.rig.sources.items():
        file = Path(path)
        if file.suffix == ".py" and file.is_absolute():
            with suppress(OSError, SyntaxError, ValueError, IndexError, RecursionError):
                root = root_of(module, path)
                for name in _imported_from_working_folder(file, root):
                    yield (
                        f"{file.name} imports {name} from the working folder, so this scenario and"
                        f" those saved from it depend on where they run; move {name} to {root}"
                    )


def _imported_from_working_folder(file: Path, root: Path) -> Iterator[str]:
    """Search as a board does: the Python path, the module's `root`, and the working folder."""
    if (working := Path.cwd()) == root:
        return
    earlier = [entry for entry in sys.path if Path(entry).resolve() != working] + [str(root)]
    names = {name.partition(".")[0] for name in imported_names(file.read_bytes(), "")}
    for name in sorted(names - sys.stdlib_module_names - set(sys.modules)):
        if PathFinder.find_spec(name, [str(working)]) and not PathFinder.find_spec(name, earlier):
            yield name
