"""Detection of other modules that shadow decmesh's top-level packages.

The check never executes any code of the shadowing module.
"""

import sys
from importlib.util import find_spec
from pathlib import Path

BOARD_NAMES = ("protocol", "module_agent")
NAMES = (*BOARD_NAMES, "plant_server")
LANDMARKS = {
    "protocol": "wire/board_file.py",
    "module_agent": "firmware/board.py",
    "plant_server": "session/lockstep.py",
}
"""A file that identifies each of decmesh's packages."""
UNFIT = 9
"""A copy of `ExitCode.UNFIT`, whose package may be the one that is shadowed."""


def shadowed_packages(names: tuple[str, ...] = NAMES) -> dict[str, str]:
    """Return the location of each shadowing module by package name; "" for a missing package."""
    locations = {name: _locate(name) for name in names}
    return {
        name: location
        for name, location in locations.items()
        if not _is_decmesh_package(name, location)
    }


def shadowing_error(name: str, location: str) -> str:
    """Describe a package that is missing, or is shadowed by the module at `location`."""
    return "; ".join(shadowing_problem(name, location))


def shadowing_problem(name: str, location: str) -> tuple[str, str]:
    """Return the problem and the fix of `shadowing_error`."""
    if not location:
        return f"decmesh's package {name} is missing", "reinstall decmesh"
    path = Path(location)
    if path.stem != "__init__" and not path.is_dir():
        return f"the file {location} hides decmesh's package {name}", "rename it"
    folder = path if path.is_dir() else path.parent
    fix = (
        "rename that folder, run from another directory, or install decmesh in its own virtual"
        " environment"
    )
    return f"{folder} hides decmesh's package {name}", fix


def exit_if_shadowed() -> None:
    """Print an error and exit if one of decmesh's packages is shadowed or missing."""
    for name, location in shadowed_packages().items():
        print(shadowing_error(name, location), file=sys.stderr)
        sys.exit(UNFIT)


def _locate(name: str) -> str:
    """Return the file that an import would execute, else the package's folder, else ""."""
    spec = find_spec(name)
    if spec is None:
        return ""
    return spec.origin or next(iter(spec.submodule_search_locations or ()), "")


def _is_decmesh_package(name: str, location: str) -> bool:
    path = Path(location)
    return path.name == "__init__.py" and (path.parent / LANDMARKS[name]).is_file()
