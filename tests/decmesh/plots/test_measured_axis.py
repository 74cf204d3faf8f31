"""Every measured value has a tick, and labels never overlap."""

from itertools import pairwise

import pytest
from matplotlib import style
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure

from decmesh.plots.figures import STYLE
from decmesh.plots.measured_axis import measured_axis


def drawn(values, width_in):
    """Return the axes, and the label and extent of each labelled tick."""
    with style.context(["default", STYLE]):
        figure = Figure(figsize=(width_in, 1.0), dpi=300)
        axes = figure.add_axes((0.0, 0.3, 1.0, 0.6))
        measured_axis(axes, values, "{:g}".format)
        renderer = FigureCanvasAgg(figure).get_renderer()
        return axes, {t.get_text(): t.get_window_extent(renderer) for t in axes.get_xticklabels()}


@pytest.mark.parametrize("width_in", [1.2, 6.3])
@pytest.mark.parametrize(
    "values",
    [[0], [5], [3, 10, 1000], range(3, 31), [3, 4, 5, 999, 1000], [0, 1e-6, 1e-4, 0.3]],
    ids=str,
)
def test_each_value_has_a_tick_and_no_labels_overlap(values, width_in):
    axes, labels = drawn(values, width_in)
    assert sorted([*axes.get_xticks(), *axes.get_xticks(minor=True)]) == list(values)
    assert axes.get_xlim()[0] < values[0] <= values[-1] < axes.get_xlim()[1]
    assert {f"{values[0]:g}", f"{values[-1]:g}"} <= set(labels)
    assert all(left.x1 < right.x0 for left, right in pairwise(labels.values()))


@pytest.mark.parametrize(
    ("values", "scale", "expected"),
    [
        (range(3, 13), "linear", range(3, 13)),
        (range(3, 31), "linear", [3, 6, 10, 15, 20, 25, 30]),
        ([3, 10, 1000], "log", [3, 10, 1000]),
        ([3, 10, 999, 1000], "log", [3, 10, 1000]),
        ([0, 1e-4, 0.01, 0.3], "symlog", [0, 1e-4, 0.01, 0.3]),
    ],
)
def test_all_values_are_labelled_if_they_fit_and_else_the_round_ones(values, scale, expected):
    axes, labels = drawn(values, 1.6)
    assert (axes.get_xscale(), list(labels)) == (scale, [f"{value:g}" for value in expected])
