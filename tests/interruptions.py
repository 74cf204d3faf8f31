"""Ctrl-C at an exact point of a command, on a machine of any speed.

This works in commands that `tests/commands.py` forks, and in their own forks.
"""

import os
import signal
from functools import wraps
from itertools import count
from pkgutil import resolve_name

VARIABLE = "TEST_INTERRUPTION"


def interrupting(function: str, call: int) -> dict[str, str]:
    """Return an environment that interrupts a command before a call of a function, from 1."""
    return {**os.environ, VARIABLE: f"{function} {call}"}


def install_interruption() -> None:
    """In a command's process, wrap the function that the environment names, if any."""
    if VARIABLE not in os.environ:
        return
    path, call = os.environ[VARIABLE].split()
    owner_path, _, name = path.rpartition(".")
    owner = resolve_name(owner_path)
    function, command_pid, calls = getattr(owner, name), os.getpid(), count(1)

    @wraps(function)
    def interrupted(*arguments: object, **options: object) -> object:
        if next(calls) == int(call):
            os.kill(command_pid, signal.SIGINT)
            if os.getpid() != command_pid:
                signal.pause()  # A worker's result must not overtake the signal.
        return function(*arguments, **options)

    setattr(owner, name, interrupted)
