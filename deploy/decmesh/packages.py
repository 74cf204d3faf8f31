"""Whether the packages that Python finds under our names are those of decmesh.

Rule: nothing of a stranger's package is executed to find out.
"""

import sys
from importlib.util import find_spec
from pathlib import Path

BOARD_NAMES = ("protocol", "module_agent")
NAMES = (*BOARD_NAMES, "plant_server")
LANDMARKS = {
    "protocol": "wire/board_file.py",
    "module_agent": "firmware/election.py",
    "plant_server": "session/lockstep.py",
}
"""A file by which each of our packages is recognised."""
UNFIT = 9
"""`ExitCode.UNFIT`, which cannot be imported from a package that may be a stranger's."""


def strangers(names: tuple[str, ...] = NAMES) -> dict[str, str]:
    """Of each of our names that somebody else's package has, or nobody's: where that lies."""
    found = {name: _place(name) for name in names}
    return {name: place for name, place in found.items() if not _is_ours(name, place)}


def complaint(name: str, place: str) -> str:
    """Describe a package that is missing, or is shadowed by the module at `place`."""
    if not place:
        return f"decmesh's package {name} is missing; reinstall decmesh"
    path = Path(place)
    if path.stem != "__init__" and not path.is_dir():
        return f"the file {place} hides decmesh's package {name}; rename it"
    folder = path if path.is_dir() else path.parent
    return (
        f"{folder} hides decmesh's package {name}; rename that folder, run from"
        " another directory, or install decmesh in its own virtual environment"
    )


def insist_on_ours() -> None:
    """End this process with one line if a stranger's package stands in the place of one of ours."""
    for name, place in strangers().items():
        print(complaint(name, place), file=sys.stderr)
        sys.exit(UNFIT)


def _place(name: str) -> str:
    """Return the file that an import would execute, else the package's folder, else ""."""
    spec = find_spec(name)
    if spec is None:
        return ""
    return spec.origin or next(iter(spec.submodule_search_locations or ()), "")


def _is_ours(name: str, place: str) -> bool:
    path = Path(place)
    return path.name == "__init__.py" and (path.parent / LANDMARKS[name]).is_file()
