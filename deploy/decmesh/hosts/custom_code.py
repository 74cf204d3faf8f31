"""Find the modules, data files and libraries that a board's custom classes need.

The source is parsed, not executed, so imports inside functions count too. Data files are recognised
by string literals. Anything that cannot be included is reported.
"""

import ast
import os
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from importlib import metadata
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path, PurePosixPath

from decmesh import controller
from decmesh.failure import FailedError
from decmesh.hosts.libraries import is_from_index
from module_agent.firmware.config import Source
from protocol.process.exit_codes import ExitCode

FOLDER = "controllers"
"""Import root of custom code in a board's folder."""
BOARD_PACKAGES = ("protocol", "module_agent")
PACKAGES = (*BOARD_PACKAGES, "plant_server", "decmesh")
INTERFACE_FILES = ("__init__.py", "controller.py", "import_log.py", "packages.py")
"""The part of `decmesh` that every board gets: the interface of custom classes."""
DATA_BYTES_MAX = 100_000_000
PRIVATE_MODE = 0o600

_READ_BITS = 0o444
_FILE_NAME = re.compile(r"[\w./ -]{0,200}\w\.\w{1,12}")
_DATA_SUFFIX = re.compile(
    r"\.(bin|cfg|csv|dat|h5|ini|json|mat|np[yz]|onnx|pickle|pkl|pth?|toml|tsv|txt|urdf|xml|ya?ml)$"
)
_FOLDER_NAME = re.compile(r"\w[\w/ -]{0,200}")
_PRIVATE_SUFFIXES = (".pem", ".key", ".secret")


def module_destination(source: Source) -> str:
    """Return the path of a custom class's module in a board's folder."""
    ending = "/__init__.py" if _is_package(source) else ".py"
    return f"{FOLDER}/{source.reference.partition(':')[0].replace('.', '/')}{ending}"


def _is_package(source: Source) -> bool:
    return Path(source.path).name == "__init__.py" and "__init__:" not in source.reference


class PackagedCode:
    """The files and libraries that one board's custom classes need.

    The constructor raises OSError or `FailedError`.
    """

    def __init__(self, sources: Sequence[Source]) -> None:
        self.files: dict[str, bytes] = {}
        """File contents by path in the board's folder."""
        self.modes: dict[str, int] = {}
        """The mode of each file: others can read the copy only if they can read its source."""
        self.working_files: set[str] = set()
        """The data files that the code names in the working folder, whether included or not."""
        self.libraries: set[str] = set()
        self.needs_all_packages = False
        """Whether the code imports a decmesh package that boards do not normally have."""
        self.warnings: list[str] = []
        for source in sources:
            module = source.reference.partition(":")[0]
            self._root = Path(source.path).parents[module.count(".") + _is_package(source)]
            self._own_package = module.partition(".")[0]
            self._visited = {module}
            self._add_module(module, Path(source.path), module_destination(source))
            self._follow(module, Path(source.path), required=False)  # Its parent packages.

    def _add(self, destination: str, file: Path) -> None:
        content, mode = file.read_bytes(), _copy_mode(file, destination)
        self.modes[destination] = mode & self.modes.get(destination, mode)
        if self.files.setdefault(destination, content) != content:
            line = f"the controller and the election rule need different files as {destination}"
            raise FailedError(ExitCode.BAD_INPUT, f"{line}; rename one of them")

    def _add_module(self, module: str, file: Path, destination: str) -> None:
        self._add(destination, file)
        try:
            nodes = list(ast.walk(ast.parse(self.files[destination])))
        except SyntaxError, ValueError:
            self.warnings.append(f"{file} is not valid Python source; its imports are not included")
            return
        package = module if file.stem == "__init__" else module.rpartition(".")[0]
        for name, required in _imports(nodes, package):
            if name is None:
                line = f"{file} imports a module by a computed name; copy it to {FOLDER}/ yourself"
                self.warnings.append(line)
            else:
                self._follow(name, file, required=required)
        self._add_data(nodes, file, PurePosixPath(destination).parent)

    def _follow(self, module: str, importer: Path, *, required: bool) -> None:
        """Include a module and its parent packages. Without `required` it may be an attribute."""
        parts = module.split(".")
        if parts[0] in PACKAGES:
            self.needs_all_packages |= not _is_on_every_board(parts)
            return
        if parts[0] in sys.stdlib_module_names or self._is_installed(parts[0], importer):
            return
        # The same order as on the board, which appends the root to its path.
        folders = [*(folder for folder in sys.path if folder != str(Path.cwd())), str(self._root)]
        if parts[0] == self._own_package:
            folders = [str(self._root)]
        for end in range(1, len(parts) + 1):
            name, spec = ".".join(parts[:end]), _find(parts[end - 1], [*filter(None, folders)])
            if spec is None:
                if required:
                    line = f"{importer} imports {name}, which was not found and is not included"
                    self.warnings.append(line)
                return
            folders = list(spec.submodule_search_locations or ())
            if spec.origin is not None and name not in self._visited:
                self._visited.add(name)
                file = Path(spec.origin)
                parents = parts[: end if folders else end - 1]
                self._add_module(name, file, "/".join([FOLDER, *parents, file.name]))

    def _is_installed(self, package: str, importer: Path) -> bool:
        """Return whether an installed library provides a top-level package, and record it."""
        libraries = _libraries().get(package, ())
        if package == self._own_package or not libraries:
            return False
        if all(map(is_from_index, libraries)):
            self.libraries.update(libraries)
        else:
            self.warnings.append(
                f"{importer} imports {package}, which was not installed from a package index;"
                " add it to the board's requirements.txt yourself"
            )
        return True

    def _add_data(self, nodes: Sequence[ast.AST], module: Path, destination: PurePosixPath) -> None:
        """Include the files that a module names, relative to itself, its root or the cwd."""
        texts = {text for node in nodes if (text := _literal(node)) is not None}
        folders = ["", *sorted(filter(_FOLDER_NAME.fullmatch, texts))]
        bases = {module.parent: str(destination), self._root: FOLDER}
        for name in sorted(filter(_FILE_NAME.fullmatch, texts)):
            matches = [
                (base / folder / name, os.path.normpath(PurePosixPath(target, folder, name)))
                for base, target in (*bases.items(), (Path.cwd(), "."))
                for folder in folders
                if os.path.isfile(base / folder / name)  # noqa: PTH113 - tolerates overlong names
            ]
            paths = (os.path.normpath(Path(folder, name)) for folder in folders)
            self.working_files.update(filter(os.path.isfile, paths))
            portable = [(file, target) for file, target in matches if _is_portable(file, target)]
            for file, target in portable:
                self._add(target, file)
            if not portable and (matches or _DATA_SUFFIX.search(name)):
                reason = "is absolute, outside the project, private or too large"
                self.warnings.append(
                    f"{module} names the file {name}, which"
                    f" {reason if matches else 'was not found'};"
                    " if the board reads it, copy it to the board's host yourself"
                )


def _is_on_every_board(parts: Sequence[str]) -> bool:
    """Return whether a board's default packages provide a dotted name from `PACKAGES`."""
    if parts[0] == "decmesh":
        return len(parts) == 1 or parts[1] in {"controller", *controller.__all__}
    return parts[0] in BOARD_PACKAGES


def _copy_mode(file: Path, destination: str) -> int:
    """Return the mode of a copy. A private subfolder of the project makes its files private."""
    readers = file.stat().st_mode & _READ_BITS
    for folder, copy in zip(file.parents, Path(destination).parents[:-1], strict=False):
        if folder.name == copy.name:
            readers &= folder.stat().st_mode << 2  # Aligns each search bit with its read bit.
    return PRIVATE_MODE | readers


def _is_portable(file: Path, target: str) -> bool:
    inside = not target.startswith(("/", ".."))
    return inside and file.suffix not in _PRIVATE_SUFFIXES and file.stat().st_size <= DATA_BYTES_MAX


def _find(name: str, folders: list[str]) -> ModuleSpec | None:
    """Find a module without its dotted name, which would need its parents to be imported."""
    return PathFinder.find_spec(name, folders) if name.isidentifier() else None


@cache
def _libraries() -> Mapping[str, list[str]]:
    return metadata.packages_distributions()


def _literal(node: ast.AST) -> str | None:
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else None


def _imports(nodes: Sequence[ast.AST], package: str) -> Iterator[tuple[str | None, bool]]:
    """Yield each imported name (None if computed), and whether it has to be a module."""
    for node in nodes:
        match node:
            case ast.Import(names=names):
                yield from ((alias.name, True) for alias in names)
            case ast.ImportFrom(module=module, names=names, level=level):
                base = _absolute("." * level + (module or ""), package)
                yield base, True
                yield from ((f"{base}.{alias.name}", False) for alias in names)
            case ast.Call(func=function, args=[first, *_]):
                if ast.unparse(function).endswith(("import_module", "__import__")):
                    name = _literal(first)
                    yield name and _absolute(name, package), True


def _absolute(name: str, package: str) -> str:
    relative = name.lstrip(".")
    level = len(name) - len(relative)
    parent = package.rsplit(".", level - 1)[0] if level else ""
    return ".".join(filter(None, (parent, relative)))
