"""Find the other programs that have a device open."""

import os
from contextlib import suppress
from pathlib import Path


def other_programs(device: Path) -> list[str]:
    """Return their names. Only Linux lists them, and only those that this user may inspect."""
    names = set()
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if int(process.name) != os.getpid() and _has_open(process, device):
                names.add((process / "comm").read_bytes().decode(errors="replace").strip())
    return sorted(names)


def _has_open(process: Path, device: Path) -> bool:
    for descriptor in (process / "fd").iterdir():
        with suppress(OSError):  # It may have been closed meanwhile.
            if descriptor.readlink() == device:
                return True
    return False
