"""Becomes another program, which the system ends when whoever started it is gone.

    python leash.py PROGRAM ARGUMENT ...

A board of ours ends when its standard input does. Others' programs need not know of that: Linux
sends them a signal instead. Elsewhere they end when they find that their plant is gone.
"""

import ctypes
import os
import signal
import sys

PR_SET_PDEATHSIG = 1


def main() -> None:
    """Put on the leash, and become the program."""
    parent = os.getppid()
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    if os.getppid() != parent:
        sys.exit("the launcher exited before the board program started")
    program = sys.argv[1]
    try:
        os.execv(program, sys.argv[1:])  # noqa: S606 - the arguments are a list
    except OSError as error:
        sys.exit(f"cannot start {program}: {error.strerror}")


if __name__ == "__main__":
    main()
