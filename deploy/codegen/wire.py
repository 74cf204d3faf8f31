"""Field tables of the wire messages, generated from their declarations."""

import re
from collections.abc import Callable
from functools import partial
from typing import Any

from deploy.codegen.markdown import table
from protocol.wire.board_file import BoardFile
from protocol.wire.control_requests import TerminalRequest
from protocol.wire.enrolment import EnrolmentReply, EnrolmentRequest
from protocol.wire.fields import Field, fields
from protocol.wire.frames import KINDS
from protocol.wire.link_frame import FLOAT64_MAX

PLAIN = {int: "int", float: "float", str: "str", bytes: "bin"}
JSON = {int: "integer", float: "number", str: "string"}
HEADER = ("type", "unit", "range", "meaning")
POWERS_FROM = 16
"""Numbers below 2 to this power are written as plain digits."""
_SUPERSCRIPTS = str.maketrans("0123456789", "⁰¹²³⁴⁵⁶⁷⁸⁹")


def board_file() -> str:
    """Return the table of board file keys."""
    rows = [
        (
            f"`{field.name}`",
            f"array of {JSON[field.type]}s" if field.repeats else JSON[field.type],
            field.unit,
            _with_backticks(field.meaning),
        )
        for field in fields(BoardFile)
    ]
    return table(("key", "type", "unit", "meaning"), rows)


def message_tables() -> dict[str, Callable[[], str]]:
    """Return the generator of each message's table, by region name."""
    return {
        f"wire-{_region(message)}": partial(_tables, message)
        for message in (*KINDS, EnrolmentRequest, EnrolmentReply, TerminalRequest)
    }


def _region(message: type) -> str:
    return re.sub(r"(?<=[a-z])(?=[A-Z])", "-", message.__name__).lower()


def _tables(message: Any, heading: str = "#") -> str:
    """Return the table of a message, followed by those of its nested parts."""
    declared = fields(message)
    parts = [field for field in declared if field.type not in PLAIN]
    rows = [
        (i, f"`{field.name}`" + (" Δ" if field.difference else ""), _type(field), field.unit,
         _range(field), _with_backticks(field.meaning))
        for i, field in enumerate(declared)
    ]  # fmt: skip
    return "\n\n".join(
        [
            table((heading, "field", *HEADER), rows),
            *(_tables(field.type, f"# in `{field.name}`") for field in parts),
        ]
    )


def _type(field: Field) -> str:
    if field.type in PLAIN:
        return f"{'array of ' * field.repeats}{PLAIN[field.type]}"
    return f"array of {'arrays' if field.repeats else len(fields(field.type))}"


def _range(field: Field) -> str:
    if field.le == FLOAT64_MAX:
        return "finite"
    if field.ge is None:
        return "" if field.le is None else f"≤ {_number(field.le)}"
    return (
        f"≥ {_number(field.ge)}"
        if field.le is None
        else f"{_number(field.ge)} … {_number(field.le)}"
    )


def _number(value: float) -> str:
    """Format a number, writing large ones as powers of two or ten where possible."""
    if value < 0:
        return f"−{_number(-value)}"  # noqa: RUF001 - typeset
    for base in (2, 10):
        for offset, suffix in ((0, ""), (1, " − 1")):  # noqa: RUF001 - typeset
            power = _power(int(value) + offset, base)
            if power and base**power >= 2**POWERS_FROM:
                return f"{base}{str(power).translate(_SUPERSCRIPTS)}{suffix}"
    return f"{value:g}"


def _power(value: int, base: int) -> int:
    """Return the exponent if `value` is a power of `base`, otherwise 0."""
    power = 0
    while value > 1 and value % base == 0:
        value, power = value // base, power + 1
    return power if value == 1 else 0


def _with_backticks(meaning: str) -> str:
    """Put the constants in a description into backticks."""
    return re.sub(r"\bNO_(TICK|EPOCH)\b", r"`\g<0>`", meaning)
