"""The value of CC with which undefined behaviour in C code stops its board.

GCC and Clang each reject flags of the other, and old versions lack some. A name such as `cc` shows
neither kind nor version, so the user's compiler is tried with each flag.
"""

import os
import shlex
from collections.abc import Sequence
from pathlib import Path

from module_agent.mcu.compiler import HOST, Compilation
from module_agent.mcu.cores import McuError

REQUIRED = ("-fsanitize=undefined,float-cast-overflow", "-fsanitize-undefined-trap-on-error")
"""The checks trap, and so need no library at run time."""
REFINEMENTS = (
    # By default, the last array of a struct counts as unbounded.
    ("-fsanitize=bounds-strict",),  # GCC
    ("-fstrict-flex-arrays=1",),  # Clang
    # The optimiser merges the traps of a function, after which a failure names a wrong line.
    ("-fno-crossjumping", "-fno-tree-tail-merge"),  # GCC
    ("-fno-sanitize-merge",),  # Clang
    # A trap's reason would take the place of its function and line.
    ("-fno-sanitize-debug-trap-reasons",),  # Clang
)


def sanitizing_compiler() -> str | None:
    """Return the user's compiler with the flags that it accepts; None if it has no sanitizer."""
    command = shlex.split(os.environ.get("CC", "")) or ["cc"]
    for flags in (REQUIRED, *REFINEMENTS):
        extended = [*command, *(flag for flag in flags if flag not in command)]
        if _compiles(extended):
            command = extended
        elif flags is REQUIRED:
            return None
    return shlex.join(command)


def _compiles(command: Sequence[str]) -> bool:
    """Clang only warns of some flags that it ignores, so a warning counts as a rejection."""
    probe = Compilation(tuple(command), ("-Werror", "-fsyntax-only"), (), (), Path(), HOST)
    try:
        return probe.run(["-x", "c", os.devnull]).returncode == 0
    except McuError:
        return False
