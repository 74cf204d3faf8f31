"""The report in which an emulated board sends its processor load and memory use.

It is only recorded: neither the run nor a replay depends on it.
"""

from typing import Annotated, NamedTuple

from msgspec import Meta

from protocol.wire.fields import field

COUNT_MAX = 2**32 - 1
NAME_LENGTH_MAX = 40
SHARE_WHOLE = 10_000


class FunctionShare(NamedTuple):
    """One line of a board's profile."""

    rank: Annotated[
        int, field("0 for the most expensive function; starts a new profile", ge=0, le=127)
    ]
    name: Annotated[str, field("function name, shortened to 40 printable ASCII characters")]
    share: Annotated[
        int, field("its share of all instructions so far, in 0.01 %", ge=0, le=SHARE_WHOLE)
    ]


class Mcu(NamedTuple):
    """An emulated board's instructions per tick, memory use and part of its profile."""

    run_id: Annotated[int, field("run identifier from enrolment")]
    incarnation: Annotated[int, field("sender's incarnation")]
    tick: Annotated[int, field("tick of the first entry; entries cover consecutive ticks")]
    flash_bytes: Annotated[int, field("size of code and constants", ge=0, le=COUNT_MAX)]
    ram_bytes: Annotated[int, field("static RAM", ge=0, le=COUNT_MAX)]
    stack_bytes: Annotated[int, field("stack high-water mark so far", ge=0, le=COUNT_MAX)]
    functions: Annotated[
        tuple[FunctionShare, ...], field("the next lines of the profile, by ascending rank")
    ]
    ticks: Annotated[
        tuple[Annotated[int, Meta(ge=0, le=COUNT_MAX)], ...],
        field("instructions executed in each tick; at least one entry"),
    ]
