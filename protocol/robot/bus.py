"""The bus that carries the link frames of a robot."""

from bisect import bisect_left
from collections.abc import Iterator
from typing import Annotated, Any, Literal

from msgspec import DecodeError, Meta, Struct, msgpack

from protocol.robot.added_keys import ADDED

BusKind = Literal["can", "can-fd", "rs485", "uart"]
Arbitration = Literal["priority", "slots"]
BusScope = Literal["robot", "limb", "cable"]
StuffBits = Literal["worst-case", "none"]

BIT_RATE_MIN, BIT_RATE_MAX = 9600, 25_000_000
CAN_BIT_RATE_MAX = 1_000_000
HEADER_BYTES_MAX = 6
GAP_BITS_MAX = 1000
QUEUE_FRAMES_MAX = 8
BACKGROUND_LOAD_MAX = 0.95
CAN_LENGTHS = tuple(range(9))
CAN_FD_LENGTHS = (*CAN_LENGTHS, 12, 16, 20, 24, 32, 48, 64)
"""Sizes of the data field. Other sizes are padded."""
AGE_TICKS_MAX = 32
"""A frame that has not arrived this many ticks after it was sent is dropped."""

BitRate = Annotated[int, Meta(ge=BIT_RATE_MIN, le=BIT_RATE_MAX)]


class BusSettings(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The `[bus]` table of a resolved scenario. `bus_settings` fills in a kind's defaults."""

    kind: BusKind
    bit_rate: BitRate
    """Bit rate in bit/s. On CAN-FD, it applies to the arbitration phase."""
    data_bit_rate: BitRate
    """Bit rate of the CAN-FD data phase; equal to `bit_rate` on other buses."""
    arbitration: Arbitration = "priority"
    stuff_bits: StuffBits = "worst-case"
    extended_ids: bool = False
    header_bytes: Annotated[int, Meta(ge=0, le=HEADER_BYTES_MAX)] = 1
    """Added to each fragment of a split CAN frame, or to each frame on a serial line."""
    gap_bits: Annotated[int, Meta(ge=0, le=GAP_BITS_MAX)] = 0
    """Idle time after each transmission."""
    queue_frames: Annotated[int, Meta(ge=1, le=QUEUE_FRAMES_MAX)] = 1
    """Frames that can wait per link. One more drops the oldest."""
    background_load: Annotated[float, Meta(ge=0.0, le=BACKGROUND_LOAD_MAX)] = 0.0
    every_ticks: Annotated[int, Meta(ge=1, le=AGE_TICKS_MAX)] = 1
    ready_s: Annotated[float, Meta(ge=0.0, le=1.0)] = 0.0
    """Time from the start of a tick until its frames are queued."""
    broadcast: Annotated[bool, ADDED] = False
    """Whether a step board's frames reach all boards of its lines, not only its neighbours."""
    per: Annotated[BusScope | None, ADDED] = None
    """The part of the body whose cables share a line; None: the default, see `scope`."""

    @property
    def is_can(self) -> bool:
        """Whether frames are CAN frames, classical or FD."""
        return self.kind in ("can", "can-fd")

    @property
    def is_full_duplex(self) -> bool:
        """Whether a cable has a line for each direction, which therefore has only one sender."""
        return self.kind == "uart"

    @property
    def scope(self) -> BusScope:
        """The part of the body whose cables share a line."""
        return self.per or ("cable" if self.is_full_duplex else "robot")

    @property
    def shared(self) -> bool:
        """Whether all links of the body share one line."""
        return self.scope == "robot"

    @property
    def title(self) -> str:
        """Kind and bit rates, e.g. `can-fd at 1/5 Mbit/s`."""
        rates = dict.fromkeys((self.bit_rate, self.data_bit_rate))
        return f"{self.kind} at {'/'.join(f'{rate / 1e6:g}' for rate in rates)} Mbit/s"


class BusOrder(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=4):
    """Board command that lists the link frames that the bus has delivered.

    Without it, these are exactly the frames of the previous tick.
    """

    delivered: tuple[Annotated[int, Meta(ge=0, lt=1 << AGE_TICKS_MAX)], ...]
    """One mask per neighbour. Bit j is the frame sent in tick - 1 - j."""
    command: bytes
    """Another board command for the same tick; empty: none."""


class FrameOrder(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=5):
    """Command to a step board that lists the user frames that the bus has delivered.

    Without it, these are exactly the frames of the previous tick.
    """

    delivered: bytes
    """The entries of `frames`, three bytes each."""
    command: bytes
    """Another board command for the same tick; empty: none."""

    @property
    def frames(self) -> Iterator[tuple[int, ...]]:
        """The link, age and place of each frame, in the order of their arrival.

        A frame of age j was sent in tick - 1 - j, at that place among the sender's frames.
        """
        values = iter(self.delivered)
        return zip(values, values, values, strict=False)


Word = Annotated[int, Meta(ge=0, lt=1 << 32)]
PassedFrame = tuple[Word, Word, Annotated[bytes, Meta(max_length=CAN_FD_LENGTHS[-1])], Word]
"""The number of `delivered` entries that precede a frame, then its identifier, data and queuing."""


class BroadcastOrder(FrameOrder, frozen=True, tag=6):
    """A `FrameOrder` that also contains the frames of the boards beyond the neighbours."""

    passed: list[PassedFrame]
    """The frames that are due, after their faults, in the order of their arrival."""
    excess: Word
    """The number of further frames, for which no board has room."""


_frame_order = msgpack.Decoder(FrameOrder | BroadcastOrder)


def decode_frame_order(payload: bytes, links: int) -> FrameOrder | None:
    """Decode a `FrameOrder` for a board with so many links; None if it is not a valid one."""
    try:
        order: FrameOrder = _frame_order.decode(payload)
    except DecodeError, UnicodeDecodeError:
        return None
    entries = order.delivered
    return None if len(entries) % 3 or (entries and max(entries[::3]) >= links) else order


DEFAULTS: dict[BusKind, dict[str, Any]] = {
    "can": {"bit_rate": 1_000_000},
    "can-fd": {"bit_rate": 1_000_000, "data_bit_rate": 5_000_000},
    # A serial frame has a COBS byte and a delimiter. RS-485 adds an address and a turnaround time.
    "rs485": {"bit_rate": 3_000_000, "header_bytes": 3, "gap_bits": 10, "arbitration": "slots"},
    "uart": {"bit_rate": 3_000_000, "header_bytes": 2},
}


def bus_settings(kind: BusKind, **changes: Any) -> BusSettings:
    """Return the default settings of a kind of bus, with `changes`."""
    return _with_rates(kind, **DEFAULTS[kind] | changes)


def _with_rates(kind: BusKind, bit_rate: int, data_bit_rate: int = 0, **rest: Any) -> BusSettings:
    return BusSettings(
        kind=kind, bit_rate=bit_rate, data_bit_rate=data_bit_rate or bit_rate, **rest
    )


def bus_conflicts(bus: BusSettings, tick_s: float) -> Iterator[str]:
    """Yield each setting that contradicts another, as `key: problem; fix`."""
    if bus.is_can and bus.bit_rate > CAN_BIT_RATE_MAX:
        fix = f"set bus.bit_rate={CAN_BIT_RATE_MAX}"
        if bus.kind == "can":
            fix += ", and bus.kind=can-fd for a faster data phase"
        else:
            fix += ", and bus.data_bit_rate for a faster data phase"
        yield f"bus.bit_rate: {bus.bit_rate} exceeds the CAN limit of {CAN_BIT_RATE_MAX}; {fix}"
    if bus.kind != "can-fd" and bus.data_bit_rate != bus.bit_rate:
        fits = bus.bit_rate <= min(CAN_BIT_RATE_MAX, bus.data_bit_rate)
        other = " or set bus.kind=can-fd" if fits else ""
        yield f"bus.data_bit_rate: {bus.kind} has one bit rate; remove this key{other}"
    if bus.data_bit_rate < bus.bit_rate:
        yield f"bus.data_bit_rate: {bus.data_bit_rate} must be at least bit_rate {bus.bit_rate}"
    if bus.kind == "rs485" and bus.arbitration != "slots":
        yield "bus.arbitration: rs485 cannot arbitrate by priority; use slots"
    if bus.is_full_duplex:
        yield from _full_duplex_conflicts(bus)
    if bus.extended_ids and not bus.is_can:
        yield f"bus.extended_ids: {bus.kind} has no CAN identifiers; remove this key"
    if round(bus.ready_s * 1e9) >= round(tick_s * 1e9):
        yield f"bus.ready_ms: {bus.ready_s * 1e3:g} must be less than a tick of {tick_s * 1e3:g} ms"


def _full_duplex_conflicts(bus: BusSettings) -> Iterator[str]:
    if bus.arbitration == "slots":
        yield "bus.arbitration: a uart line has one sender and needs no slots; remove this key"
    if bus.scope != "cable":
        yield f"bus.per: a uart connects two boards, not a {bus.per}; set bus.per=cable"
    if bus.broadcast:
        yield "bus.broadcast: a uart line has one receiver; remove this key or set bus.kind=can-fd"


def broadcast_conflicts(bus: BusSettings, *, has_step_boards: bool) -> Iterator[str]:
    """Yield a conflict if a robot's boards cannot broadcast."""
    if bus.broadcast and not has_step_boards:
        yield (
            "bus.broadcast: only step boards broadcast; built-in boards send each link frame to"
            " one neighbour; remove this key"
        )


def joins_ankles(bus: BusSettings | None) -> bool:
    """Return whether step boards on two legs have a cable between their ankles."""
    return bus is not None and bus.broadcast and bus.shared


def padded_length(data_bytes: int) -> int:
    """Return the smallest data field of CAN-FD that holds up to 64 bytes."""
    return CAN_FD_LENGTHS[bisect_left(CAN_FD_LENGTHS, data_bytes)]


def padded_data(data: bytes) -> bytes:
    """Return up to 64 bytes as the data field of CAN-FD, filled with zeros."""
    return data.ljust(padded_length(len(data)), b"\0")
