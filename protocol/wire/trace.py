"""Traces: what a board lived through, tick by tick, on its own clock (S24).

In realtime a board's ticks follow from when things arrived, so each is recorded: what it used, and
when. Ticks come in batches, off the path to the deadline. From them a run is played again, and
every figure of time is made.

A board that is killed takes its last ticks along. So whoever finds a neighbour gone tells the last
frames that it took of it, each as a `HeardFrame`. What another's program says nobody can compute
again: of that every frame is told so, in lockstep too.
"""

from enum import IntFlag
from typing import Annotated, NamedTuple

from protocol.wire.fields import field


class Mark(IntFlag):
    """What else there is to say of a tick."""

    LATE = 1
    """Its torque was said after the period's end."""
    BEGAN = 2
    """It began an epoch."""
    LATCHED = 4
    """It ended the last round of an epoch."""
    MISSED_EPOCH = 8
    """It came too late to stand for an epoch."""


class TakenFrames(NamedTuple):
    """Which frames of a neighbour a period was played with, faults of the link aside."""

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
    """One tick of a board."""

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
    """Some ticks of one board, in order."""

    run_id: Annotated[int, field("run identifier from enrolment")]
    incarnation: Annotated[int, field("sender's incarnation")]
    lived: Annotated[tuple[TickTrace, ...], field("executed slots, in order; at least one")]


class HeardFrame(NamedTuple):
    """A link frame that a board has taken of a neighbour that cannot tell of it itself."""

    run_id: Annotated[int, field("run identifier from enrolment")]
    incarnation: Annotated[int, field("sender's incarnation")]
    sender: Annotated[int, field("index of the board that sent the link frame")]
    frame: Annotated[bytes, field("the link frame as received, including its CRC")]
