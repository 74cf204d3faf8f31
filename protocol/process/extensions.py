"""The C extensions of a deployed folder. Its `start` runs this module with `board` or `plant`.

1. It calls the compiler directly, because a host may have neither setuptools nor a network.
2. A binary is valid only beside the checksum of its sources. A folder that is copied over an older
   one leaves the host's own binaries in place, and they would run the former code.
3. A process whose extensions cannot be built runs in Python, with the same results.
"""

import ctypes
import json
import os
import shlex
import shutil
import subprocess
import sys
import sysconfig
import zlib
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from protocol.process.interpreter import ROOT
from protocol.process.os_errors import run_main

RECIPES = Path("protocol", "process", "extensions.json")
"""Generated from `pyproject.toml`, which an installation lacks."""
BOARD = ("module_agent.firmware.board_core", "protocol.arithmetic.portable_core")
NEEDED = {
    "board": BOARD,
    "plant": (*BOARD, "plant_server.body.body_core", "plant_server.native.loop_core"),
}
"""The plant's host also simulates boards, to complete the recording and for a follow-up."""


class Extension(NamedTuple):
    """An extension module in the folder `root`, and how to build it there."""

    root: Path
    name: str
    sources: list[str]
    headers: list[str]
    flags: list[str]

    @property
    def binary(self) -> Path:
        """The file that this Python imports."""
        return self.root / f"{self.name.replace('.', '/')}{sysconfig.get_config_var('EXT_SUFFIX')}"

    @property
    def stamp(self) -> Path:
        """The file with the `checksum` from which the binary was built."""
        return self.binary.with_suffix(".sources")

    def checksum(self) -> bytes:
        """Return the checksum of the present flags, sources and headers. Raises OSError."""
        checksum = zlib.crc32(ascii(self.flags).encode())
        for file in (*self.sources, *self.headers):
            checksum = zlib.crc32((self.root / file).read_bytes(), checksum)
        return b"%08x\n" % checksum


def needed_extensions(role: str, root: Path) -> list[Extension]:
    """Return the extensions of a board or plant in a folder with their sources."""
    recipes = json.loads((ROOT / RECIPES).read_bytes())
    return [Extension(root, name, **recipes[name]) for name in NEEDED[role]]


def ship(role: str, folder: Path) -> None:
    """Copy this machine's extensions to a host's folder. Raises OSError."""
    for extension in needed_extensions(role, folder):
        if (installed := extension._replace(root=ROOT).binary).exists():
            shutil.copy2(installed, extension.binary)
            extension.stamp.write_bytes(extension.checksum())


def update(role: str) -> int:
    """Rebuild the unusable extensions. Raises OSError if an outdated one cannot be deleted."""
    unusable = [each for each in needed_extensions(role, ROOT) if not _is_usable(each)]
    for extension in unusable:
        # On a read-only file system, deleting even a missing file is an error.
        for file in filter(Path.exists, (extension.stamp, extension.binary)):
            file.unlink()
    try:
        problem = _build(unusable) if unusable else None
    except OSError as error:
        problem = f"cannot build the C extensions: {error}"
    if problem:
        effect = "which is slower and ignores edits of the C files"
        print(f"note: this {role} runs in Python, {effect}; {problem}", file=sys.stderr)
    return 0


def _is_usable(extension: Extension) -> bool:
    try:
        is_current = extension.stamp.read_bytes() == extension.checksum()
        return is_current and bool(ctypes.CDLL(str(extension.binary)))
    except OSError:
        return False


def _build(extensions: Sequence[Extension]) -> str | None:
    """Build extensions; return the remedy if that fails. Raises OSError."""
    compiler = shlex.split(os.environ.get("CC", "")) or [shutil.which("cc") or "gcc"]
    include = sysconfig.get_path("include")
    if not (shutil.which(compiler[0]) and Path(include, "Python.h").exists()):
        return "install a C compiler and Python's headers (on Debian: build-essential python3-dev)"
    # Python's own CFLAGS can suit another compiler. These are the ones that affect the code.
    flags = ["-DNDEBUG", "-fwrapv", "-fPIC", f"-I{include}"]
    flags += (
        ["-bundle", "-undefined", "dynamic_lookup"] if sys.platform == "darwin" else ["-shared"]
    )
    with (ROOT / "build.log").open("wb") as log:
        print("compiling the C extensions for this host, which can take minutes", file=sys.stderr)
        for each in extensions:
            command = [*compiler, *flags, *each.flags, *each.sources, "-o", str(each.binary)]
            if subprocess.call(command, cwd=ROOT, stderr=log):
                each.binary.unlink(missing_ok=True)
                return f"the compiler failed, see {log.name}"
            each.stamp.write_bytes(each.checksum())
    return None


if __name__ == "__main__":
    run_main(lambda: update(sys.argv[1]))
