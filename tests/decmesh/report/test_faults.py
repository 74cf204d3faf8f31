"""Faults on the first screen of a report and in its motion plot."""

import re
from dataclasses import replace

import numpy as np
import pytest
from matplotlib import style

from decmesh.plots.fault_marks import COLOUR
from decmesh.plots.figures import STYLE, stacked_figure
from decmesh.report.compose import compose
from decmesh.report.page import PageTable
from decmesh.report.runs import analyse_recording
from protocol.robot.events import Push
from tests.decmesh.recordings import recording, run

pytestmark = pytest.mark.slow
CUT = 'event=[{at_s=0.4, do="cut", link="ankle-knee", duration_s=0.2}]'
PLUG = '{at_s=0.5, do="plug", joint="neck", module="head"}'
LOSSY_CUT = "lossy", "run.duration_s=1", CUT


def angle_panel(trajectory):
    with style.context(["default", STYLE]):
        return stacked_figure([("", trajectory)], strip=True).axes[0]


def labels(axes):
    return [(text.xy[0], text.get_text()) for text in axes.texts if text.get_color() == COLOUR]


def test_the_header_names_the_faults_and_no_table_precedes_the_elections():
    page, _ = compose([analyse_recording(recording(run(*LOSSY_CUT)), "cut")])
    header = page.html().partition("</header>")[0]
    assert "<dt>throughout</dt><dd>all links: loss 20 %</dd>" in header
    assert "<dt>0.4 to 0.6 s</dt><dd>ankle-knee cut; all agree " in header
    motion, elections = page.sections[:2]
    assert elections.anchor == "elections"
    assert not any(isinstance(block, PageTable) for block in motion.blocks)


def test_the_motion_plot_labels_all_faults_and_shades_the_temporary_ones():
    axes = angle_panel(run(*LOSSY_CUT))
    assert labels(axes) == [(0.0, "all links: loss 20 %"), (0.4, "ankle-knee cut")]
    ((shade,),) = (collection.get_paths() for collection in axes.collections)
    assert shade.get_extents().intervalx == pytest.approx([0.4, 0.6], abs=0.003)


def test_many_labels_are_counted_and_stay_inside_the_plot_above_the_curves():
    pushes = [(900 + i, Push(2, 10.0, 1)) for i in range(50)]
    axes = angle_panel(replace(run("paper", "run.duration_s=1"), events=pushes))
    assert [text for _, text in labels(axes)] == [*["push on trunk +10 N"] * 4, "46 more"]
    highest = axes.transData.transform((0.0, axes.dataLim.y1))[1]
    for box in (text.get_window_extent() for text in axes.texts if text.get_color() == COLOUR):
        assert axes.bbox.x0 <= box.x0 < box.x1 <= axes.bbox.x1
        assert highest < box.y0 < box.y1 <= axes.bbox.y1
        (shade,) = axes.collections
        assert shade.get_paths()[0].get_extents(shade.get_transform()).y1 < box.y0 + 1.0


@pytest.mark.parametrize(("events", "first_s"), [(PLUG, 0.5), ("", np.inf)])
def test_an_empty_socket_has_no_angle_curve(events, first_s):
    axes = angle_panel(run("add-module", "run.duration_s=1", f"event=[{events}]"))
    labels = [line.get_label() for line in axes.lines]
    neck = labels.index("trunk") + 1
    assert (labels[neck] == "neck") == bool(events)
    times_s, angles_deg = axes.lines[neck].get_data()
    drawn_s = times_s[np.isfinite(angles_deg)]
    assert drawn_s.min(initial=np.inf) == pytest.approx(first_s, abs=0.004)


@pytest.mark.parametrize(
    ("events", "rows"), [("", ["hip → neck (free socket)"]), (PLUG, ["hip → neck", "neck → hip"])]
)
def test_a_free_socket_is_one_labelled_row_among_the_links(events, rows):
    trajectory = run("add-module", "run.duration_s=1", f"event=[{events}]")
    page, _ = compose([analyse_recording(recording(trajectory), "socket")])
    pattern = r'>([^<]*neck[^<]*)</td><td class="n" data-of="sent"'
    assert re.findall(pattern, page.html()) == rows
