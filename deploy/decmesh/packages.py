"""Whether the packages that Python finds under our four names are those of decmesh.

Rule: nothing of a stranger's package is executed to find out.
"""

import sys
from importlib.util import find_spec
from pathlib import Path

BOARD_NAMES = ("protocol", "module_agent")
NAMES = (*BOARD_NAMES, "plant_server", "deploy")
OURS = "decmesh"
"""A word that stands in the first lines of each of our packages."""
UNFIT = 9
"""`ExitCode.UNFIT`, which cannot be imported from a package that may be a stranger's."""


def strangers(names: tuple[str, ...] = NAMES) -> dict[str, str]:
    """Of each of our names that somebody else's package has, or nobody's: where that lies."""
    found = {name: _place(name) for name in names}
    return {name: place for name, place in found.items() if not _is_ours(place)}


def complaint(name: str, place: str) -> str:
    """Describe a package that is missing, or is shadowed by the module at `place`."""
    if not place:
        return f"decmesh's package {name} is missing; reinstall decmesh"
    if Path(place).stem != "__init__":
        return f"the file {place} hides decmesh's package {name}; rename it"
    return (
        f"{Path(place).parent} hides decmesh's package {name}; rename that folder, run from"
        " another directory, or install decmesh in its own virtual environment"
    )


def insist_on_ours() -> None:
    """End this process with one line if a stranger's package stands in the place of one of ours."""
    for name, place in strangers().items():
        print(complaint(name, place), file=sys.stderr)
        sys.exit(UNFIT)


def _place(name: str) -> str:
    """File that importing this package would execute; empty if there is none."""
    spec = find_spec(name)
    return "" if spec is None else spec.origin or ""


def _is_ours(place: str) -> bool:
    try:
        return OURS in Path(place).read_text(encoding="utf-8")
    except (OSError, ValueError):
        return False
