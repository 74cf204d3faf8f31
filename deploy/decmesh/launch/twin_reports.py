"""Collects, in an in-process run, the reports that emulated boards' processes would send."""

from collections.abc import Iterator, Sequence

from module_agent.firmware.firmware import Firmware
from protocol.robot.scenario import Scenario
from protocol.wire.frames import encode

BoardFrames = Iterator[tuple[int, bytes]]
"""Frames, each with the board that sends it."""


class TwinReports:
    """The reports of emulated boards. Call `loads` and `forwarded` after every tick."""

    def __init__(self, scenario: Scenario, boards: Sequence[Firmware | None]) -> None:
        """Keep a reference to `boards`, the run's own list, which changes with every plug."""
        self._boards, self._emulated = boards, sorted(scenario.emulated)
        self._custom_links = [
            (receiver, scenario.adjacency[receiver].index(sender))
            for sender in map(scenario.joints.index, scenario.rig.firmware)
            for receiver in scenario.adjacency[sender]
        ]

    def loads(self, *, final: bool = False) -> BoardFrames:
        """Yield the `Mcu` frames that are due; at the end of the run, also incomplete ones."""
        for board in self._emulated:
            firmware = self._boards[board]
            if firmware is not None and (frame := firmware.load_report(final=final)):
                yield board, frame

    def forwarded(self) -> BoardFrames:
        """Yield the link frames received from custom ELF files, which a replay cannot compute."""
        for board, link in self._custom_links:
            if (firmware := self._boards[board]) is not None:
                yield from ((board, encode(frame)) for frame in firmware.received_frames(link))
