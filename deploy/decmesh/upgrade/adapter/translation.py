"""Translation of one board's traffic between wire 1 and the current wire, without I/O.

Invalid frames raise `ProtocolError`.
"""

from collections import deque

import msgspec

from decmesh.upgrade import wire1
from module_agent.firmware.firmware import Actuation
from protocol.robot.events import LinkOrder, decode_board_command
from protocol.wire.enrolment import EnrolmentRequest, decode_request
from protocol.wire.frames import (
    FAULT_PARTS_MAX,
    VERSION,
    End,
    Fault,
    LinkFrame,
    Observation,
    ProtocolError,
    Reason,
    TorqueFrame,
    decode,
    encode,
    kind_of,
    seal,
    unseal,
)
from protocol.wire.trace import HeardFrame

OLD_READINGS = 7
"""Wire 1 has no accelerometer."""
HISTORY_FRAMES = 256
"""Per link. A board reports the last 32 frames it consumed, and may have skipped others."""


def old_key(key: str) -> str:
    """Return the wire-1 form of a Zenoh key."""
    return key.replace(f"dec/v{VERSION}/", f"dec/v{wire1.OLD_VERSION}/", 1)


def upgrade_request(payload: bytes) -> EnrolmentRequest:
    """Decode a wire-1 enrolment request as a current one."""
    version, *fields = unseal(payload)
    if version != wire1.OLD_VERSION:
        raise ProtocolError(Reason.VERSION, f"version {version!r}, expected {wire1.OLD_VERSION}")
    return decode_request(seal(msgspec.msgpack.encode((VERSION, *fields))))


def downgrade_observation(payload: bytes) -> bytes:
    """Flatten the readings and the command of an observation."""
    frame = decode(Observation, payload)
    readings, command = frame.readings[:OLD_READINGS], _downgrade_command(frame.command)
    head = (frame.run_id, frame.incarnation, frame.tick)
    return wire1.pack(Observation, (*head, *readings, command, frame.neighbours))


def _downgrade_command(payload: bytes) -> bytes:
    command = decode_board_command(payload) if payload else None
    if command is None:
        return payload
    kind, *values = msgspec.msgpack.decode(payload)
    if isinstance(command, LinkOrder):
        return msgspec.msgpack.encode((kind, command.sender, *command.parameters))
    # The board counts a kind that wire 1 lacks as malformed and ignores it.
    return msgspec.msgpack.encode((kind, -1, *values))


def downgrade_end(payload: bytes) -> bytes:
    """Convert the end of a run."""
    return wire1.pack(End, decode(End, payload))


class BoardTranslation:
    """The conversions that depend on earlier frames."""

    def __init__(self, neighbours: int) -> None:
        self.recent: deque[Actuation] = deque(maxlen=2)
        """Output of the last two ticks, for retransmission."""
        self._links = [b""] * neighbours
        self._faults: deque[bytes] = deque(maxlen=FAULT_PARTS_MAX)
        self._received = [deque[bytes](maxlen=HISTORY_FRAMES) for _ in range(neighbours)]

    def incoming_link(self, link: int, payload: bytes) -> bytes:
        """Convert a neighbour's frame to wire 1."""
        decode(LinkFrame, payload)
        self._received[link].append(payload)
        return wire1.downgrade_link(payload)

    def add_link(self, link: int, payload: bytes) -> None:
        """Hold a link frame of the board until its torque completes the tick."""
        self._links[link] = wire1.upgrade_link(payload)

    def add_fault(self, payload: bytes) -> None:
        """Hold a fault frame until the torque."""
        self._faults.append(wire1.upgrade_version(Fault, payload))

    def complete_tick(self, payload: bytes) -> Actuation:
        """Convert a torque frame, with receipts for the converted link frames."""
        torque = wire1.upgrade_version(TorqueFrame, payload)
        if len(decode(TorqueFrame, torque).links) != len(self._links):
            raise ProtocolError(Reason.RANGE, "expected one receipt per neighbour")
        torque = wire1.with_receipts_of(torque, self._links)
        actuation = Actuation(torque, tuple(self._links), tuple(self._faults))
        self._faults.clear()
        if actuation not in self.recent:
            self.recent.append(actuation)
        return actuation

    def is_neighbour_behind(self) -> bool:
        """Return whether a neighbour's frame of the board's last tick is missing."""
        if not self.recent:
            return False
        tick = decode(TorqueFrame, self.recent[-1].torque).tick
        return any(
            not frames or decode(LinkFrame, frames[-1]).tick < tick for frames in self._received
        )

    def timing(self, payload: bytes) -> list[bytes]:
        """Convert a timing frame into two halves, because current entries are longer."""
        frame = wire1.upgrade_timing(payload, len(self._links))
        half = len(frame.ticks) // 2
        first = frame._replace(ticks=frame.ticks[:half])
        second = frame._replace(tick=frame.tick + half, ticks=frame.ticks[half:])
        return [encode(part) for part in (first, second) if part.ticks]

    def trace(self, payload: bytes) -> list[bytes]:
        """Convert a trace, or the report of a neighbour's frame."""
        return [
            self._with_original(frame) if kind_of(frame) is HeardFrame else frame
            for frame in wire1.upgrade_trace(payload)
        ]

    def _with_original(self, payload: bytes) -> bytes:
        """Restore the fields that a reported link frame lost on its way to the board."""
        report = decode(HeardFrame, payload)
        delivered = wire1.downgrade_link(report.frame)
        for frames in self._received:
            for original in reversed(frames):
                if wire1.downgrade_link(original) == delivered:
                    return encode(report._replace(frame=original))
        return payload
