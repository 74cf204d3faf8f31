"""Measures how long each board has been silent in the open tick. The caller supplies the time.

Each board has its own timer, which messages from other boards or from clients do not reset.
"""

from collections.abc import Iterable


class Silence:
    """The silence timers of one plant's boards."""

    def __init__(self) -> None:
        self.opened_s = 0.0
        self._reset_s: dict[int, float] = {}

    def begin(self, now_s: float) -> None:
        """Restart all timers when a tick is opened."""
        self.opened_s = now_s
        self._reset_s.clear()

    def reset(self, board: int, now_s: float) -> None:
        """Restart a board's timer after a sign of life or an updated observation."""
        self._reset_s[board] = now_s

    def longer_than(self, timeout_s: float, boards: Iterable[int], now_s: float) -> list[int]:
        """Return those of `boards` that have been silent for at least the timeout."""
        return [
            board
            for board in boards
            if now_s - self._reset_s.get(board, self.opened_s) >= timeout_s
        ]
