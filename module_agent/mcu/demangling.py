"""Translate C++ symbols into the names that the source uses."""

import re
import shutil
import subprocess
from collections.abc import Iterable
from contextlib import suppress

PROGRAMS = ("arm-none-eabi-c++filt", "c++filt")
MANGLED = re.compile(r"_Z[\w.$]+", re.ASCII)
TIMEOUT_S = 30.0


def demangled(symbols: Iterable[str]) -> dict[str, str]:
    """Return the qualified name of each C++ symbol, without parameters; none without binutils."""
    mangled = sorted(filter(MANGLED.fullmatch, symbols))
    for program in filter(None, map(shutil.which, PROGRAMS if mangled else ())):
        with suppress(OSError, ValueError, subprocess.SubprocessError):
            names = subprocess.check_output(
                [program, "--no-params", "--no-strip-underscore"],
                input="\n".join(mangled) + "\n",
                stderr=subprocess.DEVNULL,
                encoding="ascii",
                timeout=TIMEOUT_S,
            )
            lines = names.replace("(anonymous namespace)::", "").splitlines()
            return dict(zip(mangled, lines, strict=True))
    return {}
