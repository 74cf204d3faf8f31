"""The command that runs one of our modules in a child process."""

import sys
from pathlib import Path

PACKAGES = ("protocol", "module_agent", "plant_server", "decmesh")
ROOT = Path(__file__).resolve().parents[2]


def module_command(module: str, *arguments: str) -> list[str]:
    """Return `python -m module`, which must not import a user's file in place of our packages.

    `-m` searches the working directory first. `-P` turns that off, but only where it is needed,
    because custom controllers may import from there.
    """
    flags = ["-P"] if _hides_a_package() else []
    return [sys.executable, *flags, "-m", module, *arguments]


def _hides_a_package() -> bool:
    """Whether the working directory has a module that Python would prefer to one of ours."""
    try:
        folder = Path.cwd()
        if folder == ROOT:
            return False
        # A folder without `__init__.py` is preferred only to an editable installation.
        editable = all(Path(entry).resolve() != ROOT for entry in sys.path)
        endings = (".py", "" if editable else "/__init__.py")
        return any((folder / (name + end)).exists() for name in PACKAGES for end in endings)
    except OSError:
        return False
