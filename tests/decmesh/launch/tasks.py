"""Work for other processes, which need load nothing else for it."""

import os
import signal
from pathlib import Path


def square(number: int) -> int:
    return number * number


def die(number: int) -> int:
    if number == 3:
        os.kill(os.getpid(), signal.SIGKILL)
    return number


def die_once(piece: tuple[Path, int]) -> int:
    """Of one piece the first worker dies, and the second does not."""
    folder, number = piece
    if number == 3 and not (folder / "died").exists():
        (folder / "died").touch()
        os.kill(os.getpid(), signal.SIGKILL)
    return number
