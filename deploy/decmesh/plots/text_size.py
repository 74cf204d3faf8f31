"""How much room text takes in a figure: what has names is made as wide as they are.

Rule: a name that a scenario may have is never cut, and never runs into another.
"""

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
"""Between a name and what it is the name of, and on its other side."""
KEY_IN, KEY_GAP_IN = 0.28, 0.12
"""Of a legend: the handle before a label with its gap, and the gap between columns."""


def drawable(text: str) -> str:
    """Write control characters, and others that the font lacks, as their numbers."""
    return "".join(
        letter if letter == "\n" or _has_glyph(letter) else ascii(letter)[1:-1]
        for letter in printable(text)
    )


@cache
def _has_glyph(letter: str) -> bool:
    return bool(get_font(findfont("DejaVu Sans")).get_char_index(ord(letter)))


@cache
def width_in(text: str, size: float, *, bold: bool = False) -> float:
    """Width of the widest line of a text, in inches; `size` is that of its letters, in points."""
    font = FontProperties(weight="bold" if bold else "normal")
    lines = [line for line in drawable(text).split("\n") if line.strip()]
    with rc_context({"text.parse_math": False}):
        paths = [TextPath((0.0, 0.0), line, size=size, prop=font) for line in lines]
    # Of the points that curves are drawn by: their own extents take longer than to draw them.
    return max((float(np.ptp(path.vertices[:, 0])) for path in paths), default=0.0) / POINTS_PER_IN


def names_in(names: Iterable[str], size: float, least_in: float) -> float:
    """Room for names in a column, in inches, at least so much."""
    return max(least_in, *(NAME_PAD_IN + width_in(name, size) for name in names))


def legend_columns(labels: Sequence[str], size: float, room_in: float) -> int:
    """How many columns of a legend fit: it is filled column by column, the first ones more."""
    widths_in = [width_in(label, size) + KEY_IN + KEY_GAP_IN for label in labels]
    for columns in range(len(labels), 1, -1):
        rows, more = divmod(len(labels), columns)
        ends = [rows * i + min(i, more) for i in range(columns + 1)]
        if sum(max(widths_in[a:b]) for a, b in pairwise(ends)) <= room_in + KEY_GAP_IN:
            return columns
    return 1


def rows_of(labels: Sequence[Any], columns: int) -> int:
    """How many rows a legend with so many columns has."""
    return -(-len(labels) // columns)


def wrapped(text: str, size: float, room_in: float) -> str:
    """Break a text into lines between words, where it is wider than there is room."""
    lines = [""]
    for word in text.split():
        longer = f"{lines[-1]} {word}".strip()
        if lines[-1] and width_in(longer, size) > room_in:
            lines.append(word)
        else:
            lines[-1] = longer
    return "\n".join(lines)


def shortened(text: str, size: float, room_in: float, *, letters_min: int) -> str:
    """Cut a text where it is wider than there is room; leave it out if too little would be left."""
    if width_in(text, size) <= room_in:
        return text
    for letters in range(len(text) - 1, letters_min - 1, -1):
        if width_in(cut := f"{text[:letters]}…", size) <= room_in:
            return cut
    return ""
