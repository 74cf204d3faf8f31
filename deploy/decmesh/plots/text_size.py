"""Text measurement, for fitting a figure's layout to the names in it.

A name that is valid in a scenario is never truncated and never overlaps another.
"""

import re
from bisect import bisect_right
from collections.abc import Iterable, Sequence
from functools import cache
from itertools import pairwise
from typing import Any

import numpy as np
from matplotlib import rc_context
from matplotlib.font_manager import FontProperties, findfont, get_font
from matplotlib.textpath import TextPath

from protocol.process.streams import printable

POINTS_PER_IN = 72.0
NAME_PAD_IN = 0.1
"""Total padding on the two sides of a name."""
KEY_IN, KEY_GAP_IN = 0.28, 0.12
"""The width of a legend handle including its gap, and the gap between legend columns."""


def drawable(text: str) -> str:
    """Replace control characters, and characters that the font lacks, with escape sequences."""
    return "".join(
        character if character == "\n" or _has_glyph(character) else ascii(character)[1:-1]
        for character in printable(text)
    )


@cache
def _has_glyph(character: str) -> bool:
    return bool(get_font(findfont("DejaVu Sans")).get_char_index(ord(character)))


@cache
def width_in(text: str, size: float, *, bold: bool = False) -> float:
    """Return the width of a text's widest line in inches. `size` is the font size in points."""
    font = FontProperties(weight="bold" if bold else "normal")
    lines = [line for line in drawable(text).split("\n") if line.strip()]
    with rc_context({"text.parse_math": False}):
        paths = [TextPath((0.0, 0.0), line, size=size, prop=font) for line in lines]
    # Use the control points, because the exact extents take longer to compute than the drawing.
    return max((float(np.ptp(path.vertices[:, 0])) for path in paths), default=0.0) / POINTS_PER_IN


def names_width_in(names: Iterable[str], size: float, min_in: float) -> float:
    """Return the width of a column of names in inches, but at least `min_in`."""
    return max([min_in, *(NAME_PAD_IN + width_in(name, size) for name in names)])


def legend_columns(labels: Sequence[str], size: float, available_in: float) -> int:
    """Return the number of legend columns that fit into `available_in`.

    A legend is filled column by column, and the first columns get any extra entries.
    """
    widths_in = [width_in(label, size) + KEY_IN + KEY_GAP_IN for label in labels]
    for columns in range(len(labels), 1, -1):
        rows, extra = divmod(len(labels), columns)
        ends = [rows * i + min(i, extra) for i in range(columns + 1)]
        if sum(max(widths_in[a:b]) for a, b in pairwise(ends)) <= available_in + KEY_GAP_IN:
            return columns
    return 1


def legend_rows(labels: Sequence[Any], columns: int) -> int:
    """Return the number of rows of a legend with the given number of columns."""
    return -(-len(labels) // columns)


def wrapped(text: str, size: float, available_in: float) -> str:
    """Wrap a text at word boundaries so that it fits into `available_in`."""
    lines = [""]
    for word in text.split():
        longer = f"{lines[-1]} {word}".strip()
        if lines[-1] and width_in(longer, size) > available_in:
            lines.append(word)
        else:
            lines[-1] = longer
    return "\n".join(lines)


def folded(text: str, size: float, available_in: float) -> str:
    """Wrap a text, and break the words that are still too wide, if possible after punctuation."""
    lines = []
    for line in wrapped(text, size, available_in).split("\n"):
        rest = line
        while len(rest) > 1 and width_in(rest, size) > available_in:
            lines.append(_fitting_start(rest, size, available_in))
            rest = rest.removeprefix(lines[-1])
        lines.append(rest)
    return "\n".join(lines)


def _fitting_start(word: str, size: float, available_in: float) -> str:
    length = bisect_right(range(1, len(word)), available_in, key=lambda n: width_in(word[:n], size))
    start = word[: max(length, 1)]
    punctuated = re.match(r".+(?:[_/,:]|[-.](?=\D))", start)
    return punctuated[0] if punctuated else start


def shortened(text: str, size: float, available_in: float, *, letters_min: int) -> str:
    """Truncate a text to fit, or return "" if fewer than `letters_min` characters would remain."""
    if width_in(text, size) <= available_in:
        return text
    for length in range(len(text) - 1, letters_min - 1, -1):
        if width_in(truncated := f"{text[:length]}…", size) <= available_in:
            return truncated
    return ""
