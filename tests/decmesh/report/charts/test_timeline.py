"""Each label in the timeline chart belongs unambiguously to its own span."""

import pytest
from matplotlib.figure import Figure

from decmesh.metrics.injected.event_timeline import Span, SpanKind
from decmesh.report.charts.timeline import draw_timeline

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
