"""Thousands of events do not inflate the report or the playback page."""

from dataclasses import replace

import pytest
from matplotlib.figure import Figure

from decmesh.live import recorded_run
from decmesh.metrics.injected.event_timeline import Span, SpanKind
from decmesh.report.charts.timeline import draw_timeline
from decmesh.report.runs import analyse_recording
from decmesh.report.sections import motion_and_elections
from protocol.robot.events import Tipping
from tests.decmesh.recordings import recording, run


@pytest.mark.slow
def test_event_lists_are_bounded_and_count_the_rest():
    events = [(tick, Tipping(begins=True)) for tick in range(3000)]
    busy = recording(replace(run("paper", "run.duration_s=3"), events=events))
    log, remark = motion_and_elections.event_log([analyse_recording(busy, "busy")]).blocks
    assert len(log.rows) == motion_and_elections.EVENTS_MAX
    assert "of 3,000 events" in remark.text
    listed = recorded_run.RecordedRun("busy", busy).events()
    assert len(listed) == recorded_run.EVENTS_MAX
    assert listed[1].words.endswith("(and 2 more until tick 5)")


def test_dense_spans_merge_and_an_isolated_one_remains():
    ticks = [*range(0, 10_000, 2), 2_000_000]
    spans = [Span("hip", tick, tick + 1, SpanKind.ABSENT, "silent") for tick in ticks]
    axes = Figure().subplots()
    draw_timeline(axes, spans, 0.001, (0.0, 3600.0), 6.0)
    assert [bar.get_x() for bar in axes.patches] == [0.0, 2000.0]
