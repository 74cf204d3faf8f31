"""Each label in the timeline chart belongs unambiguously to its own span."""

from itertools import combinations

import pytest
from matplotlib import style
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure

from decmesh.metrics.injected.event_timeline import Span, SpanKind
from decmesh.plots.figures import STYLE
from decmesh.report.charts.strips import stacked_panels
from decmesh.report.charts.timeline import SPAN_STYLES, draw_timeline
from tests.decmesh.report.charts.test_names import visible_texts

ABSENT, SYNCING, FAULT = (
    str(SpanKind.ABSENT),
    str(SpanKind.SYNCING),
    "fault 1: controller raised",
)


def drawn_labels(*spans: Span) -> list[str]:
    """Return the labels drawn for ten seconds on six inches, where a character spans 80 ticks."""
    axes = Figure().add_subplot()
    draw_timeline(axes, spans, 0.001, (0.0, 10.0), 6.0)
    return [text.get_text() for text in axes.texts if text.get_text()]


@pytest.mark.parametrize(
    ("absent_until", "syncing_until", "labels"),
    [
        (4500, 4510, [ABSENT]),
        (7000, 7010, [ABSENT]),
        (4500, 8000, [SYNCING]),
        (7000, 9900, [ABSENT, SYNCING]),
    ],
)
def test_absence_is_not_labelled_as_syncing(
    absent_until: int, syncing_until: int, labels: list[str]
) -> None:
    absent = Span("hip", 4000, absent_until, SpanKind.ABSENT, ABSENT)
    assert (
        drawn_labels(absent, Span("hip", absent_until, syncing_until, SpanKind.SYNCING, SYNCING))
        == labels
    )


def test_short_fault_is_labelled_after_its_span() -> None:
    assert drawn_labels(Span("hip", 100, 110, SpanKind.FAULT, FAULT)) == [FAULT]


def test_a_label_ends_before_the_next_span_of_its_lane() -> None:
    long, late = (Span("hip", first, 9000, SpanKind.PUSH, FAULT) for first in (100, 200))
    assert drawn_labels(late, long) == [FAULT]


def test_each_kind_of_span_has_a_style_of_its_own() -> None:
    assert len({str(each) for each in SPAN_STYLES.values()}) == len(SpanKind) - 1


@pytest.mark.slow
@pytest.mark.parametrize("left_in", [1.0, 3.0])
def test_the_legend_names_every_kind_and_covers_nothing(left_in: float) -> None:
    spans = [Span("hip", 50 * i, 50 * i + 40, kind, kind) for i, kind in enumerate(SpanKind)]
    with style.context(["default", STYLE]):
        figure, (above,) = stacked_panels([1.0], (0.0, 1.0), left_in, spans, 0.001)
        FigureCanvasAgg(figure)
        figure.draw_without_rendering()
    legend = figure.axes[-1].get_legend()
    assert legend is not None
    assert len(legend.get_texts()) == len(SpanKind)
    assert legend.get_window_extent().y1 < above.bbox.y0
    assert not any(a.overlaps(b) for (_, a), (_, b) in combinations(visible_texts(figure), 2))
