"""Notes on custom Python code that depends on the working folder.

No scenario key names that folder, so a saved scenario or a finding cannot restore it.
"""

import ast
import os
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
    python_path = filter(os.path.isabs, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    if (working := Path.cwd()) in (root, *(Path(entry).resolve() for entry in python_path)):
        return
    earlier = [entry for entry in sys.path if Path(entry).resolve() != working] + [str(root)]
    for name in sorted(_needed_names(file) - sys.stdlib_module_names - set(sys.modules)):
        spec = PathFinder.find_spec(name, [str(working)])
        # Any folder is a namespace package, also one that holds only a library's logs.
        has_code = spec and (spec.origin or any((working / name).glob("*.py")))
        if has_code and not PathFinder.find_spec(name, earlier):
            yield name


def _needed_names(file: Path) -> set[str]:
    """Return the packages that a file imports on loading or in its classes.

    A condition or a function at the top level may never run on a board. A file that uses
    `sys.path` chooses its own folders.
    """
    if b"sys.path" in (content := file.read_bytes()):
        return set()
    module = ast.parse(content)
    module.body = [each for each in module.body if not isinstance(each, ast.If | ast.FunctionDef)]
    return {name.partition(".")[0] for name in imported_names(module, "")}
