"""Captions that replace the rows of panels in which nothing changes."""

from collections.abc import Callable, Sequence
from math import isnan

from decmesh.studies.consensus.quantity_figure import Quantity, point_of
from decmesh.studies.consensus.rates import INTERVAL, Rate
from decmesh.studies.consensus.run import ConsensusRow, Quantiles
from decmesh.tabular.percentages import percent


def flat_caption(
    quantity: Quantity, rows: Sequence[ConsensusRow], line_of: Callable[[ConsensusRow], str]
) -> str | None:
    """Return the values of a quantity as a sentence, if each line has only one; otherwise None.

    Lines of a single point are always flat, so their panel stays unless they also coincide.
    """
    by_line: dict[str, set[float | None]] = {}
    for row in rows:
        by_line.setdefault(line_of(row), set()).update(_drawn(quantity, row))
    if any(len(values) > 1 for values in by_line.values()):
        return None
    lines_by_value: dict[float | None, list[str]] = {}
    for line, (value,) in by_line.items():
        lines_by_value.setdefault(value, []).append(line)
    label = quantity.label.replace("\n", " ")
    if len(lines_by_value) == 1:
        text = _text(quantity, *lines_by_value)
        return f"{label}: {text} at every point{_interval(quantity, rows)}."
    if len(by_line) == len(rows):
        return None
    parts = (
        f"{_text(quantity, value)} for {' and '.join(lines)}"
        + _interval(quantity, [row for row in rows if line_of(row) in lines])
        for value, lines in lines_by_value.items()
    )
    return f"{label}: {'; '.join(parts)}."


def _drawn(quantity: Quantity, row: ConsensusRow) -> list[float | None]:
    value = quantity.value(row)
    ends = (value.p50, value.p99) if isinstance(value, Quantiles) else (point_of(value),)
    return [None if end is None or isnan(end) else end for end in ends]


def _interval(quantity: Quantity, rows: Sequence[ConsensusRow]) -> str:
    """Describe the widest interval of rows with the same rate; "" for another quantity."""
    if not (rates := [rate for rate in map(quantity.value, rows) if isinstance(rate, Rate)]):
        return ""
    low, high = min(rate.low for rate in rates), max(rate.high for rate in rates)
    return f" ({INTERVAL}: {percent(low)} to {percent(high)}%)"


def _text(quantity: Quantity, value: float | None) -> str:
    if value is None:
        return "no value"
    return f"{100.0 * value:g}%" if quantity.is_fraction else f"{value:,g}"
