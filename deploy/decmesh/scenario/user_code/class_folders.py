"""The folder in a reference to a Python class, as in `../laws/my_servo:MyServo`.

A saved scenario has one if it would otherwise lose its module or find another one. The module is
imported from that folder only. As for a controller in C, the folder is part of neither the digest
nor the recording, so one module name can stand for only one file in a scenario.
"""

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from copy import deepcopy
from pathlib import Path
from typing import Any, NamedTuple

from decmesh.scenario.ticks import ResolutionError
from decmesh.scenario.user_code.class_objects import class_slots
from decmesh.scenario.user_code.controllers import find_module
from protocol.robot.step import COMPILED_SUFFIXES

_REFERENCE = re.compile(r"([^\x00-\x1f]*/)?((?:[A-Za-z_]\w*\.)*[A-Za-z_]\w*):([A-Za-z_]\w*)")
Tree = dict[str, Any]


class ClassReference(NamedTuple):
    """The parts of `[FOLDER/]module:Class`."""

    folder: Path | None
    module: str
    name: str

    def __str__(self) -> str:
        return os.path.join(self.folder or "", f"{self.module}:{self.name}")  # noqa: PTH118 - keeps "./"

    def file_in(self, folder: Path) -> Path | None:
        """Return the module's file if it is imported from `folder`."""
        stem = folder.joinpath(*self.module.split("."))
        files = stem.with_suffix(".py"), stem / "__init__.py"
        return next((file.resolve() for file in files if os.path.isfile(file)), None)  # noqa: PTH113 - never raises

    def at(self, file: Path) -> ClassReference:
        """Return the reference with the folder that has this file, unless its name differs."""
        depth = self.module.count(".") + (file.name == "__init__.py")
        with suppress(IndexError):
            if self.file_in(file.parents[depth]):
                return self._replace(folder=file.parents[depth])
        return self


def class_references(tree: Tree) -> Iterator[tuple[str, Tree, str, ClassReference]]:
    """Yield the path, table, key and parts of each reference that is not to a function in C."""
    for path, table, key in class_slots(tree):
        match = _REFERENCE.fullmatch(value) if isinstance(value := table.get(key), str) else None
        if match and not match[2].endswith(COMPILED_SUFFIXES):
            folder = Path(match[1]) if match[1] else None
            yield path, table, key, ClassReference(folder, match[2], match[3])


def resolve_class_folders(tree: Tree, folder: Path) -> None:
    """Make the folder of each reference absolute, in place. A relative one starts at `folder`."""
    for _, table, key, reference in class_references(tree):
        if reference.folder is not None:
            table[key] = str(reference._replace(folder=(folder / reference.folder).absolute()))


def without_class_folders(tree: Tree, folders: Sequence[Path]) -> tuple[Tree, dict[str, Path]]:
    """Return tables with plain references, and the file of each module that had a folder.

    Raises `ResolutionError`.
    """
    if not any(reference.folder for *_, reference in class_references(tree)):
        return tree, {}
    tree, files = deepcopy(tree), dict[str, Path]()
    for path, table, key, reference in class_references(tree):
        module = reference.module
        if reference.folder is None:
            file = find_module(module, [*folders, Path.cwd()])
        elif file := reference.file_in(reference.folder):
            table[key] = str(reference._replace(folder=None))
        elif "." in module and not (reference.folder / module.partition(".")[0]).is_dir():
            continue  # It is a file name such as `servo.py`, which validation reports.
        else:
            raise ResolutionError(
                f"{path}: {module.replace('.', '/')}.py not found in {reference.folder}; correct"
                " the folder, or remove it to search beside the scenario"
            )
        if file and files.setdefault(module, file) != file:
            raise ResolutionError(
                f"{path}: the module {module} would be both {files[module]} and {file}; rename one"
                " of them"
            )
    return tree, files
