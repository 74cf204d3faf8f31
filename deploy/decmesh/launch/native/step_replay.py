"""The recorded outputs of step boards as a table for the C code, in place of their libraries.

The table has a `decmesh_outputs` for each tick and running board, without its unused frames. It
ends before the first output that this struct cannot hold exactly, so that Python replays that tick.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from math import isnan, nan
from struct import Struct, error

from module_agent.step.board import StepBoard
from module_agent.step.engine import StepOutputs
from module_agent.step.host_library import COUNT
from module_agent.step.layout import FRAME, STATUS

_FLOATS = Struct("<3f")


class KnownOutputs(ABC):
    """A `StepEngine` that runs no code, and knows its outputs in advance."""

    @abstractmethod
    def upcoming(self, ticks: range) -> Iterator[StepOutputs]:
        """Yield the outputs of consecutive ticks, up to the first tick that needs `step`.

        All frames of the run so far must have been queued at the time of a host library's frames.
        """

    @abstractmethod
    def discard(self, ticks: range) -> None:
        """Forget the outputs of ticks that the C code has run."""


def output_table(boards: Sequence[tuple[StepBoard, float]], ticks: range) -> bytearray:
    """Pack the outputs of running boards, each of which is given with its reference in rad."""
    columns = [_rows(board, reference_rad, ticks) for board, reference_rad in boards]
    return bytearray().join(map(b"".join, zip(*columns, strict=False)))


def _rows(board: StepBoard, reference_rad: float, ticks: range) -> Iterator[bytes]:
    assert isinstance(board.engine, KnownOutputs)
    for outputs in board.engine.upcoming(ticks):
        try:
            row = _row(outputs, reference_rad)
        except OverflowError, error:
            return
        if row is None:
            return
        yield row


def _row(outputs: StepOutputs, reference_rad: float) -> bytes | None:
    """Pack one tick; None if a number needs double precision."""
    torque_nm, enabled, urgency, leader, controlled_rad, frames = outputs
    # A board reports its reference, in double precision, if the firmware's value was NaN.
    is_reference = controlled_rad == reference_rad != 0.0
    numbers = torque_nm, urgency, 0.0 if is_reference else controlled_rad
    rounded = _FLOATS.unpack(_FLOATS.pack(*numbers))
    if rounded != numbers and not all(map(_is_same, rounded, numbers)):
        return None
    row = STATUS.pack(torque_nm, enabled, urgency, leader, nan if is_reference else controlled_rad)
    row += COUNT.pack(len(frames))
    for identifier, data, _queued_ns in frames:
        row += FRAME.pack(identifier, len(data), data)
    return row


def _is_same(rounded: float, number: float) -> bool:
    """A board treats all NaNs alike."""
    return rounded == number or isnan(number)
