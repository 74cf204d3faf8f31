"""Distinguishes a crash of a launched board from its unplug, under `--hot-plug`. No I/O.

The plant sees only that a board has left. The launcher knows the exit code, and its report can
arrive before or after that. A board that has lost its connection, but still runs, gets no report.
"""

REPORT_WITHIN_S = 2.0
"""The time for a board that has left to exit, and for the launcher to report that."""


class ExitReports:
    """The launcher's reports on the current process of each board."""

    def __init__(self) -> None:
        self.crashes: dict[int, str] = {}
        """The cause of each crash that is not yet recorded as a death."""
        self._reported: set[int] = set()
        self._due_s: dict[int, float] = {}

    def expect(self, board: int, now_s: float) -> None:
        """Note that a launched board has left."""
        if board not in self._reported:
            self._due_s[board] = now_s + REPORT_WITHIN_S

    def add(self, board: int, crash: str | None) -> bool:
        """Note the report of an exit; return whether the board had left before it."""
        self._reported.add(board)
        if crash is not None:
            self.crashes[board] = crash
        return self._due_s.pop(board, None) is not None

    def restart(self, board: int) -> None:
        """Note that a board gets a new process. The launcher no longer reports the old one."""
        self._reported.discard(board)
        self._due_s.pop(board, None)

    def is_due(self, now_s: float) -> bool:
        """Return whether a report is still worth waiting for."""
        return any(now_s < due_s for due_s in self._due_s.values())
