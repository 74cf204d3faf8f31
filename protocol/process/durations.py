"""Parsers for command-line durations (`200ms`, `1.5s`) and paces (`0.25`)."""

import argparse
import re
from contextlib import suppress
from decimal import Decimal

from protocol.wire.control_requests import PACE_MAX, PACE_MIN

_UNITS_S = {"us": "1e-6", "µs": "1e-6", "μs": "1e-6", "ms": "1e-3", "s": "1", "sec": "1"}
_UNITS_S |= {"m": "60", "min": "60", "h": "3600"}
_NUMBER = r"[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d{1,3})?"
_TIME = re.compile(rf"({_NUMBER})\s*({'|'.join(_UNITS_S)})?")
_SECONDS_MAX = Decimal("1e200")
"""Keeps a time finite as a float, in every unit."""


def exact_seconds(text: str, *, is_short: bool = False) -> Decimal:
    """Parse a time of any sign, in seconds unless it has a unit. Raises ValueError.

    If the time `is_short` as a rule, like a delay, a bare 5 probably means 5 ms, and is rejected.
    """
    match = _TIME.fullmatch(text.strip())
    if match is None or (number := Decimal(match[1])).copy_abs() > _SECONDS_MAX:
        raise ValueError(f"invalid time {text!r:.40}; expected e.g. 0.2, 200ms or 1.5s")
    if is_short and not match[2] and number >= 1:
        fix = f"add the unit, as in {number:.9g}ms or {number:.9g}s"
        raise ValueError(f"invalid time {text!r:.40}; {fix}")
    return number * Decimal(_UNITS_S[match[2] or "s"])


def seconds(text: str, *, is_short: bool = False) -> float:
    """Return `exact_seconds` as a float, which is the same for all spellings."""
    return float(exact_seconds(text, is_short=is_short))


def duration_s(text: str) -> float:
    """Parse a positive duration into seconds. Raises `argparse.ArgumentTypeError`."""
    with suppress(ValueError):
        if (value_s := seconds(text)) > 0.0:
            return value_s
    raise argparse.ArgumentTypeError(f"invalid duration {text!r:.40}; expected e.g. 200ms or 1.5s")


def pace(text: str) -> float:
    """Parse simulated seconds per wall-clock second. Raises `argparse.ArgumentTypeError`."""
    match = re.fullmatch(r"[0-9]*\.?[0-9]+", text.strip())
    if match is None or not PACE_MIN <= float(match[0]) <= PACE_MAX:
        raise argparse.ArgumentTypeError(
            f"invalid pace {text!r}; expected a number from {PACE_MIN:g} to {PACE_MAX:g}"
        )
    return float(match[0])
