"""`decmesh top`: a continuously refreshed status display in the terminal."""

import os
import select
import sys
import termios
import time
import tty
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

from rich.console import Group
from rich.live import Live

from decmesh.cli.control.faults import RigOption
from decmesh.cli.terminal import out
from decmesh.failure import FailedError
from decmesh.launch.status import render_status
from protocol.process.exit_codes import ExitCode

if TYPE_CHECKING:
    from protocol.wire.status import RobotStatus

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
    with ControlClient(find_rig(rig)) as client:
        previous, previous_s = client.status(), time.monotonic()
        with (
            _key_reader() as read_key,
            Live(console=out, screen=True, auto_refresh=False) as screen,
        ):
            while read_key(REFRESH_EVERY_S) not in QUIT:
                try:
                    current, now_s = client.status(), time.monotonic()
                except LiveError:
                    break
                rate = (current.tick - previous.tick) / (now_s - previous_s)
                screen.update(render_screen(current, rate), refresh=True)
                previous, previous_s = current, now_s
            else:
                return
    out.print("The run is over.")


def render_screen(status: "RobotStatus", ticks_per_s: float) -> Group:
    """Render the status of a robot with its simulation speed."""
    speed = "paused" if status.paused else f"{ticks_per_s:,.0f} ticks/s"
    return Group(f"{speed}; press q to quit", *render_status(status))


@contextmanager
def _key_reader() -> Iterator[Any]:
    """Yield a function that waits for a key press with a timeout. Echo is off in the block."""
    descriptor = sys.stdin.fileno()
    saved_attributes = termios.tcgetattr(descriptor)

    def read_key(timeout_s: float) -> bytes:
        ready, _, _ = select.select([descriptor], [], [], timeout_s)
        return os.read(descriptor, 1) if ready else b""

    try:
        tty.setcbreak(descriptor)
        yield read_key
    finally:
        termios.tcsetattr(descriptor, termios.TCSADRAIN, saved_attributes)
