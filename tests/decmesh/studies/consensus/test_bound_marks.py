"""The marks, label and legend of percentiles that are only lower bounds."""

from matplotlib.figure import Figure
from matplotlib.markers import CARETUPBASE

from decmesh.studies.consensus.bound_marks import BoundedPoint, bound_keys, draw_bounds
from decmesh.studies.consensus.run import Quantiles


def test_each_bound_has_a_caret_and_the_highest_has_the_label():
    axes = Figure().add_subplot()
    with_median = BoundedPoint(3, 2, Quantiles(2, 3, 4, 5), "red")
    without_median = BoundedPoint(3, None, Quantiles(6, 7, 8, 9), "blue")
    draw_bounds(axes, [with_median, without_median])
    carets = [line for line in axes.lines if line.get_marker() == CARETUPBASE]
    fills = {line.get_ydata()[0]: line.get_markerfacecolor() for line in carets}
    assert fills == {4: "none", 6: "blue", 8: "none"}
    assert len({line.get_transform().transform((3, 0))[0] for line in carets}) == 2
    assert [(text.get_text(), text.xy) for text in axes.texts] == [(">8", (3, 8))]


def test_the_legend_has_only_the_marks_in_use():
    assert not bound_keys([])
    assert list(bound_keys([2])) == ["lower bound of p99"]
    assert list(bound_keys([2, None])) == ["lower bound of p99", "lower bound of median"]
