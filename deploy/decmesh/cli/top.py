"""The command `decmesh top`: a running robot in a terminal, refreshed."""

import os
import select
import sys
import termios
import time
import tty
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from rich.console import Group
from rich.live import Live

from decmesh.cli.control.faults import RigOption
from decmesh.cli.terminal import out
from decmesh.failure import FailedError
from decmesh.launch.status import status_shown
from protocol.process.exit_codes import ExitCode

REFRESH_EVERY_S = 0.25
QUIT = (b"q", b"Q", b"\x1b")


def top(rig: RigOption = None) -> None:
    """Monitor boards, links and rates in the terminal; press q to quit.

    For a graphical view, use `decmesh live`.

    Example: decmesh top
    """
    from decmesh.launch.control_client import (
        ControlClient,
        LiveError,
        find_rig,
    )

    if not (sys.stdin.isatty() and out.is_terminal):
        line = "top needs an interactive terminal; use decmesh status in scripts"
        raise FailedError(ExitCode.BAD_INPUT, line)
    with ControlClient(find_rig(rig)) as terminal:
        before, before_s = terminal.status(), time.monotonic()
        with _keys() as pressed, Live(console=out, screen=True, auto_refresh=False) as screen:
            while pressed(REFRESH_EVERY_S) not in QUIT:
                try:
                    now, now_s = terminal.status(), time.monotonic()
                except LiveError:
                    break
                rate = (now["tick"] - before["tick"]) / (now_s - before_s)
                screen.update(shown(now, rate), refresh=True)
                before, before_s = now, now_s
            else:
                return
    out.print("The run is over.")


def shown(now: dict[str, Any], ticks_per_s: float) -> Group:
    """A robot, and how fast it goes."""
    speed = "paused" if now["held"] else f"{ticks_per_s:,.0f} ticks/s"
    return Group(f"{speed}; press q to quit", *status_shown(now))


@contextmanager
def _keys() -> Iterator[Any]:
    """Yield what waits for a key, for so many seconds at most; none is echoed meanwhile."""
    descriptor = sys.stdin.fileno()
    before = termios.tcgetattr(descriptor)

    def pressed(within_s: float) -> bytes:
        ready, _, _ = select.select([descriptor], [], [], within_s)
        return os.read(descriptor, 1) if ready else b""

    try:
        tty.setcbreak(descriptor)
        yield pressed
    finally:
        termios.tcsetattr(descriptor, termios.TCSADRAIN, before)
