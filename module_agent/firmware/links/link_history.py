"""The latest frames of a link as they arrived, which explain why the awaited one is missing.

The history is separate from the receiver, so it serves every kind of firmware. It also covers
frames that a receiver buffers but can never use, such as those of a later incarnation.

A board that waits in tick k needs the frame of tick k - 1:

1. The plant's barrier keeps that frame from arriving before the board has run tick k - 2.
2. It follows the frame of tick k - 2, and precedes that of tick k, which may have arrived too.
3. A retransmission is byte-identical.

A frame that these rules do not account for is taken for the awaited one.
"""

from collections import deque
from contextlib import suppress
from typing import Any

from protocol.wire.frames import LinkFrame, ProtocolError, Reason, is_sealed, receive
from protocol.wire.rejections import Rejection, explain
from protocol.wire.user_frames import UserFrames

FRAMES_MAX = 8
"""Enough for the frames of three ticks and their retransmissions."""


class LinkHistory:
    """The latest payloads from one neighbour, whether valid or not."""

    def __init__(self) -> None:
        self.arrivals: deque[tuple[int | None, bytes]] = deque(maxlen=FRAMES_MAX)
        """Each payload, after the board's next tick at that time; None before its first tick."""

    def has_frame_since(self, kind: type[LinkFrame | UserFrames], tick: int) -> bool:
        """Return whether a frame of `tick` or a later one has arrived."""
        ticks = (_sent_tick(kind, payload) for _, payload in reversed(self.arrivals))
        return any(sent is not None and sent >= tick for sent in ticks)

    def rejection(
        self, kind: type[LinkFrame | UserFrames], *, run_id: int, boards: int, tick: int
    ) -> Rejection | None:
        """Return why the board lacks the frame for `tick`; None if it has not arrived."""
        awaited = tick - 1
        first_seen = dict(reversed([(payload, seen) for seen, payload in self.arrivals]))
        suspects: list[tuple[bytes, int | None]] = []
        has_previous = False
        for payload in dict.fromkeys(payload for _, payload in self.arrivals):
            seen, sent = first_seen[payload], _sent_tick(kind, payload)
            if sent == awaited - 1 and not has_previous:
                suspects, has_previous = [], True
            elif (sent is None or sent >= awaited) if seen is None else seen >= awaited:
                suspects.append((payload, sent))
        if all(sent == tick for _, sent in suspects):
            return None
        # A frame with a valid CRC is more likely to be the awaited one than stray bytes are.
        payload = min((payload for payload, _ in suspects), key=lambda each: not is_sealed(each))
        return explain(kind, payload, _error(kind, payload, run_id, boards, awaited))


def _sent_tick(kind: type[Any], payload: bytes) -> int | None:
    """Return the tick of a frame; None if it cannot be decoded."""
    with suppress(ProtocolError):
        return int(receive(kind, payload)[0].tick)
    return None


def _error(kind: type[Any], payload: bytes, run_id: int, boards: int, tick: int) -> ProtocolError:
    """Return why a frame that the board could not use is not the one sent in `tick`."""
    try:
        frame, out_of_range = receive(kind, payload)
    except ProtocolError as error:
        return error
    if frame.run_id != run_id:
        return ProtocolError(Reason.RUN, f"run_id = {frame.run_id}; expected {run_id}")
    if frame.tick != tick:
        return ProtocolError(Reason.TICK, f"tick = {frame.tick}; expected {tick}")
    if out_of_range is not None:
        return out_of_range
    if kind is LinkFrame and frame.candidate >= boards:
        detail = f"candidate = {frame.candidate}; expected 0 to {boards - 1}"
        return ProtocolError(Reason.RANGE, detail)
    # No other check is left. Only the firmware and the plant know the roster.
    detail = f"incarnation = {frame.incarnation}; expected the one on the roster"
    return ProtocolError(Reason.INCARNATION, detail)
