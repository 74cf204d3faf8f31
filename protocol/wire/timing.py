"""Timing: the frame in which a board tells when it did what, on its clock.

It is for the recording alone: a board may leave it out, and nothing that happens to the robot
depends on it. How long a frame was under way is its arrival less `decided_us` of its sender in the
tick before, where both read the same clock.
"""

from typing import Annotated, NamedTuple

from msgspec import Meta

from protocol.wire.fields import field

INT64_MAX = 2**63 - 1
"""What is recorded can be read by whoever has 64 bits."""
NOT_HEARD = -1


class TickTiming(NamedTuple):
    """One tick of a board, in microseconds after the frame's `base_ns`."""

    taken_up_us: Annotated[
        int,
        field(
            "time at which the observation was read, relative to `base_ns`",
            unit="µs",
            ge=0,
            le=INT64_MAX,
        ),
    ]
    decided_us: Annotated[
        int,
        field(
            "time at which computation ended, before the first frame was sent",
            unit="µs",
            ge=0,
            le=INT64_MAX,
        ),
    ]
    said_us: Annotated[
        int,
        field(
            "time at which the last frame, the torque, had been sent", unit="µs", ge=0, le=INT64_MAX
        ),
    ]
    arrived_us: Annotated[
        tuple[Annotated[int, Meta(ge=NOT_HEARD, le=INT64_MAX)], ...],
        field(
            "per neighbour, by ascending index: arrival time of its frame of the previous tick; "
            "-1: none",
            unit="µs",
        ),
    ]


class Timing(NamedTuple):
    """A board's per-tick timestamps on its own monotonic clock, and its CPU and memory use."""

    run_id: Annotated[int, field("run identifier from enrolment")]
    incarnation: Annotated[int, field("sender's incarnation")]
    tick: Annotated[int, field("tick of the first entry; entries cover consecutive ticks")]
    base_ns: Annotated[
        int, field("a reading of the board's monotonic clock", unit="ns", ge=0, le=INT64_MAX)
    ]
    clock: Annotated[
        int,
        field(
            "32-bit clock identifier; boards with the same non-zero value share a clock; 0: "
            "unknown",
            ge=0,
            le=INT64_MAX,
        ),
    ]
    cpu_us: Annotated[
        int, field("processor time of the board's process so far", unit="µs", ge=0, le=INT64_MAX)
    ]
    memory_kb: Annotated[int, field("peak resident memory", unit="KiB", ge=0, le=INT64_MAX)]
    ticks: Annotated[tuple[TickTiming, ...], field("one entry per tick; at least one")]
