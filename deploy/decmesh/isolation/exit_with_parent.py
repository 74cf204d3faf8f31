"""A wrapper that executes a program so that the kernel kills it when its parent exits.

    python exit_with_parent.py PROGRAM ARGUMENT ...

A built-in board exits when its standard input closes. External programs need not follow that
convention, because Linux sends them SIGKILL. On other systems they exit when they detect that the
plant is gone.
"""

import ctypes
import os
import signal
import sys

PR_SET_PDEATHSIG = 1


def request_kill() -> None:
    """Let Linux kill this process when the thread that started it ends, whatever it is doing."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def main() -> None:
    """Request the parent-death signal, then replace this process with the program."""
    parent = os.getppid()
    request_kill()
    if os.getppid() != parent:
        sys.exit("the launcher exited before the board program started")
    program = sys.argv[1]
    try:
        os.execv(program, sys.argv[1:])  # noqa: S606 - the arguments are a list
    except OSError as error:
        sys.exit(f"cannot start {program}: {error.strerror}")


if __name__ == "__main__":
    main()
