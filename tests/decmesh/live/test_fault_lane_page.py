"""Each label of the fault lane names the bar that it touches."""

import json
from typing import NamedTuple

import pytest

import decmesh
from decmesh.live.fault_spans import fault_spans
from decmesh.live.lifecycle import recorded_source
from decmesh.metrics.injected.fault_log import faults_in_range
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page
from tests.decmesh.live.test_timeline_page import position

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]
LANE = ".tl-faults canvas"
SPY = """(() => {
  const pen = document.querySelector(".tl-faults canvas").getContext("2d");
  const spy = (name, note) => {
    const draw = CanvasRenderingContext2D.prototype[name];
    pen[name] = (...values) => (note(...values), draw.apply(pen, values));
  };
  const add = (text, left, width, y) => drawn.push([text, left, left + width, Math.floor(y / 17)]);
  window.drawn = [];
  spy("clearRect", () => (drawn.length = 0));
  spy("fillRect", (x, y, width) => pen.fillStyle.startsWith("#") && add("", x, width, y));
  spy("fillText", (s, x, y) => s !== "faults" && add(s, x, pen.measureText(s).width, y));
})()"""
"""Records the opaque rectangles and the labels of the newest frame."""
TOUCH_PX = 8


class Drawn(NamedTuple):
    """A label, or a bar if it has no text."""

    text: str
    left: float
    right: float
    row: int

    def touches(self, other):
        gap_px = max(self.left - other.right, other.left - self.right)
        return self.row == other.row and gap_px < TOUCH_PX


def push(at_s, count, every_s):
    event = {"at_s": at_s, "do": "push", "segment": "trunk", "force_n": 5}
    return {**event, "count": count, "every_s": every_s}


def cut(at_s, link, **keys):
    return {"at_s": at_s, "do": "cut", "link": link, **keys}


def labelled_bars(page):
    """Return each label with the bars that it touches, and the number of all bars."""
    page.wait(f"document.querySelector('{LANE}')?.ariaLabel?.includes('cut')")
    page.browser.evaluate(f"{SPY}, 0")
    page.click("[aria-label='Show all of the run']")
    page.wait("drawn.length")
    drawn = [Drawn(*values) for values in page.browser.evaluate("drawn")]
    bars, labels = [d for d in drawn if not d.text], [d for d in drawn if d.text]
    assert not any(a.touches(b) for a in labels for b in labels if a is not b)
    return [(label.text, [*filter(label.touches, bars)]) for label in labels], len(bars)


def start_px(page, seconds):
    return pytest.approx(position(page, LANE, seconds)[0] - page.boxes(LANE)[0]["x"], abs=1.5)


@pytest.mark.parametrize(
    ("scenario", "settings", "starts_s"),
    [
        (
            "paper",
            {"event": [push(0.5, 3, 0.2), cut(1.0, "knee-hip")]},
            [*(("push on trunk +5 N", at_s) for at_s in (0.5, 0.7, 0.9)), ("knee-hip cut", 1.0)],
        ),
        (
            "chain",
            {
                "body.modules": 6,
                "event": [
                    *(cut(0.4 + 0.1 * i, f"j{i}-j{i + 1}", duration_s=0.25) for i in (1, 2, 3)),
                    cut(0.8, "j5-j6"),
                ],
            },
            [("j1-j2 cut", 0.5), ("j2-j3 cut", 0.6), ("j3-j4 cut", 0.7), ("j5-j6 cut", 0.8)],
        ),
    ],
    ids=["pushes", "healed cuts"],
)
def test_a_cut_after_three_faults_has_its_own_name(browser, tmp_path, scenario, settings, starts_s):
    decmesh.run(scenario, set={"run.duration_s": 3, **settings}).save(tmp_path / "run")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        for width in (1280, 400):
            browser.resize(width, 800)
            browser.screenshot()  # Renders a frame at the new size.
            labels, _ = labelled_bars(page)
            found = sorted(([bar.left for bar in bars], text) for text, bars in labels)
            assert found == [([start_px(page, at_s)], text) for text, at_s in starts_s]


def test_faults_without_room_are_counted_and_the_longest_keeps_its_name(browser, tmp_path):
    events = [push(0.2, 12, 0.11), cut(1.0, "knee-hip")]
    decmesh.run("paper", set={"run.duration_s": 3, "event": events}).save(tmp_path / "run")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        labels, bar_count = labelled_bars(page)
        assert [bar.left for bar in dict(labels)["knee-hip cut"]] == [start_px(page, 1.0)]
        counts = [int(text.split()[0]) if "more faults" in text else 1 for text, _ in labels]
        assert sum(counts) == bar_count == 13
        assert max(counts) > 1


def test_a_short_cut_keeps_its_name_among_longer_faults(browser, tmp_path):
    pushes = [{**push(0.1 + 0.02 * i, 1, 1), "duration_s": 0.8} for i in range(5)]
    events = [*pushes, cut(0.5, "knee-hip", duration_s=0.1)]
    decmesh.run("paper", set={"run.duration_s": 1, "event": events}).save(tmp_path / "run")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        assert "knee-hip cut" in dict(labelled_bars(page)[0])


def test_samples_end_a_healed_cut_and_add_the_next_one(browser, tmp_path):
    """The spool of a running robot ends at tick 100, during the first cut."""
    cuts = {90: [], 110: ["j1-j2"], 120: ["j1-j2", "j5-j6"], 130: ["j5-j6"], 140: ["j5-j6"]}
    samples = f"""Object.entries({json.dumps(cuts)}).map(([tick, links]) => ({{
      tick: +tick,
      faults: new Map(links.map((link) => [`${{link}} cut`, [`${{link}} cut`, "cut", link]])),
    }}))"""
    call = f"continuedFaults([[95, 100, 'any name', 'cut', ['j1-j2']]], 100, {samples})"
    decmesh.run("paper", set={"run.duration_s": 0.01}).save(tmp_path / "run")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        browser.evaluate(f"import('./samples.js').then((m) => (window.spans = m.{call})), 0")
        page.wait("window.spans")
        spans = browser.evaluate("spans")
    assert spans == [[95, 121, "any name", "cut", ["j1-j2"]], [120, 141, "j5-j6 cut", "cut"]]


def test_samples_name_no_fault_from_the_merged_values_of_others(browser, tmp_path):
    """A trace adds a delay to a constant loss after tick 100, where the spool ends."""
    values = {90: "loss 10 %", 110: "loss 10 %", 120: "loss 10 %, delay 1 ms"}
    samples = f"""Object.entries({json.dumps(values)}).map(([tick, text]) => ({{
      tick: +tick,
      faults: new Map([[`j1-j2 ${{text}}`, [`j1-j2: ${{text}}`, "link", "0-1"]]]),
    }}))"""
    faults = [["j1-j2: loss 10 %", "link", ["0-1"]], ["j1-j2: trace", "link", []]]
    call = f"continuedFaults({json.dumps([[0, 100, *each] for each in faults])}, 100, {samples})"
    decmesh.run("paper", set={"run.duration_s": 0.01}).save(tmp_path / "run")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        browser.evaluate(f"import('./samples.js').then((m) => (window.spans = m.{call})), 0")
        page.wait("window.spans")
        spans = browser.evaluate("spans")
    assert spans == [[0, 121, *each] for each in faults]


def test_the_server_and_the_samples_name_the_same_parts(browser, tmp_path):
    events = [cut(0.01, "knee-hip"), {"at_s": 0.01, "do": "unplug", "joint": "ankle"}]
    decmesh.run("paper", set={"run.duration_s": 0.05, "event": events}).save(tmp_path / "run")
    source = recorded_source([tmp_path / "run"])
    run = source.runs[0].run
    view = {
        "boards": [{"joint": j, "state": "absent" if j == "ankle" else ""} for j in run.joints],
        "cables": [{"ends": ["knee", "hip"], "links": [{"look": "cut", "faults": "cut"}]}],
    }
    call = f"[...m.sampleOf({json.dumps(view)}, 0).faults.values()].map((each) => each.slice(1))"
    with served_page(browser, source) as page:
        browser.evaluate(f"import('./samples.js').then((m) => (window.parts = {call})), 0")
        page.wait("window.parts")
        sampled = browser.evaluate("parts")
    spans = fault_spans(faults_in_range(run), run.end_tick)
    assert sorted(sampled) == sorted([span.kind, *span.parts] for span in spans)
