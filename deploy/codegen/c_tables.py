"""The messages of the wire for our board in C: numbers and fields, as they are declared."""

import re
from collections.abc import Iterable, Iterator
from typing import Any
from zlib import crc32

from msgspec.inspect import FloatType, type_info

from protocol.robot.body_changes import SegmentOrder
from protocol.robot.bus import BusOrder
from protocol.robot.events import LinkOrder, LinkParameters, ReferenceOrder
from protocol.robot.scenario import Controls
from protocol.robot.sensors import Readings
from protocol.robot.states import COUNTERS, ON_WIRE
from protocol.robot.structure import NEIGHBOURS_MAX
from protocol.wire.board_file import BoardFile, Feature
from protocol.wire.fields import Field, fields
from protocol.wire.frames import (
    KINDS,
    PAYLOAD_MAX,
    VERSION,
    End,
    LinkFrame,
    LinkUse,
    Neighbour,
    Observation,
    Reason,
    StallReport,
    TorqueFrame,
)

LEFT_OUT = ("session", "lease_ms")
"""Of the board's file: what its library for the network has from elsewhere."""
C_TYPES = {int: ("int64_t", "INTEGER"), float: ("double", "REAL"), str: ("text_t", "TEXT")}
BY_NAME = {"controls": "controls_t controls;", "features": "uint32_t features; /* bit set */"}
"""Keys whose names are stored as enums."""
MOST = {
    "overrun_ticks": "OVERRUNS_MAX",
    "payload": "PAYLOAD_MAX",
    "dial": "NEIGHBOURS_MAX + 1",
    "link_faults": f"{len(LinkParameters._fields)} * NEIGHBOURS_MAX",
}
"""How many there can be of what repeats, if not one for each neighbour."""
MESSAGES = (Observation, Readings, Neighbour, LinkFrame, TorqueFrame, LinkUse, StallReport, End)
ONES = 0xFFFFFFFF
HEAD = """\
/* Made from the declarations in `protocol/wire` by `make docs`: do not edit. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "capacity.h"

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
    numbers += f"#define PAYLOAD_MAX {PAYLOAD_MAX}\n"
    return "\n".join([HEAD, numbers, *_enums(), *_commands(), *messages, *_board_file()])


def crc_table() -> str:
    """Return the header with the CRC-32 lookup tables, as constants so that they stay in flash."""
    lines = ["/* Made by `make docs`: do not edit. */", "#pragma once", "", "#include <stdint.h>"]
    lines += ["", "/* clang-format off */", "static const uint32_t CRC_TABLE[4][256] = {"]
    for zeros in range(4):
        # Starting from, and ending with, all ones undoes zlib's two inversions.
        values = [crc32(bytes([n]) + bytes(zeros), ONES) ^ ONES for n in range(256)]
        rows = (" ".join(f"0x{v:08X}," for v in values[i : i + 8]) for i in range(0, 256, 8))
        lines += ["  {", *(f"    {row}" for row in rows), "  },"]
    return "\n".join([*lines, "};", ""])


def _enums() -> Iterator[str]:
    yield _enum("state_t", (f"{state.name} = {state.value}" for state in ON_WIRE), "STATES")
    yield _enum("refusal_t", (f"REFUSED_{reason.name}" for reason in Reason), "REASONS")
    yield _enum("counter_t", (f"COUNTER_{name.upper()}" for name in COUNTERS), "COUNTERS")
    yield _enum("parameter_t", map(str.upper, LinkParameters._fields), "PARAMETERS")
    for kind in (Controls, Feature):
        prefix = kind.__name__.upper()
        yield _enum(f"{prefix.lower()}_t", (f"{prefix}_{name}" for name in kind.__members__))
        names = "".join(f'    "{name}",\n' for name in kind)
        yield f"static const char *const {prefix}_NAMES[] = {{\n{names}    NULL,\n}};\n"


def _enum(name: str, members: Iterable[str], *count: str) -> str:
    lines = "".join(f"    {member},\n" for member in (*members, *count))
    return f"typedef enum {{\n{lines}}} {name};\n"


def _commands() -> Iterator[str]:
    """The tag of each board command, and the bounds of its numbers."""
    for order in (LinkOrder, ReferenceOrder, SegmentOrder, BusOrder):
        yield f"#define {_c_name(order).upper()}_TAG {order.__struct_config__.tag}"
    for numbers in (LinkParameters, ReferenceOrder, SegmentOrder):
        yield f"static const field_t {_c_name(numbers).upper()}[] = {{"
        info: Any = type_info(numbers)
        for of in info.fields:
            bounds: Any = of.type if isinstance(of.type, FloatType) else of.type.type
            yield f"    {{REAL, true, {float(bounds.ge)!r}, {float(bounds.le)!r}}},"
        yield "};\n"


def _c_name(declared: type) -> str:
    if declared is SegmentOrder:
        return "Link_Sheet_Order"  # Firmware sources include the header and use this name.
    return re.sub(r"(?<=[a-z])(?=[A-Z])", "_", declared.__name__)


def _board_file() -> Iterator[str]:
    """The board's file as a struct, and where in it each key goes."""
    keys = [of for of in fields(BoardFile) if of.name not in LEFT_OUT]
    yield "typedef char text_t[80];\ntypedef struct {"
    yield from (f"    {BY_NAME.get(of.name) or _member(of)}" for of in keys)
    yield "} board_file_t;\n"
    yield "static const struct {\n    const char *key;\n    type_t type;"
    yield "    int most; /* 0: it does not repeat */\n    size_t place;"
    yield "    bool optional; /* 0 if absent */\n} BOARD_FILE[] = {"
    for of in (of for of in keys if of.name not in BY_NAME):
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
    """Its numbers as a struct, each in eight bytes, and what they are.

    Parts and optional fields are read by hand. The latter follow the numbers in the struct.
    """
    name = _c_name(message)
    optional = [of for of in fields(message) if of.name in message._field_defaults]
    optional = optional if message in KINDS else []
    found = [of for of in fields(message) if of not in optional]
    numbers = [of for of in found if not of.repeats and of.type in (int, float)]
    if message in KINDS:
        yield f"#define {name.upper()}_KIND {KINDS[message]}"
    yield f"#define {name.upper()}_NUMBERS {len(numbers)}"
    yield f"#define {name.upper()}_FIELDS {len(found)}"
    yield "typedef struct {"
    yield from (f"    {C_TYPES[of.type][0]} {of.name};" for of in numbers)
    yield from (f"    {_member(of)}" for of in optional if message is LinkFrame)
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
