"""Boards that are other people's programs: in a replay they say again what was recorded of them.

Rule 1: nobody can compute what a foreign board says, so it is taken from the recording: its torque
        frames, its faults, and its link frames, which the neighbours that heard them have told.
Rule 2: our firmware lives through the same ticks in its place. It draws the faults of its links, so
        that every frame has its fate; and what it would have said is compared. Where that is the
        same to the bit, the foreign board is proved like one of ours.
"""

from collections.abc import Iterator
from typing import NamedTuple

from decmesh.recording.chunk import RecordChunk
from decmesh.recording.replay.torque_comparison import Pair, answer_values, crc_of, first_pair
from module_agent.firmware.firmware import Actuation, Firmware
from plant_server.session.record import TickRecord
from plant_server.spool.spool import Spool
from protocol.process.streams import one_line
from protocol.wire.frames import LinkFrame, TorqueFrame, decode
from protocol.wire.trace import HeardFrame

SHOWN_MAX = 120
"""Characters of a command."""


class FrameOrigin(NamedTuple):
    """When, by whom and to whom a link frame was said."""

    tick: int
    sender: int
    incarnation: int
    receiver: int


class Unlike(NamedTuple):
    """The first value that ours would have said otherwise."""

    tick: int
    value: Pair

    def __str__(self) -> str:
        """Name it as a line for people."""
        what, recorded, ours = self.value
        return f"tick {self.tick}: {what}: recorded {recorded!r}, built-in {ours!r}"


class ExternalBoardReport(NamedTuple):
    """What a replay can say of a foreign board."""

    joint: str
    program: str
    proved: bool
    """All that it said is what ours says."""
    why: str
    """Else the first that is not, if it is known."""

    def __str__(self) -> str:
        """Name it as a line for people."""
        board = f"the external board {self.joint} ({self.program})"
        if self.proved:
            return f"verified: {board} is bit-identical to the built-in board"
        because = f"; first difference from the built-in board: {self.why}" if self.why else ""
        return f"played back: the output of {board} is taken from the recording{because}"


def played_back(spool: Spool) -> list[ExternalBoardReport]:
    """The foreign boards of a run in which nothing of theirs is compared."""
    rig = spool.scenario.rig
    programs = {joint: " ".join(command) for joint, command in rig.commands.items()} | rig.firmware
    return [
        ExternalBoardReport(joint, one_line(program)[:SHOWN_MAX], proved=False, why="")
        for joint, program in programs.items()
    ]


class ExternalBoards:
    """What the foreign boards of a recording have said."""

    def __init__(self, spool: Spool) -> None:
        self.boards = spool.scenario.foreign
        self.joints = spool.scenario.joints
        self.unlike: dict[int, Unlike] = {}
        """Boards that have said something that ours would not have."""
        self._heard: dict[FrameOrigin, bytes] = {}
        self._accounts = played_back(spool)

    def preview(self, chunk: RecordChunk) -> None:
        """Take the forwarded link frames of a chunk, some time before it is replayed."""
        self._heard.update(forwarded_frames(chunk))

    def accounts(self) -> list[ExternalBoardReport]:
        """Which of them are proved, once all has been played."""
        accounts = []
        for account in self._accounts:
            unlike = self.unlike.get(self.joints.index(account.joint))
            why = "" if unlike is None else str(unlike)
            accounts.append(account._replace(proved=unlike is None, why=why))
        return accounts

    def said(self, firmware: Firmware, recorded: TickRecord, ours: Actuation) -> Actuation:
        """What was said in a tick in place of `ours`; a link frame that is not known is empty."""
        board = firmware.config.index
        torque = recorded.answers[board]
        if torque != ours.torque and board not in self.unlike:
            found = first_pair(answer_values(self.joints[board], torque, ours.torque))
            if found is not None:
                self.unlike[board] = Unlike(recorded.tick, found)
        receipts = decode(TorqueFrame, torque).links
        links = []
        for receiver, own, receipt in zip(
            firmware.config.neighbours, ours.links, receipts, strict=True
        ):
            key = FrameOrigin(recorded.tick, board, firmware.incarnation, receiver)
            forwarded = self._heard.pop(key, b"")
            links.append(own if receipt.sent_crc == crc_of(own) else forwarded)
        return Actuation(torque, tuple(links))


def forwarded_frames(chunk: RecordChunk) -> Iterator[tuple[FrameOrigin, bytes]]:
    """Yield the link frames that their receivers forwarded to the plant."""
    for receiver, report in chunk.traces:
        if isinstance(report, HeardFrame):
            frame = decode(LinkFrame, report.frame)
            yield FrameOrigin(frame.tick, report.sender, frame.incarnation, receiver), report.frame
