"""Boards that are other people's programs: in a replay they say again what was recorded of them.

Rule 1: nobody can compute what a foreign board says, so it is taken from the recording: its torque
        frames, its faults, and its link frames, which the neighbours that heard them have told.
Rule 2: our firmware lives through the same ticks in its place. It draws the faults of its links, so
        that every frame has its fate; and what it would have said is compared. Where that is the
        same to the bit, the foreign board is proved like one of ours.
"""

from typing import NamedTuple

from deploy.recording.answers import Pair, answer_values, crc_of, first_pair
from module_agent.firmware.firmware import Actuation, Firmware
from plant_server.session.record import TickRecord
from plant_server.spool.spool import PLANT, Spool
from protocol.process.streams import one_line
from protocol.wire.frames import LinkFrame, TorqueFrame, decode
from protocol.wire.trace import HeardFrame
from protocol.wire.trace_differences import decode_account

SHOWN_MAX = 120
"""Characters of a command."""


class SaidOn(NamedTuple):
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
        return f"tick {self.tick}: {what}: it {recorded!r}, ours {ours!r}"


class ForeignAccount(NamedTuple):
    """What a replay can say of a foreign board."""

    joint: str
    program: str
    proved: bool
    """All that it said is what ours says."""
    why: str
    """Else the first that is not, if it is known."""

    def __str__(self) -> str:
        """Name it as a line for people."""
        who = f"{self.joint}, another's program ({self.program}),"
        if self.proved:
            return f"proved: {who} said what our board says, to the bit"
        because = f"; ours says otherwise: {self.why}" if self.why else ""
        return f"played back: what {who} said is taken from the recording{because}"


def played_back(spool: Spool) -> list[ForeignAccount]:
    """The foreign boards of a run in which nothing of theirs is compared."""
    return [
        ForeignAccount(joint, one_line(" ".join(command))[:SHOWN_MAX], proved=False, why="")
        for joint, command in spool.scenario.rig.commands.items()
    ]


class ForeignBoards:
    """What the foreign boards of a recording have said."""

    def __init__(self, spool: Spool) -> None:
        self.boards = spool.scenario.foreign
        self.joints = spool.scenario.joints
        self.unlike: dict[int, Unlike] = {}
        """Boards that have said something that ours would not have."""
        self._heard = dict(_heard(spool)) if self.boards else {}
        self._accounts = played_back(spool)

    def accounts(self) -> list[ForeignAccount]:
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
            key = SaidOn(recorded.tick, board, firmware.incarnation, receiver)
            same = receipt.sent_crc == crc_of(own)
            links.append(own if same else self._heard.get(key, b""))
        return Actuation(torque, tuple(links))


def _heard(spool: Spool) -> "list[tuple[SaidOn, bytes]]":
    """Link frames that boards have told of, by when and to whom they were said."""
    found = []
    for receiver, payload in spool.realtime:
        told = None if receiver == PLANT else decode_account(payload)
        if isinstance(told, HeardFrame):
            frame = decode(LinkFrame, told.frame)
            key = SaidOn(frame.tick, told.sender, frame.incarnation, receiver)
            found.append((key, told.frame))
    return found
