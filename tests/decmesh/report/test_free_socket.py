"""A socket appears in the legends, the enabled boards and the faults only if it had a module."""

from types import SimpleNamespace

import pytest
from matplotlib.figure import Figure

from decmesh.metrics.injected.event_timeline import timeline
from decmesh.plots.drawing import segment_labels
from decmesh.report.charts.strips import draw_winners
from decmesh.report.charts.timeline import lane_names
from tests.decmesh import recordings

PLUG = '{at_s=0.1, do="plug", joint="neck", module="head"}'


@pytest.mark.parametrize("event", ["", PLUG])
def test_a_socket_is_shown_once_it_has_had_a_module(event):
    run = recordings.run("add-module", "run.duration_s=0.2", f"event=[{event}]")
    axes = Figure().subplots()
    draw_winners(axes, SimpleNamespace(recording=recordings.recording(run), epochs=None))
    shown = (
        3 in segment_labels(run),
        "neck" in lane_names(timeline(run)),
        "neck" in [label.get_text() for label in axes.get_yticklabels()],
    )
    assert shown == (bool(event),) * 3
