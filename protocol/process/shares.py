"""Command-line shares and probabilities (`0.2`, `20%`), and the units of lists."""

import re
from collections.abc import Callable
from contextlib import suppress

_VALUE = re.compile(r"([-+]?[\d.]+(?:[eE][-+]?\d+)?)\s*(%|[a-zµμ]{1,3})?")


def check_units(values: str, parse: Callable[[str], float]) -> None:
    """Raise ValueError if a bare number of a list or range would change with another's unit.

    `0.1,0.5,1%` is ambiguous, but `0,10%` is not. Invalid values are left to the caller.
    """
    parts = [
        match for part in re.split("[,:]", values) if (match := _VALUE.fullmatch(part.strip()))
    ]
    for unit in dict.fromkeys(part[2] for part in parts if part[2]):
        for bare in (part[1] for part in parts if not part[2]):
            differs = False
            with suppress(ValueError):
                differs = parse(bare + unit) != parse(bare)
            if differs:
                raise ValueError(
                    f"{values!r:.60} is ambiguous: {bare} can mean {bare}{unit}; write the unit or"
                    " % after every value or after none"
                )


def fraction(text: str) -> float:
    """Parse a number such as 0.2, or a percentage such as 20%. Raises ValueError."""
    number = text.strip()
    if not number.endswith("%"):
        return float(number)
    # Shifting the decimal point makes 1.1% the same float as 0.011; a division would not.
    digits, has_exponent, exponent = number.removesuffix("%").rstrip().lower().partition("e")
    return float(f"{digits}e{(int(exponent) if has_exponent else 0) - 2}")
