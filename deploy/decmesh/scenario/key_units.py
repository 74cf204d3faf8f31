"""Conversion of values such as `200ms` and `20%` to the unit of the key that they are given for.

A bare number is in the key's unit already. Any other text is left for validation to reject.
"""

import re
from contextlib import suppress
from typing import Any

from decmesh.scenario.specification import TOLERATE
from protocol.process.durations import exact_seconds
from protocol.process.shares import fraction

SHARES = frozenset({
    "loss", "burst_start", "burst_end", "burst_loss", "duplicate", "reorder", "corrupt",
    "probability", "share", "background_load", "weakest", "noise", "fallen_below",
})  # fmt: skip
USER_TABLES = frozenset({"params", "defines"})
"""Their values reach the user's code as they are written."""
_RATES = ("_deg_s", "_rad_s", "_m_s", "_nm_s", "_per_s")
_PER_SECOND = {"s": 1, "ms": 1000, "us": 1_000_000}


def in_key_unit(key: str, value: Any) -> Any:
    """Return the value of a dotted key with its times and percentages as numbers."""
    if not USER_TABLES.isdisjoint(key.split(".")) or key.partition(".")[0] == TOLERATE:
        return value
    if isinstance(value, dict):
        return {name: in_key_unit(f"{key}.{name}", inner) for name, inner in value.items()}
    if isinstance(value, list):
        return [in_key_unit(key, inner) for inner in value]
    if not isinstance(value, str):
        return value
    name = re.sub(r"\.(-?\d+|\*)$", "", key).rpartition(".")[2]
    return converted(name, value, is_share=name in SHARES)


def converted(name: str, text: str, *, is_share: bool) -> float | str:
    """Return text as a number in the unit that ends `name`, or unchanged if it does not fit."""
    per_second = None if name.endswith(_RATES) else _PER_SECOND.get(name.rpartition("_")[2])
    with suppress(ValueError):
        if is_share and text.endswith("%"):
            return fraction(text)
        if per_second and text[-1:].isalpha():
            number = float(exact_seconds(text) * per_second)
            return int(number) if repr(number).endswith(".0") else number
    return text
