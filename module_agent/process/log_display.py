"""Prints a board's log in the terminal, at a rate that cannot slow down the run."""

from collections.abc import Sequence

from module_agent.firmware.board_log import PrintedLine
from protocol.process.streams import to_stderr
from protocol.wire.log import Log

FIRST_LINES = 1000
LINES_PER_S = 20
"""The limit after the first lines, per simulated second."""


def format_line(joint: str, time_s: float, text: str) -> str:
    """Return a log line as the terminal shows it."""
    return f"{joint}: [{time_s:.6f} s] {text}"


class LogDisplay:
    """The terminal output of one joint's log, on standard error."""

    def __init__(self, joint: str) -> None:
        self._joint = joint
        self._count = 0
        self._due_ns = 0
        self._previewed = 0

    def show(self, lines: Sequence[Log], *, faulted: bool) -> None:
        """Print a tick's lines. Those before a fault may explain it, so none is left out."""
        for line in lines[self._previewed :]:
            self._count += 1
            if self._count == FIRST_LINES + 1:
                to_stderr(
                    f"{self._joint}: showing only {LINES_PER_S} lines per simulated second from"
                    " here on; decmesh log prints all of a recording"
                )
            if faulted or self._count <= FIRST_LINES or line.time_ns >= self._due_ns:
                self._due_ns = line.time_ns + 1_000_000_000 // LINES_PER_S
                to_stderr(format_line(self._joint, line.time_ns / 1e9, line.text))
        self._previewed = max(0, self._previewed - len(lines))

    def preview(self, lines: Sequence[PrintedLine], tick_start_s: float | None) -> None:
        """Print the lines of an unfinished tick, or of the boot; `show` then skips them."""
        for offset_ns, text in lines[self._previewed :]:
            if tick_start_s is None:
                to_stderr(f"{self._joint}: [boot] {text}")
            else:
                to_stderr(format_line(self._joint, tick_start_s + offset_ns / 1e9, text))
        self._previewed = len(lines)
