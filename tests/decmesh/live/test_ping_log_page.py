"""A ping log with a further loss, from the running robot to its report, in both browsers."""

import io
from itertools import combinations

import numpy as np
import pytest
from matplotlib import style
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.colors import to_rgb
from PIL import Image

from decmesh.metrics.injected.event_timeline import SpanKind
from decmesh.plots.figures import STYLE
from decmesh.report.charts.timeline import SPAN_STYLES
from decmesh.report.compose import compose, write
from decmesh.report.runs import read_runs
from tests.decmesh.live.pages import live_run
from tests.decmesh.report.charts.test_names import visible_texts
from tests.system.rig import eventually

pytestmark = [pytest.mark.slow, pytest.mark.processes]
LOST, SLOW = range(62, 92, 3), [*range(20, 30), *range(60, 100)]
"""The requests without a reply, and those with a late one. They are 10 ms apart."""
SPY = """import("./fault_lane.js").then(({ FaultLane: { prototype } }) => {
  const { fit } = prototype;
  prototype.fit = function (...values) {
    fit.apply(this, values);
    window.lane = this;
  };
}) && 0"""
LABELS = "lane.rows.flat().map(({ text }) => text)"
TRACES = """(window.lane?.bars ?? []).map(({ fault }) => fault)
  .filter(([, , name]) => name.startsWith("all links: trace")).map((fault) => fault.slice(0, 2))"""


def write_log(path):
    round_trips_ms = {i: 6 if i in SLOW else 0.5 for i in range(300) if i not in LOST}
    lines = (
        f"[{1_700_000_000 + i / 100 + time_ms / 1e3:.6f}] 64 bytes from a: icmp_seq={i + 1}"
        f" ttl=64 time={time_ms} ms\n"
        for i, time_ms in round_trips_ms.items()
    )
    path.write_text("".join(lines))
    return path


def wait_for_trace(page, ticks):
    eventually(lambda: page.browser.evaluate(TRACES) == [ticks], timeout_s=30.0)


def drawn_strips(pictures):
    (make,) = (
        make
        for image, make in zip(pictures.images, pictures.factories, strict=True)
        if image.name == "elections"
    )
    with style.context(["default", STYLE]):
        figure = make()
        FigureCanvasAgg(figure)
        figure.draw_without_rendering()
    return figure


def pixel_count(screenshot, kind):
    pixels = np.asarray(Image.open(io.BytesIO(screenshot)).convert("RGB"))
    colour = 255 * np.array(to_rgb(SPAN_STYLES[kind]["facecolor"]))
    return (np.abs(pixels - colour).max(axis=2) < 3).sum()


def test_the_trace_and_the_loss_are_distinct_on_every_page(each_browser, tmp_path):
    browser, folder = each_browser, tmp_path / "run"
    options = "--link-trace", str(write_log(tmp_path / "ping.log")), "--no-follow-up"
    options += "--set", "network.ready_ms=0.4"
    with live_run(browser, "paper", folder, *options, codes=[130]) as page:
        browser.evaluate(SPY)
        page.step(550 - page.tick())
        wait_for_trace(page, [200, 300])
        page.command("loss 30% knee-hip --for 400ms")
        page.step(850)
        wait_for_trace(page, [200, 1000])
        page.wait(f"{LABELS}.includes('knee-hip: loss 30 %')")
        page.click("[data-command=stop]")
        page.wait_for(".headline", "stopped")
        page.wait("lane.canvas.isConnected")
        wait_for_trace(page, [200, 1000])
        assert "knee-hip: loss 30 %" in browser.evaluate(LABELS)

    report, pictures = compose(read_runs([folder]))
    figure = drawn_strips(pictures)
    lanes = figure.axes[-1]
    assert [text.get_text() for text in lanes.get_yticklabels()] == ["knee-hip", "all links: trace"]
    legend = [text.get_text() for text in lanes.get_legend().get_texts()]
    assert legend == ["cut or outage", "loss", "delay"]
    texts = combinations(visible_texts(figure), 2)
    assert [(a, b) for (a, box), (b, other) in texts if box.overlaps(other)] == []

    pictures.draw()
    browser.open(write(report, pictures, tmp_path / "report")[0], 1366, 900)
    picture = "document.querySelector('img[alt^=\"Elections over time\"]')"
    browser.evaluate(f"{picture}.scrollIntoView({{ block: 'end', behavior: 'instant' }}), 0")
    for kind in (SpanKind.LOSS, SpanKind.DELAY):
        eventually(lambda kind=kind: pixel_count(browser.screenshot(), kind) > 1000)
