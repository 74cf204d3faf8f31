"""Logarithmic axes show numbers although mathtext is disabled."""

import pytest
from matplotlib import style
from matplotlib.figure import Figure

from decmesh.plots.figures import STYLE, encode_figure


@pytest.mark.parametrize(("limits", "label"), [((1, 1000), "100"), ((2, 6), "3")])
def test_default_labels_are_plain_numbers(limits, label):
    with style.context(["default", STYLE]):
        figure = Figure()
        figure.add_subplot(xscale="log", yscale="log", xlim=limits, ylim=limits)
        svg = encode_figure(figure, "svg").decode()
    assert svg.count(f"<!-- {label} -->") == 2
    assert "mathdefault" not in svg
