"""Traces: a board's record of its loop iterations, on its own clock (S24).

In realtime a board's output depends on arrival times, so it records the inputs and times of every
iteration. It sends them in batches, outside the time-critical path. Replays and all timing
statistics are computed from these traces.

A killed board loses its last iterations. Its neighbours therefore forward the last frames that they
consumed from it, each as a `HeardFrame`. The output of an external program cannot be recomputed, so
all its frames are forwarded, in lockstep too.
"""

from enum import IntFlag
from typing import Annotated, NamedTuple

from protocol.wire.fields import field


class Mark(IntFlag):
    """Flags of one loop iteration."""

    LATE = 1
    """The torque was sent after the end of the period."""
    BEGAN = 2
    """The iteration opened an epoch."""
    LATCHED = 4
    """The iteration completed the last round of an epoch."""
    MISSED_EPOCH = 8
    """The iteration was too late for the board to be a candidate in an epoch."""


class TakenFrames(NamedTuple):
    """The frames of one neighbour that an iteration consumed, before link faults apply."""

    newest_tick: Annotated[
        int,
        field(
            "tick of the newest frame consumed from this neighbour; NO_TICK: none; unchanged: no "
            "new frame",
            difference=True,
        ),
    ]
    before: Annotated[
        int, field("bit j: the frame sent j + 1 sender periods earlier was consumed with it")
    ]


class TickTrace(NamedTuple):
    """One loop iteration of a board."""

    slot: Annotated[
        int, field("index of the board's loop period, counted from tick 0", difference=True)
    ]
    woke_us: Annotated[
        int, field("wake-up time on the board's monotonic clock", unit="µs", difference=True)
    ]
    late_us: Annotated[
        int,
        field(
            "wake-up delay, from the due time of this period or of the first skipped one", unit="µs"
        ),
    ]
    busy_us: Annotated[int, field("time from wake-up until the torque was sent", unit="µs")]
    phase_us: Annotated[
        int,
        field(
            "wake-up time within the slot, by the board's estimate of plant time",
            unit="µs",
        ),
    ]
    seen_tick: Annotated[int, field("tick of the observation used", difference=True)]
    skipped: Annotated[int, field("periods skipped before this one")]
    marks: Annotated[
        int,
        field("bits: 1 missed the deadline; 2 opened an epoch; 4 latched; 8 too late for an epoch"),
    ]
    taken: Annotated[tuple[TakenFrames, ...], field("per neighbour, which of its frames were used")]


class Trace(NamedTuple):
    """Consecutive loop iterations of one board."""

    run_id: Annotated[int, field("run identifier from enrolment")]
    incarnation: Annotated[int, field("sender's incarnation")]
    lived: Annotated[tuple[TickTrace, ...], field("executed slots, in order; at least one")]


class HeardFrame(NamedTuple):
    """A consumed link frame, forwarded to the plant because its sender cannot report it."""

    run_id: Annotated[int, field("run identifier from enrolment")]
    incarnation: Annotated[int, field("sender's incarnation")]
    sender: Annotated[int, field("index of the board that sent the link frame")]
    frame: Annotated[bytes, field("the link frame as received, including its CRC")]
