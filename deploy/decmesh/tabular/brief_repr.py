"""The `repr` of a result that users assert on: its verdict and problems, in one short line.

pytest explains a failed assertion with the `repr` of its objects, and cuts the middle out of a long
one. `str` therefore gives the whole result, and `repr` starts with the most serious problem.
"""

from collections.abc import Sequence
from typing import NamedTuple

from protocol.process.streams import one_line

LENGTH_MAX = 240
"""pytest's limit without `-v`."""


def brief_repr(verdict: str, problems: Sequence[str]) -> str:
    """Return `<verdict; problem; …>` with the first problems that fit, and a count of the rest."""

    def ending(shown: int) -> str:
        return f"; and {len(problems) - shown:,} more>" if shown < len(problems) else ">"

    text, shown = one_line("; ".join([f"<{verdict}", *problems[:1]])), 1
    for problem in problems[1:]:
        longer = f"{text}; {one_line(problem)}"
        if len(longer) + len(ending(shown + 1)) > LENGTH_MAX:
            break
        text, shown = longer, shown + 1
    room = LENGTH_MAX - len(ending(shown))
    return (text if len(text) <= room else f"{text[: room - 1]}…") + ending(shown)


def all_fields(record: NamedTuple) -> str:
    """Return the text that is the default `repr` of a named tuple."""
    fields = ", ".join(f"{name}={value!r}" for name, value in record._asdict().items())
    return f"{type(record).__name__}({fields})"
