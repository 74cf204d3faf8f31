"""The rejected frames that block the open tick, and whether waiting can still help.

One invalid frame proves nothing, because a slow board may yet send the valid one. A rejection is
final only if its reason is permanent and it is confirmed in `CONFIRMATIONS` of the plant's periodic
checks: the board has answered a retransmitted observation with an invalid frame again, or its
neighbour has reported again that it still waits.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from protocol.wire.rejections import PERMANENT, Rejection

CONFIRMATIONS = 3


class BlockingFrame(NamedTuple):
    """A rejected frame that keeps a board from completing the tick."""

    text: str
    is_reply: bool
    """Whether it is the board's torque frame, and not a link frame to it."""
    is_permanent: bool
    is_final: bool


class Rejections:
    """The rejections of one tick, by the board that cannot complete it."""

    def __init__(self, joints: Sequence[str]) -> None:
        self._joints = joints
        self._latest: dict[tuple[int, int], Rejection] = {}
        """By board and sender. A board is itself the sender of its torque frame."""
        self._confirmed: set[tuple[int, int]] = set()
        """The frames with a permanent rejection since the last check."""
        self._confirmations: Counter[tuple[int, int]] = Counter()

    def clear(self) -> None:
        """Forget all rejections, when a tick is closed."""
        if self._latest:
            self._latest, self._confirmed, self._confirmations = {}, set(), Counter()

    def add(self, board: int, sender: int, rejection: Rejection) -> None:
        """Note a rejected frame: the board's own torque frame, or a link frame to it."""
        self._latest[board, sender] = rejection
        if rejection.reason in PERMANENT:
            self._confirmed.add((board, sender))

    def check(self, late: Iterable[int], stalled: Mapping[int, int]) -> dict[int, BlockingFrame]:
        """Return the blocking frames of the late boards. `stalled` has the awaited neighbours."""
        self._confirmations.update(self._confirmed)
        self._confirmed.clear()
        return {
            board: self._blocking_frame(board, sender)
            for board in late
            # A board that has replied no longer waits, so its torque frame takes precedence.
            for sender in (stalled.get(board, board), board)
            if (board, sender) in self._latest
        }

    def _blocking_frame(self, board: int, sender: int) -> BlockingFrame:
        rejection = self._latest[board, sender]
        receiver, kind = (
            ("the plant", "torque") if sender == board else (self._joints[board], "link")
        )
        frame = f"the {kind} frame of {self._joints[sender]} ({rejection.reason})"
        is_permanent = rejection.reason in PERMANENT
        is_final = is_permanent and self._confirmations[board, sender] >= CONFIRMATIONS
        text = f"{receiver} rejected {frame}: {rejection.detail}"
        return BlockingFrame(text, sender == board, is_permanent, is_final)
