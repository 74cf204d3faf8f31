"""Task functions for worker processes, in a module that is cheap to import."""

import os
import signal
import sys
from pathlib import Path


def square(number: int) -> int:
    return number * number


def die(number: int) -> int:
    if number == 3:
        os.kill(os.getpid(), signal.SIGKILL)
    return number


def die_once(task: tuple[Path, int]) -> int:
    """Kill the first worker that runs task 3, but not the second."""
    folder, number = task
    if number == 3 and not (folder / "died").exists():
        (folder / "died").touch()
        os.kill(os.getpid(), signal.SIGKILL)
    return number


def has_attribute(name: str, _task: object) -> bool:
    return hasattr(sys, name)
