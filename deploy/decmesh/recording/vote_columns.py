"""The optional vote fields of torque frames, for blocks of the native loop, which omit them.

A board publishes one vote per epoch and round. Each of its torque frames names that epoch and
round, even if the board is late, so the fields can be looked up in the board's own list of votes.
"""

from collections import deque
from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from decmesh.recording.election_traffic import ElectionTrafficBuilder
from decmesh.tabular.columns import Integers
from module_agent.firmware.calling_board import CallingBoard
from module_agent.firmware.firmware import Firmware
from protocol.wire.frames import NO_ESTIMATE, TorqueFrame

DETAIL_TYPE = np.dtype(
    [("silent", int), ("estimate", float), ("tolerance", float), ("payload_length", int)]
)
PLAIN = (0, np.nan, NO_ESTIMATE, 0)
"""The details of a vote that uses no optional field."""
KEY_FIELDS = ["incarnation", "epoch", "round"]


class VoteDetails:
    """Collects the votes of a run's boards. `boards` is the run's own list, which changes."""

    def __init__(self, boards: Sequence[Firmware | None]) -> None:
        self._boards = boards
        self._known: list[dict[tuple[int, int, int], tuple[Any, ...]]] = [{} for _ in boards]

    def collect(self) -> None:
        """Take the boards' new votes. Call it after each block, and after each Python tick."""
        for board, known in zip(self._boards, self._known, strict=True):
            if isinstance(board, CallingBoard):
                votes, board.votes = board.votes, deque()
                for vote in votes:
                    agreement = PLAIN[1:3] if vote.estimate is None else vote[-2:]
                    key = board.incarnation, vote.epoch, vote.round
                    known[key] = vote.silent, *agreement, len(vote.payload)

    def add_frames(self, frames: Sequence[TorqueFrame | None]) -> None:
        """Take the votes of a Python tick, in which boards of any kind may have run."""
        for frame, known in zip(frames, self._known, strict=True):
            if frame is not None:
                estimate = np.nan if frame.tolerance < 0.0 else frame.estimate
                key = frame.incarnation, frame.epoch, frame.round
                known[key] = frame.silent, estimate, frame.tolerance, len(frame.payload)

    def of(self, frames: NDArray[Any]) -> NDArray[Any]:
        """Return the details of the frames of all ticks since the previous call, (T, N)."""
        details = np.full(frames.shape, np.array(PLAIN, DETAIL_TYPE))
        for board, known in enumerate(self._known):
            if not known or not len(frames):
                continue
            keys = frames[KEY_FIELDS][:, board]
            starts = np.flatnonzero(np.append(True, keys[1:] != keys[:-1]))
            distinct = keys[starts].tolist()
            rows = np.array([known.get(key, PLAIN) for key in distinct], DETAIL_TYPE)
            details[:, board] = np.repeat(rows, np.diff(starts, append=len(keys)))
            self._known[board] = {key: row for key, row in known.items() if key >= distinct[-1]}
        return details


class VoteTrafficBuilder(ElectionTrafficBuilder):
    """Counts the traffic of a wired election whose votes can be silent or have a payload."""

    _details: NDArray[Any]
    _payload_length = 0

    def add_votes(self, first_tick: int, frames: NDArray[Any], details: NDArray[Any]) -> None:
        """Like `add_frames`, with the result of `VoteDetails.of`."""
        self._details = details
        self.add_frames(first_tick, frames)

    def _wired_traffic(
        self, frames: NDArray[Any], rows: Integers, boards: Integers
    ) -> tuple[Integers, Integers]:
        details = self._details[rows, boards]
        messages, size = np.zeros((2, len(rows)), np.int64)
        for length in np.unique(details["payload_length"]).tolist():
            self._payload_length = length
            sent = (details["payload_length"] == length) & (details["silent"] == 0)
            messages[sent], size[sent] = super()._wired_traffic(frames, rows[sent], boards[sent])
        return messages, size

    def _payload(self, frame: TorqueFrame) -> tuple[float, ...]:  # noqa: ARG002 - blocks omit it
        return (0.0,) * self._payload_length
