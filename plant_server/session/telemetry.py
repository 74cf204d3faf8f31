"""Telemetry: what boards tell of themselves besides their torques. Nothing here moves the body.

Rule 1: a board counts since its admission, so another incarnation begins anew.
Rule 2: of a board that has failed, the first report counts; it is an event of the tick in which its
        last part came, which in lockstep is the tick in which the board failed.
Rule 3: no tick waits for it: answers are gone through many at one go, or when somebody asks.
"""

from collections import Counter
from itertools import groupby
from operator import attrgetter
from typing import NamedTuple

from plant_server.session.board_frames import checked_frame
from protocol.robot.states import COUNTERS, Counters, FaultCode
from protocol.wire.frames import Fault, ProtocolError, Reason, TorqueFrame

ROUNDS_KEPT_MAX = 32
"""Rounds of an election that are kept of each board: enough for a chain of as many boards."""
UNREAD_MAX = 32
_count, _round = attrgetter("counter", "counted"), attrgetter("epoch", "round")
_uses, _heard_mask = attrgetter("links"), attrgetter("heard_mask")


class Failure(NamedTuple):
    """What has put a board out of action."""

    code: FaultCode
    text: str

    def __str__(self) -> str:
        what = self.text.partition("\n")[0]
        return f"fault {self.code} ({self.code.title}), {what}"


class Telemetry:
    """Of all boards of one body."""

    def __init__(self, size: int) -> None:
        self.failures: list[Failure | None] = [None] * size
        self.refused = [Counter[Reason]() for _ in range(size)]
        """Frames of each board that the plant has refused, since the run began."""
        self._unread: list[list[TorqueFrame]] = [[] for _ in range(size)]
        self._counted: list[dict[int, int]] = [{} for _ in range(size)]
        self._rounds: list[list[TorqueFrame]] = [[] for _ in range(size)]
        self._heard = [Counter[int]() for _ in range(size)]
        self._parts: list[list[str]] = [[] for _ in range(size)]

    def forget(self, board: int) -> None:
        """Begin anew with another incarnation."""
        self._read(board)
        self.failures[board] = None
        self._counted[board] = {}
        self._rounds[board] = []
        self._parts[board] = []

    def take(self, board: int, frame: TorqueFrame) -> None:
        """Know what an answer says besides its torque."""
        unread = self._unread[board]
        unread.append(frame)
        if len(unread) >= UNREAD_MAX:
            self._read(board)

    def counters(self, board: int) -> Counters:
        """What a board counts, as far as it has reported."""
        self._read(board)
        return Counters(*(self._counted[board].get(i, 0) for i in range(len(COUNTERS))))

    def rounds(self, board: int) -> list[TorqueFrame]:
        """A board's first frame of each round of the election that it is in."""
        self._read(board)
        return self._rounds[board]

    def heard(self, board: int, link: int) -> int:
        """Frames of a link that were used since the run began: one in each tick, if all came."""
        self._read(board)
        return self._heard[board][link]

    def _read(self, board: int) -> None:
        frames, self._unread[board] = self._unread[board], []
        self._counted[board].update(map(_count, frames))
        for link, uses in enumerate(zip(*map(_uses, frames), strict=True)):
            self._heard[board][link] += sum(map(int.bit_count, map(_heard_mask, uses)))
        for _, alike in groupby(frames, _round):
            frame, rounds = next(alike), self._rounds[board]
            if not rounds or rounds[-1].epoch != frame.epoch:
                self._rounds[board] = [frame]
            elif rounds[-1].round != frame.round and len(rounds) <= ROUNDS_KEPT_MAX:
                rounds.append(frame)

    def report(
        self, board: int, payload: bytes, *, run_id: int, incarnation: int, tick: int | None
    ) -> Failure | None:
        """Take one part of a report; the whole, when it was the last. Raises `ProtocolError`.

        `tick` is the only one of which it may be; None: any, for the plant waits for nobody.
        """
        frame = checked_frame(Fault, payload, run_id, incarnation or None, tick)
        if not frame.text.replace("\n", "").isprintable():
            raise ProtocolError(Reason.RANGE, "the text contains unprintable characters")
        if frame.part >= frame.parts:
            raise ProtocolError(Reason.RANGE, f"part {frame.part} of {frame.parts}")
        parts = self._parts[board]
        if self.failures[board] is not None or frame.part != len(parts):
            return None
        parts.append(frame.text)
        if len(parts) < frame.parts:
            return None
        failure = self.failures[board] = Failure(FaultCode(frame.code), "".join(parts))
        return failure
