"""Collects, in an in-process run, the reports that the processes of firmware boards would send."""

from collections.abc import Iterator, Mapping, Sequence

from module_agent.firmware.firmware import Firmware
from module_agent.process.log_display import LogDisplay
from protocol.robot.scenario import Scenario
from protocol.wire.frames import encode

BoardFrames = Iterator[tuple[int, bytes]]
"""Frames, each with the board that sends it."""


class TwinReports:
    """The reports of boards with C code. If `active`, collect them after every tick or block."""

    def __init__(
        self,
        scenario: Scenario,
        boards: Sequence[Firmware | None],
        displays: Mapping[str, LogDisplay] | None = None,
    ) -> None:
        """Keep a reference to `boards`, the run's own list, which changes with every plug.

        `displays` has those of the joints whose log the caller also prints to.
        """
        self._boards, self._emulated = boards, sorted(scenario.emulated)
        logging = range(len(boards)) if scenario.has_host_logs else self._emulated
        self.active = bool(logging)
        by_joint = {joint: LogDisplay(joint) for joint in scenario.joints} | dict(displays or {})
        self._displays = {board: by_joint[scenario.joints[board]] for board in logging}
        self._custom_links = [
            (receiver, scenario.adjacency[receiver].index(sender))
            for sender in map(scenario.joints.index, scenario.rig.firmware)
            if sender in scenario.external
            for receiver in scenario.adjacency[sender]
        ]

    def loads(self, *, final: bool = False) -> BoardFrames:
        """Yield the `Mcu` frames that are due; at the end of the run, also incomplete ones."""
        for board in self._emulated:
            firmware = self._boards[board]
            if firmware is not None and (frame := firmware.load_report(final=final)):
                yield board, frame

    def logs(self, *, final: bool = False) -> BoardFrames:
        """Print the new lines of the boards' logs, and yield their `Log` frames."""
        for board, display in self._displays.items():
            firmware = self._boards[board]
            if firmware is not None and (lines := firmware.log_reports(final=final)):
                display.show(lines, faulted=firmware.fault is not None)
                yield from ((board, encode(line)) for line in lines)

    def forwarded(self) -> BoardFrames:
        """Yield the link frames received from custom ELF files, which a replay cannot compute."""
        for board, link in self._custom_links:
            if (firmware := self._boards[board]) is not None:
                yield from ((board, encode(frame)) for frame in firmware.received_frames(link))
