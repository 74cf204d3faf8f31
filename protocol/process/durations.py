"""Parsers for command-line durations (`200ms`, `1.5s`) and paces (`0.25`)."""

import argparse
import re

from protocol.wire.control_requests import PACE_MAX, PACE_MIN

_UNITS_S = {"ms": 1e-3, "s": 1.0, "min": 60.0}


def duration_s(text: str) -> float:
    """Parse a positive duration into seconds. Raises `argparse.ArgumentTypeError`."""
    match = re.fullmatch(r"([0-9]*\.?[0-9]+)(ms|s|min)", text.strip())
    if match is None or float(match[1]) <= 0.0:
        raise argparse.ArgumentTypeError(f"invalid duration {text!r}; expected e.g. 200ms or 1.5s")
    return float(match[1]) * _UNITS_S[match[2]]


def pace(text: str) -> float:
    """Parse simulated seconds per wall-clock second. Raises `argparse.ArgumentTypeError`."""
    match = re.fullmatch(r"[0-9]*\.?[0-9]+", text.strip())
    if match is None or not PACE_MIN <= float(match[0]) <= PACE_MAX:
        raise argparse.ArgumentTypeError(
            f"invalid pace {text!r}; expected a number from {PACE_MIN:g} to {PACE_MAX:g}"
        )
    return float(match[0])
