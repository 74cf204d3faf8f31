"""Translate C++ symbols into the names that the source uses."""

import re
import shutil
import subprocess
from collections.abc import Iterable
from contextlib import suppress

PROGRAMS = ("arm-none-eabi-c++filt", "c++filt")
MANGLED = re.compile(r"_Z[\w.$]+", re.ASCII)
TIMEOUT_S = 30.0


def without_parameters(name: str) -> str:
    """Shorten a function name that another tool has demangled to the form of `demangled`."""
    name = name.replace("(anonymous namespace)::", "").partition(" [clone ")[0]
    head, depth = re.sub(r"(?<=\))( const| volatile| &&?)+$", "", name), 0
    for index in reversed(range(len(head) if head.endswith(")") else 0)):
        depth += (head[index] == ")") - (head[index] == "(")
        if depth == 0:
            return head[:index]
    return name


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
