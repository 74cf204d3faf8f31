"""The plot of one signal name, as the page receives it from a running robot or a recording."""

from collections.abc import Mapping, Sequence
from typing import Any

from decmesh.live.server import Request
from decmesh.plots.signal_steps import SCALE_MAX, Steps


def requested_name(request: Request, names: Sequence[str]) -> str:
    """Return the name that the parameter `index` selects. Raises ValueError."""
    if (index := request.numbers.get("index", 0)) >= len(names):
        raise ValueError(f"there is no signal {index}; the run has {len(names)} signal names")
    return names[index]


def signal_plot(curves: Mapping[int, Steps], kept_from: int | None = None) -> dict[str, Any]:
    """Return each board's pairs of tick and value. A gap is None, and an off-scale value is text.

    `kept_from` is the tick before which requested values have been discarded, if any were.
    """
    lines = [{"board": board, "points": _points(curves[board])} for board in sorted(curves)]
    return {"lines": lines, "kept_from": kept_from}


def _points(curve: Steps) -> list[tuple[int, float | str | None]]:
    return [
        (tick, value if abs(value) <= SCALE_MAX else f"{value:.3g}" if is_set else None)
        for tick, value, is_set in zip(*(column.tolist() for column in curve), strict=True)
    ]
