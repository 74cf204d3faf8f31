"""The `[bus]` table: the bus that carries the link frames."""

from typing import Annotated

from pydantic import BeforeValidator, Field

from decmesh.scenario.schema.selecting_table import SelectingTable
from protocol.robot.bus import (
    AGE_TICKS_MAX,
    BACKGROUND_LOAD_MAX,
    BIT_RATE_MAX,
    BIT_RATE_MIN,
    GAP_BITS_MAX,
    HEADER_BYTES_MAX,
    QUEUE_FRAMES_MAX,
    Arbitration,
    BusKind,
    BusScope,
    BusSettings,
    StuffBits,
    bus_settings,
)


def _integer_rate(rate: object) -> object:
    """Accept a whole number with an exponent, such as 1e6."""
    return int(rate) if isinstance(rate, float) and rate.is_integer() else rate


BitRate = Annotated[int, Field(ge=BIT_RATE_MIN, le=BIT_RATE_MAX), BeforeValidator(_integer_rate)]


class BusTable(SelectingTable):
    """A bus with a bit rate. Without it, links have unlimited bandwidth. Lockstep only."""

    selection = "the bus with bus.kind"

    kind: BusKind
    """Several boards can share a CAN, CAN-FD or RS-485 line. "uart" is a full-duplex cable."""
    per: BusScope | None = None
    """One line for the robot, each limb or each cable. Default: "cable" on UART, else "robot"."""
    bit_rate: BitRate | None = None
    """In bit/s; on CAN-FD, of the arbitration phase. Default: 1,000,000 on CAN, else 3,000,000."""
    data_bit_rate: BitRate | None = None
    """Bit rate of the CAN-FD data phase, in bit/s. Default: 5,000,000."""
    arbitration: Arbitration | None = None
    """Fixed priorities, or a time slot per link. Default: "slots" on RS-485, else "priority"."""
    stuff_bits: StuffBits = "worst-case"
    """Dynamic stuff bits of CAN and CAN-FD. Real frames lie between the two choices."""
    extended_ids: bool = False
    """CAN identifiers of 29 instead of 11 bits."""
    header_bytes: Annotated[int, Field(ge=0, le=HEADER_BYTES_MAX)] | None = None
    """Overhead per fragment of a split CAN frame (default 1), or per frame (UART 2, RS-485 3)."""
    gap_bits: Annotated[int, Field(ge=0, le=GAP_BITS_MAX)] | None = None
    """Idle bit times after each transmission. Default: 10 on RS-485, else 0."""
    queue_frames: Annotated[int, Field(ge=1, le=QUEUE_FRAMES_MAX)] = 1
    """Frames that can wait per link. A further frame displaces the oldest."""
    background_load: Annotated[float, Field(ge=0.0, le=BACKGROUND_LOAD_MAX)] = 0.0
    """Share of each line taken by other traffic, which has the highest priority."""
    every_ticks: Annotated[int, Field(ge=1, le=AGE_TICKS_MAX)] = 1
    """Send link frames only in every n-th tick. The control loop still runs in every tick."""
    ready_ms: Annotated[float, Field(ge=0.0, le=100.0)] = 0.0
    """Computing time from the start of a tick until its frames are queued; less than a tick."""
    broadcast: bool = False
    """Deliver a step board's frames to every board on its lines, not only to its neighbours."""


def resolve_bus(table: BusTable | None) -> BusSettings | None:
    """Fill in the defaults of the table's kind."""
    if table is None:
        return None
    values = table.model_dump(exclude_none=True, exclude={"ready_ms"})
    return bus_settings(**values, ready_s=table.ready_ms / 1e3)
