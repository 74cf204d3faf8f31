"""The timing frame, in which a board reports timestamps from its own clock.

The frame is optional and is only recorded; the run does not depend on it. If two boards share a
clock, a link frame's latency is its arrival time minus the sender's `decided_us` of the previous
tick.
"""

from typing import Annotated, NamedTuple

from msgspec import Meta

from protocol.wire.fields import field

INT64_MAX = 2**63 - 1
"""Recorded values must fit into a signed 64-bit integer."""
NOT_RECEIVED = -1


class TickTiming(NamedTuple):
    """Timestamps of one tick, in microseconds after the frame's `base_ns`."""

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
        tuple[Annotated[int, Meta(ge=NOT_RECEIVED, le=INT64_MAX)], ...],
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
