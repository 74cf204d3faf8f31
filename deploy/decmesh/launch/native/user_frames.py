"""The frames of step boards as rows of a table."""

from collections.abc import Iterable
from struct import Struct

from protocol.wire.frames import TorqueFrame
from protocol.wire.user_frames import USER_DATA_BYTES_MAX, UserFrame

FRAME_ROW = Struct(f"3qII{USER_DATA_BYTES_MAX}s")
"""Sending tick, sender, place among that tick's frames, identifier, size and data."""


def frame_row(tick: int, sender: int, place: int, frame: UserFrame) -> bytes:
    """Pack one frame."""
    return FRAME_ROW.pack(tick, sender, place, frame.identifier, len(frame.data), frame.data)


def sent_frames(answers: Iterable[TorqueFrame | None]) -> bytearray:
    """Pack the user frames in the torque frames of all boards."""
    return bytearray().join(
        frame_row(answer.tick, sender, place, frame)
        for sender, answer in enumerate(answers)
        if answer is not None
        for place, frame in enumerate(answer.frames)
    )
