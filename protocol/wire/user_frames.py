"""The CAN frames that the firmware of a step board sends, and the message that carries them.

A tick's user frames go to the plant in the torque frame, for the bus and the recording, and to each
neighbour in one `UserFrames` message. The plant passes their data on only with `bus.broadcast`, to
the boards beyond the neighbours.
"""

from typing import Annotated, NamedTuple

from protocol.robot.bus import BusSettings
from protocol.wire.fields import field
from protocol.wire.link_frame import RunId, SenderIncarnation

USER_DATA_BYTES_MAX, CAN_DATA_BYTES_MAX = 64, 8
STANDARD_ID_MAX, EXTENDED_ID_MAX = 0x7FF, 0x1FFFFFFF
SENT_MAX = 16
"""Frames that a board can send in one tick. As many can wait for the bus."""
RECEIVED_MAX = 64
"""Frames that a board can receive in one tick."""


class UserFrame(NamedTuple):
    """One CAN frame of a step board."""

    identifier: Annotated[
        int, field("CAN identifier; the lowest wins the bus", ge=0, le=EXTENDED_ID_MAX)
    ]
    data: Annotated[bytes, field("up to 64 bytes, unpadded", max_length=USER_DATA_BYTES_MAX)]
    queued_ns: Annotated[
        int, field("time from the start of the tick until it was queued", unit="ns", ge=0)
    ]


class UserFrames(NamedTuple):
    """Step board to one neighbour, once per tick, in place of a link frame."""

    run_id: RunId
    incarnation: SenderIncarnation
    tick: Annotated[int, field("tick in which the frames are sent")]
    heard_tick: Annotated[
        int, field("tick of the newest message consumed from the recipient; NO_TICK: none yet")
    ]
    frames: Annotated[
        tuple[UserFrame, ...], field(f"0 to {SENT_MAX} frames, as sent", max_length=SENT_MAX)
    ]


class FrameLimits(NamedTuple):
    """The user frames that a robot's network can carry."""

    identifier_max: int
    bytes_max: int
    tick_ns: int

    def problem(self, frame: UserFrame) -> str | None:
        """Return the value, the problem and the fix if a frame is invalid."""
        identifier, data, queued_ns = frame
        if not 0 <= identifier <= self.identifier_max:
            if 0 <= identifier <= EXTENDED_ID_MAX:
                return f"identifier {identifier:#x} exceeds 11 bits; set bus.extended_ids=true"
            return f"identifier {identifier:#x} exceeds 29 bits; use a smaller one"
        if len(data) > self.bytes_max:
            fix = " or set bus.kind=can-fd" if len(data) <= USER_DATA_BYTES_MAX else ""
            return (
                f"frame {identifier:#x} has {len(data)} bytes, but at most {self.bytes_max} fit;"
                f" split it{fix}"
            )
        if not 0 <= queued_ns < self.tick_ns:
            return f"frame {identifier:#x} is queued at {queued_ns} ns, outside its tick"
        return None


def frame_limits(bus: BusSettings | None, tick_s: float) -> FrameLimits:
    """Return the limits of a bus. Without one, they are those of CAN-FD with long identifiers."""
    return FrameLimits(
        EXTENDED_ID_MAX if bus is None or bus.extended_ids else STANDARD_ID_MAX,
        CAN_DATA_BYTES_MAX if bus is not None and bus.kind == "can" else USER_DATA_BYTES_MAX,
        round(tick_s * 1e9),
    )
