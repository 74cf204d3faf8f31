"""The loads of a bus's lines as text, for the forecast and for the result of a run."""

from collections.abc import Mapping

LINES_NAMED_MAX = 8


def busiest_lines(loads: Mapping[str, float]) -> list[str]:
    """Return the names of the lines that an output has room for, in their original order."""
    busiest = sorted(loads, key=lambda name: -loads[name])[:LINES_NAMED_MAX]
    return [name for name in loads if name in busiest]


def line_loads_text(loads: Mapping[str, float]) -> str:
    """List the busiest lines with their loads, which are fractions."""
    named = busiest_lines(loads)
    more = f", and {len(loads) - len(named)} more" * (len(loads) > len(named))
    return ", ".join(f"{name} {100 * loads[name]:,.0f} %" for name in named) + more
