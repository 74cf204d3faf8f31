"""Plots are tall enough, colours have one meaning, and segments are named as in the report."""

import re
from math import dist

import pytest
from matplotlib.colors import to_rgb

from decmesh.live.curves import LINES_MAX
from decmesh.live.lifecycle import recorded_source
from decmesh.live.server import PAGE
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page

PLOTS = ".tl-charts canvas"
HEALTH_STATES = ("running", "starting", "degraded", "impaired", "shut-down", "failed")


@pytest.fixture(scope="module", params=["paper", "biped"])
def folder(request, tmp_path_factory):
    path = tmp_path_factory.mktemp("runs") / request.param
    short = ["--set", "run.duration_s=0.2", "--set", "event=[]", "--no-follow-up"]
    result = decmesh("run", request.param, "--twin", *short, "--out", path)
    assert (path / "run.mcap").exists(), result.stderr
    return path


def test_each_line_has_its_own_colour_which_no_health_state_has():
    palette = re.search(r"const COLOURS = (.*)", (PAGE / "chart.js").read_text(encoding="utf-8"))
    joints = re.findall(r"#\w{6}", palette[1])
    assert len(set(joints)) >= LINES_MAX
    style = (PAGE / "page.css").read_text(encoding="utf-8")
    for state in HEALTH_STATES:
        colour = to_rgb(re.search(rf"--{state}: (#\w{{6}})", style)[1])
        assert min(dist(colour, to_rgb(joint)) for joint in joints) > 0.25, state


@pytest.mark.slow
@NEEDS_BROWSER
def test_plots_are_readable_in_a_low_window_and_each_can_be_shown(browser, folder):
    with served_page(browser, recorded_source([folder])) as page:
        page.wait_for(".outcome:is(.good, .warned, .bad)")
        browser.resize(1920, 1200)
        page.wait("document.querySelectorAll('.tl-choice [aria-pressed=true]').length === 4")
        browser.resize(1366, 680)
        page.wait_for(".tl-choice [aria-pressed=false]")
        assert min(box["height"] for box in page.boxes(PLOTS)) >= 100
        body = page.boxes(".body .segment")
        assert max(box["bottom"] for box in body) - min(box["top"] for box in body) >= 260
        assert page.each(".tl-charts", "e.scrollHeight > e.clientHeight") == [False]
        for _ in range(page.count(".tl-choice [aria-pressed=false]")):
            page.click(".tl-choice [aria-pressed=false]")
        assert [box["height"] >= 100 for box in page.boxes(PLOTS)] == [True] * 4


@pytest.mark.slow
@NEEDS_BROWSER
def test_segments_have_the_same_names_as_in_the_report(browser, folder):
    with served_page(browser, recorded_source([folder])) as page:
        page.wait_for(".tl-charts .tl-key")
        names = page.each(".tl-charts figure:first-child .tl-key", "e.firstChild.textContent")
    names = {name.strip() for name in names}
    assert {name.split()[-1] for name in names} == {"shank", "thigh", "trunk"}
    decmesh("report", folder)
    figures = [path.read_text(encoding="utf-8") for path in (folder / "figures").glob("*.svg")]
    labels = [set(re.findall(r"(?:>|<!-- )([^<>]+?)(?:</text>| -->)", svg)) for svg in figures]
    assert any(names <= texts for texts in labels)
