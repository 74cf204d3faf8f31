"""The messages of the wire for our board in C: numbers and fields, as they are declared."""

import re
from collections.abc import Iterator
from typing import Any

from protocol.robot.events import LinkParameters
from protocol.robot.sensors import Readings
from protocol.robot.structure import NEIGHBOURS_MAX
from protocol.wire.board_file import BoardFile
from protocol.wire.fields import Field, fields
from protocol.wire.frames import (
    KINDS,
    VERSION,
    End,
    LinkFrame,
    LinkUse,
    Neighbour,
    Observation,
    StallReport,
    TorqueFrame,
)

LEFT_OUT = ("session", "lease_ms")
"""Of the board's file: what its library for the network has from elsewhere."""
C_TYPES = {int: ("int64_t", "INTEGER"), float: ("double", "REAL"), str: ("text_t", "TEXT")}
MOST = {
    "dial": "NEIGHBOURS_MAX + 1",
    "link_faults": f"{len(LinkParameters._fields)} * NEIGHBOURS_MAX",
}
"""How many there can be of what repeats, if not one for each neighbour."""
MESSAGES = (Observation, Readings, Neighbour, LinkFrame, TorqueFrame, LinkUse, StallReport, End)
HEAD = """\
/* Made from the declarations in `protocol/wire` by `make docs`: do not edit. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef enum { INTEGER, REAL, TEXT } type_t;
typedef struct {
    type_t type;
    bool bounded;
    double least, most;
} field_t;
"""


def wire_tables() -> str:
    """Give the header."""
    messages = ["\n".join(_message(message)) for message in MESSAGES]
    numbers = f"#define WIRE_VERSION {VERSION}\n#define NEIGHBOURS_MAX {NEIGHBOURS_MAX}\n"
    return "\n".join([HEAD, numbers, *messages, *_board_file()])


def _board_file() -> Iterator[str]:
    """The board's file as a struct, and where in it each key goes."""
    keys = [of for of in fields(BoardFile) if of.name not in LEFT_OUT]
    yield "typedef char text_t[80];\ntypedef struct {"
    yield from (f"    {_member(of)}" for of in keys)
    yield "} board_file_t;\n"
    yield "static const struct {\n    const char *key;\n    type_t type;"
    yield "    int most; /* 0: it does not repeat */\n    size_t place;"
    yield "    bool optional; /* 0 if absent */\n} BOARD_FILE[] = {"
    for of in keys:
        most = MOST.get(of.name, "NEIGHBOURS_MAX") if of.repeats else "0"
        place = f"offsetof(board_file_t, {of.name})"
        optional = "true" if of.name in BoardFile._field_defaults else "false"
        yield f'    {{"{of.name}", {C_TYPES[of.type][1]}, {most}, {place}, {optional}}},'
    yield "};\n"


def _member(of: Field) -> str:
    kind = C_TYPES[of.type][0]
    if not of.repeats:
        return f"{kind} {of.name};"
    return (
        f"struct {{ int64_t count; {kind} at[{MOST.get(of.name, 'NEIGHBOURS_MAX')}]; }} {of.name};"
    )


def _message(message: Any) -> Iterator[str]:
    """Its numbers as a struct, each in eight bytes, and what they are. Parts are read by hand."""
    name = re.sub(r"(?<=[a-z])(?=[A-Z])", "_", message.__name__)
    found = fields(message)
    numbers = [of for of in found if not of.repeats and of.type in (int, float)]
    if message in KINDS:
        yield f"#define {name.upper()}_KIND {KINDS[message]}"
    yield f"#define {name.upper()}_NUMBERS {len(numbers)}"
    yield f"#define {name.upper()}_FIELDS {len(found)}"
    yield "typedef struct {"
    yield from (f"    {C_TYPES[of.type][0]} {of.name};" for of in numbers)
    yield f"}} {name.lower()}_t;"
    yield f"static const field_t {name.upper()}[{name.upper()}_NUMBERS] = {{"
    yield from (f"    {{{_field(of)}}}," for of in numbers)
    yield "};\n"


def _field(of: Field) -> str:
    kind = C_TYPES[of.type][1]
    if of.ge is None and of.le is None:
        return f"{kind}, false, 0.0, 0.0"
    least = -1e300 if of.ge is None else float(of.ge)
    most = 1e300 if of.le is None else float(of.le)
    return f"{kind}, true, {least!r}, {most!r}"
