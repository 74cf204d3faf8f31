"""Keeps commands reliable when observations travel as datagrams.

A command reaches its board inside one observation, and a board ignores an observation older than
its latest. So that observation uses the stream, and so do the following ones, which could otherwise
overtake it. Datagrams resume when the board's trace shows that the command has arrived.
"""

from protocol.wire.frames import Observation, decode


class CommandDelivery:
    """Tracks the latest command sent to each board."""

    def __init__(self) -> None:
        self._command_ticks: dict[int, int] = {}

    def needs_stream(self, board: int, observation: bytes, confirmed_tick: int) -> bool:
        """Return whether an observation needs the stream, given the board's latest confirmation."""
        frame = decode(Observation, observation)
        if frame.command:
            self._command_ticks[board] = frame.tick
        return confirmed_tick < self._command_ticks.get(board, confirmed_tick)
