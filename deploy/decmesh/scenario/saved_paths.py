"""The paths of a scenario, in a file that is saved to another folder.

1. The saved file uses the same files as its original, from any working folder.
2. A name that is searched for, such as a Python module or a stimulus, gets a path only if the saved
   file would otherwise lose its target or find another one.
3. Files are identified by their location, never by their content, so that edited code still runs.
"""

import os
import site
from collections.abc import Iterator, Sequence
from copy import copy, deepcopy
from pathlib import Path
from typing import Any

from decmesh.scenario.module_file import MODULES
from decmesh.scenario.reading import resolve_paths
from decmesh.scenario.user_code.class_folders import (
    ClassReference,
    class_references,
    resolve_class_folders,
)
from decmesh.scenario.user_code.class_objects import class_slots, source_of
from decmesh.scenario.user_code.controllers import board_tables, find_module, side_tables
from protocol.robot.step import COMPILED_SUFFIXES

Tree = dict[str, Any]
_DECMESH_ROOT = str(Path(__file__).parents[2])


def with_same_files(tree: Tree, folders: Sequence[Path], new_folders: Sequence[Path]) -> Tree:
    """Return tables that find in `new_folders` what `tree` finds in `folders`.

    The first of the new folders is that of the saved file.
    """
    tree, searched = deepcopy(tree), [*folders, Path()]
    resolve_class_folders(tree, Path())
    for _, table, key, reference in class_references(tree):
        file = None if reference.folder else find_module(reference.module, searched)
        if file and not _finds(reference, file, new_folders):
            # The file is the target of a link, whose own folder may be the only one with its name.
            homes = (each.absolute() for each in searched if reference.file_in(each) == file)
            table[key] = str(reference._replace(folder=next(homes, reference.at(file).folder)))
    for table, key, name, function in _compiled_references(tree):
        # A path from the working folder is left to `resolve_paths` and `with_saved_paths`.
        if not _first_file(name, [Path()]) and (path := _lost_file(name, folders, new_folders)):
            table[key] = f"{path}:{function}"
    for table, key in _data_files(tree):
        if path := _lost_file(table[key], searched, new_folders):
            table[key] = path
    return tree


def with_class_objects(tree: Tree, classes: dict[str, type], folders: Sequence[Path]) -> Tree:
    """Add a folder to the reference of each class object that a search would not find."""
    tree = deepcopy(tree)
    resolve_class_folders(tree, Path())
    for _, table, key, reference in class_references(tree):
        if cls := classes.get(table[key]):
            file = Path(source_of(table[key], cls).path)
            if find_module(reference.module, [*folders, Path()]) != file:
                table[key] = str(reference.at(file))
    return tree


def with_relative_classes(tree: Tree, folder: Path) -> Tree:
    """Return tables in which the folders of Python classes start at `folder`."""
    tree = deepcopy(tree)
    for _, table, key, reference in class_references(tree):
        if reference.folder is not None:
            table[key] = str(reference._replace(folder=Path(_relative(reference.folder, folder))))
    return tree


def with_relative_paths(tree: Tree, folder: Path) -> Tree:
    """Return tables in which the absolute paths of all code start at `folder`."""
    tree = deepcopy(tree)
    for _, table, key, reference in class_references(tree):
        file = reference.folder and reference.file_in(reference.folder)
        if file and _finds(reference, file, [folder]):
            table[key] = str(reference._replace(folder=None))
    for table, key, name, function in _compiled_references(tree):
        table[key] = f"{_relative(name, folder)}:{function}"
    for board in (*board_tables(tree), *side_tables(tree).values()):
        for table, key in (board, "source"), (board, "include_dirs"), (board.get("mcu", {}), "elf"):
            if isinstance(value := table.get(key), list):
                table[key] = [_relative(path, folder) for path in value]
            elif value:
                table[key] = _relative(value, folder)
    return with_relative_classes(tree, folder)


def with_saved_paths(tree: Tree, folder: Path) -> tuple[Tree, list[str]]:
    """Return the tables for a file in `folder`, and a note for each path that has two targets.

    In a script, relative paths start at the working folder, and in the file at its own. A script
    may mean either, so a path becomes absolute only if it would otherwise lose its target.
    """
    in_script, in_file = deepcopy(tree), deepcopy(tree)
    resolve_paths(in_script, Path())
    resolve_paths(in_file, folder)
    notes: list[str] = []

    def chosen(written: Any, from_script: Any, from_file: Any) -> Any:
        if isinstance(written, dict):
            return {key: chosen(written[key], from_script[key], from_file[key]) for key in written}
        if isinstance(written, list):
            entries = copy(written)  # Generated boards keep their type.
            entries[:] = map(chosen, written, from_script, from_file)
            return entries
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


def _finds(reference: ClassReference, file: Path, folders: Sequence[Path]) -> bool:
    """Return whether a scenario in `folders` finds a module's file from any working folder."""
    for folder in folders:
        if found := reference.file_in(folder):  # The Python path could hide a package.
            return found == file.resolve() and found.name != "__init__.py"
    python_path = filter(os.path.isabs, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    installed = *site.getsitepackages(), site.getusersitepackages(), _DECMESH_ROOT
    roots = (Path(root) for root in (*python_path, *installed))
    return any(reference.file_in(root) == file.resolve() for root in roots)


def _compiled_references(tree: Tree) -> Iterator[tuple[Tree, str, str, str]]:
    """Yield the table, key, file and function of each controller in C."""
    for _, table, key in class_slots(tree):
        if isinstance(value := table.get(key), str):
            name, _, function = value.rpartition(":")
            if name.endswith(COMPILED_SUFFIXES):
                yield table, key, name, function


def _data_files(tree: Tree) -> Iterator[tuple[Tree, str]]:
    """Yield the table and key of each stimulus file and module file."""
    events = tree.get("event")
    for event in events if isinstance(events, list) else []:
        match event:
            case {"stimulus": {"file": str()}}:
                yield event["stimulus"], "file"
            case {"module": str(name)} if name not in (f.stem for f in MODULES.glob("*.toml")):
                yield event, "module"


def _lost_file(name: str, folders: Sequence[Path], new_folders: Sequence[Path]) -> str | None:
    """Return the path from the first new folder to a file that its name no longer leads to."""
    old, new = _first_file(name, folders), _first_file(name, new_folders)
    if old is None or (new is not None and new.samefile(old)):
        return None
    return _relative(old.absolute(), new_folders[0])


def _first_file(name: str, folders: Sequence[Path]) -> Path | None:
    return next((folder / name for folder in folders if os.path.isfile(folder / name)), None)  # noqa: PTH113 - never raises


def _relative(path: str | Path, folder: Path) -> str:
    """Return an absolute path as seen from `folder`. Links stay unless `..` follows one."""
    if not Path(path).is_absolute():
        return str(path)
    if os.path.realpath(os.path.normpath(path)) != os.path.realpath(path):
        path = Path(os.path.realpath(Path(path).parent), Path(path).name)
    return os.path.relpath(path, os.path.realpath(folder))
