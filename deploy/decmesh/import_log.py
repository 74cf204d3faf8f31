"""The source from which a script imports its modules, if Python writes no bytecode.

An assigned value is one that differs from the imported code. Cached bytecode normally preserves
that code after an edit of the file. Without it, the source is kept in the module's spec.
"""

import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

from decmesh.packages import NAMES

_SKIPPED = sys.stdlib_module_names | {"decmesh", *NAMES}
_LIBRARY_FOLDER = "-packages/"


class KeptSource(NamedTuple):
    """The content of a module's file."""

    content: bytes
    modified_s: float | None
    """The file's modification time if it was read only after the import."""


class _SourceKeeper:
    """A finder that gives the same specs as `PathFinder`."""

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if name.partition(".")[0] in _SKIPPED or any(_LIBRARY_FOLDER in str(p) for p in path or ()):
            return None
        spec = PathFinder.find_spec(name, path, target)
        return spec if spec and _keep(spec, is_imported=False) else None


def keep_sources() -> None:
    """Keep the source of the user's modules, both present and future ones."""
    if sys.dont_write_bytecode and PathFinder in sys.meta_path:
        sys.meta_path.insert(sys.meta_path.index(PathFinder), _SourceKeeper())
        for name, module in sys.modules.copy().items():
            if name.partition(".")[0] not in _SKIPPED and type(module) is ModuleType:
                _keep(vars(module).get("__spec__"), is_imported=True)


def _keep(spec: ModuleSpec | None, *, is_imported: bool) -> bool:
    if spec and type(spec.loader) is SourceFileLoader and _LIBRARY_FOLDER not in spec.loader.path:
        with suppress(OSError):
            file = Path(spec.loader.path)
            modified_s = file.stat().st_mtime if is_imported else None
            spec.loader_state = KeptSource(file.read_bytes(), modified_s)
            return True
    return False
