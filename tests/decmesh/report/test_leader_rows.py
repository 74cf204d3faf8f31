"""The report's timeline shows the page's overlaps and gaps, and nothing broken looks healthy."""

from functools import cache

import pytest
from matplotlib.figure import Figure

from decmesh.live.recorded_leaders import RecordedLeaders
from decmesh.metrics.injected.event_timeline import SpanKind
from decmesh.report.charts.leader_rows import _label_lengths, leader_marks
from decmesh.report.charts.strips import Strips, limits, strips
from decmesh.report.charts.timeline import SPAN_STYLES
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool

FAULTS = (
    'event=[{at_s=0.125, do="unplug", joint="hip", duration_s=0.03},'
    ' {at_s=0.29, do="cut", link="ankle-knee", duration_s=0.1}]'
)


@cache
def analysis(protocol):
    settings = "run.duration_s=1", "unattended.how=braked", f"election.protocol={protocol}"
    return RunAnalysis(read_back(native_spool("paper", *settings, FAULTS)))


@pytest.mark.parametrize("protocol", ["max-consensus", "quorum"])
def test_the_report_and_the_page_have_the_same_stretches(protocol):
    marks, page = (
        leader_marks(analysis(protocol)),
        RecordedLeaders(analysis(protocol)).lanes(0, 1000),
    )
    for stretches, shown in (
        (marks.overlaps, page["several"]),
        (marks.gaps, [mark for mark in page["none"] if not mark.is_hand_over]),
        (marks.hand_overs, [mark for mark in page["none"] if mark.is_hand_over]),
    ):
        assert [each.ticks for each in stretches] == [range(*mark[:2]) for mark in shown]
    assert marks.gaps[0].ticks.start == 125
    assert bool(marks.hand_overs) == (protocol == "quorum") != bool(marks.overlaps)


@pytest.mark.slow
def test_lengths_are_labelled_and_a_briefly_absent_link_is_hatched():
    run = analysis("max-consensus")
    data = Strips(run.recording, run.epochs, run.spans, leaders=leader_marks(run))
    winners, _w, _rounds, loss, *_ = strips(data, limits([data])).axes
    count = run.leader_count
    lengths = {f"{len(each.longest)} ms" for each in (count.gaps, count.overlaps)}
    assert lengths <= {text.get_text() for text in winners.texts}
    hatched = [path for bars in loss.collections if bars.get_hatch() for path in bars.get_paths()]
    spans_s = [tuple(path.get_extents().intervalx) for path in hatched]
    assert spans_s == [pytest.approx((0.125, 0.155), abs=0.002)] * 2


def test_a_length_stands_inside_a_long_bar_and_after_a_short_one():
    axes = Figure().add_subplot(xlim=(0, 10))
    _label_lengths(axes, [(1.0, 3.0), (6.0, 0.1)], ["3 s", "0.1 s"], 0.0, 1.0, is_dark=False)
    inside_s, after_s = (text.get_position()[0] for text in axes.texts)
    assert 1.0 < inside_s < 1.5
    assert 6.1 < after_s < 6.6


def test_a_degraded_board_is_hatched_and_not_green():
    style = SPAN_STYLES[SpanKind.DEGRADED]
    red, green, _blue = bytes.fromhex(style["facecolor"][1:])
    assert (red > green, "hatch" in style) == (True, True)
