"""A horizontal axis with a tick at each measured value, and as many labels as fit."""

from collections.abc import Callable, Iterable
from decimal import Decimal

import numpy as np
from matplotlib import rcParams
from matplotlib.axes import Axes
from matplotlib.ticker import FixedLocator, FuncFormatter, NullFormatter

from decmesh.plots.text_size import width_in

LINEAR_GAP_MIN = 0.08
"""An axis is linear if its closest values are at least this fraction of its length apart."""
MARGIN = 0.07
"""The space at each end, as a fraction of the distance between the outer values."""
LABEL_GAP_IN, SPARSE_GAP_IN = 0.03, 0.1
"""The least space between labels if all values have one, and if only some have."""


def measured_axis(
    axes: Axes, values: Iterable[float], label: Callable[[float], str], *, log: bool | None = None
) -> None:
    """Scale and label the x axis for non-negative values. The axes must have their final width.

    By default, the scale is logarithmic if a linear one would crowd the values. A zero then lies
    left of the smallest positive value, on a linear piece.
    """
    ticks = sorted(set(values))
    positive = [tick for tick in ticks if tick > 0]
    if len(positive) > 1 and (is_crowded(ticks) if log is None else log):
        if ticks[0] > 0:
            axes.set_xscale("log")
        else:
            decades = float(np.log10(positive[-1] / positive[0]))
            axes.set_xscale("symlog", linthresh=positive[0], linscale=decades / 4)
    scale = axes.xaxis.get_transform()
    places = scale.transform(np.array(ticks, dtype=float))
    margin = MARGIN * float(np.ptp(places)) or float(places[0]) or 1.0
    limits = np.array([places[0] - margin, places[-1] + margin])
    axes.set_xlim(*scale.inverted().transform(limits))

    length_in = axes.bbox.width / axes.figure.dpi
    places_in = (places - limits[0]) / np.ptp(limits) * length_in
    labelled = _labelled(dict(zip(ticks, places_in, strict=True)), label)
    axes.xaxis.set_major_locator(FixedLocator(labelled))
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _place: label(value)))
    axes.xaxis.set_minor_locator(FixedLocator([tick for tick in ticks if tick not in labelled]))
    axes.xaxis.set_minor_formatter(NullFormatter())


def is_crowded(values: Iterable[float]) -> bool:
    """Return whether values are close on a linear scale, and more even on a logarithmic one."""
    ticks = sorted(set(values))
    positive = [tick for tick in ticks if tick > 0]
    if len(positive) <= 1:
        return False
    linear, log = (np.diff(places) / np.ptp(places) for places in (ticks, np.log(positive)))
    return bool(linear.min() < LINEAR_GAP_MIN and linear.std() > log.std())


def _labelled(places_in: dict[float, float], label: Callable[[float], str]) -> list[float]:
    """Select all values if their labels fit, or else the two ends and the roundest that fit."""
    ticks = list(places_in)
    halves_in = {tick: width_in(label(tick), rcParams["xtick.labelsize"]) / 2 for tick in ticks}

    def fitting(gap_in: float) -> list[float]:
        chosen: list[float] = []
        for tick in [ticks[-1], *ticks[:-1][:1], *sorted(ticks[1:-1], key=_roundness)]:
            if all(
                abs(places_in[tick] - places_in[other])
                >= halves_in[tick] + halves_in[other] + gap_in
                for other in chosen
            ):
                chosen.append(tick)
        return sorted(chosen)

    return ticks if fitting(LABEL_GAP_IN) == ticks else fitting(SPARSE_GAP_IN)


def _roundness(value: float) -> tuple[int, bool, bool]:
    """Sort by the last significant digit: tens before units, and there fives, then even ones."""
    _, digits, exponent = Decimal(f"{value:.12g}").normalize().as_tuple()
    return -int(exponent), digits[-1] % 5 > 0, digits[-1] % 2 > 0
