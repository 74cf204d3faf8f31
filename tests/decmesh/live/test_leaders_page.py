"""The page shows who led, and its command line sends one command at a time."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.live.finished_runs import outcome_view
from decmesh.live.page_sources import RecordedSource
from decmesh.live.recorded_run import RecordedRun
from tests.decmesh.live.pages import NEEDS_BROWSER, live_run, served_page
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]

STRIP, GAP_FIGURE = ".tl-strip canvas", ".tl-story > :nth-child(3)"
OVERLAP_RGB, GAP_RGB = (0xA5, 0x0F, 0x2D), (0xF5, 0xE6, 0x42)


def playback(browser, run):
    source = RecordedSource([run])
    source.routes = {**source.routes, "GET outcome": lambda _request: outcome_view(run.analysis)}
    return served_page(browser, source)


def headline(page):
    return page.each(".tl-story > div", "e.innerText.split('\\n').slice(1)")


def columns_with(page, colour, rows):
    """Return the shares of the strip's width at which some of its rows have a colour."""
    (box,) = page.boxes(STRIP)
    top, left = round(box["top"]), round(box["left"])
    pixels = page.browser.pixels()[top + rows.start : top + rows.stop, left : round(box["right"])]
    return np.flatnonzero((pixels == colour).all(axis=2).any(axis=0)) / box["width"]


def shown_events(page):
    lines = page.each(".events li", "e.checkVisibility() && e.innerText.split('\\n').at(-1)")
    return [line for line in lines if line]


def test_an_overlap_and_a_gap_of_one_tick_have_marks_at_every_zoom(browser):
    recording = read_back(native_spool("paper", "run.duration_s=3"))
    enabled = np.array(recording.trajectory.enabled)
    enabled[1050], enabled[2250] = 1, 0
    recording = replace(recording, trajectory=replace(recording.trajectory, enabled=enabled))
    with playback(browser, RecordedRun("spikes", recording)) as page:
        page.wait_for(GAP_FIGURE, "1 ms")
        page.wait("document.querySelector('.tl').dataset.binTicks > 1")
        overlap = columns_with(page, OVERLAP_RGB, range(1))
        gap = columns_with(page, GAP_RGB, range(20, 28))
        assert 0.35 < overlap.min() <= overlap.max() < 0.45
        assert 0.7 < gap.min() <= gap.max() < 0.8
        page.click(GAP_FIGURE)
        page.wait_for("#clock", "tick 2250")
        page.wait("document.querySelector('.tl').dataset.binTicks == 1")
        assert headline(page)[0] == ["none", "since 2.25 s"]
        assert len(columns_with(page, GAP_RGB, range(20, 28))) > 0


def test_normal_hand_overs_and_lost_frames_are_no_warning(browser):
    settings = "run.duration_s=1", "election.protocol=quorum", "election.rounds=30", "link.loss=0.2"
    run = RecordedRun("quorum", read_back(native_spool("paper", *settings)))
    gap = run.analysis.leader_count.gaps.longest
    with playback(browser, run) as page:
        page.wait_for(GAP_FIGURE, f"{len(gap)} msnormal change of leader")
        assert len(columns_with(page, GAP_RGB, range(40))) == 0
        page.click(GAP_FIGURE)
        page.wait_for(".tl-story", "Leader nowchanging")
        assert page.count(".tl-none, .tl-several, .tl-failed") == 0
        tick = next(t for t in range(1000) if run.at(t).boards[0].state == "holding")
        browser.evaluate(f"at.value = {tick}; at.dispatchEvent(new Event('input'))")
        page.wait_for(".boards tbody", "holding")
        assert page.count(".boards td.degraded") == 0


SAMPLED = """Promise.all([import("./leader_lanes.js"), import("./samples.js")]).then(([a, b]) => {
  const sample = (tick, leading, absent) => {
    const faults = new Map(absent.map((joint) => [joint, [`${joint}: no board`, "outage"]]));
    return { tick, leading, absent, faults };
  };
  const samples = [
    sample(90, ["hip"], []), sample(120, [], []), sample(150, ["knee"], []),
    sample(180, [], ["knee"]), sample(210, [], ["knee"]),
  ];
  const lanes = new a.LeaderLanes(["knee", "hip"], 0.001);
  const leading = [[], [[0, 100]]];
  lanes.update({ end_tick: 100, leading, absent: [[], []], several: [], none: [] }, 8, samples, 9);
  const longest = lanes.describe("none", lanes.longest("none", null));
  const handOvers = lanes.none.map((gap) => gap[3]);
  const cut = { ...sample(120, [], []), faults: new Map([["a cut", ["a cut", "cut"]]]) };
  lanes.update({ end_tick: 100, leading, absent: [[], []], several: [], none: [] }, 8, [cut], 9);
  window.sampled = [[...handOvers, lanes.none[0][3]], longest, b.continuedFaults([], 100, samples)];
}); 0"""


def test_samples_name_a_lost_leader_before_the_spool_arrives(browser):
    run = RecordedRun("", read_back(native_spool("paper", "run.duration_s=0.01")))
    with playback(browser, run) as page:
        browser.evaluate(SAMPLED)
        page.wait("window.sampled")
        assert browser.evaluate("window.sampled") == [
            [True, False, False],
            "no leader for ≈ 31 ms at 0.18 s, caused by the loss of knee",
            [[180, 211, "knee: no board", "outage"]],
        ]


@pytest.mark.processes
def test_commands_are_sent_singly_and_an_unplugged_leader_is_named(browser, tmp_path):
    def enter(text, result):
        page.click("#line")
        browser.type(text)
        browser.press("Enter")
        page.wait_for("#result", f"decmesh {result}")

    def typed():
        return page.each("#line", "e.value")[0]

    options = "--set", "run.duration_s=0.6", "--set", "unattended.how=braked"
    with live_run(browser, "paper", tmp_path / "run", *options) as page:
        enter("step 100", "step 100: running from tick")
        first_tick = int(page.texts("#result")[0].split("from tick ")[1].split()[0].strip(".,;"))
        page.wait_for("#clock", f"tick {first_tick + 100}")
        assert typed() == ""
        enter("", f"step 100: running from tick {first_tick + 100}")
        page.wait_for("#clock", f"tick {first_tick + 200}")
        enter("stpe", "stpe: ")
        page.wait("line.value === 'stpe'")
        browser.press("ArrowUp")
        assert typed() == "step 100"
        browser.press("ArrowDown")
        assert typed() == ""

        page.step(350 - page.tick())
        page.wait_for(".tl-story", "Leader nowhip")
        enter("unplug hip", "unplug hip: ")
        page.step(20)
        page.wait_for(GAP_FIGURE, "up to 19 mship unplugged")
        assert headline(page)[0] == ["none", "hip unplugged"]
        assert page.each(".tl-faults canvas", "e.ariaLabel") == ["Faults: hip unplugged"]
        assert shown_events(page) == ["hip unplugged"]
        page.click(".details")
        assert "hip: disconnected: unplugged" in shown_events(page)
        page.command("resume", "running")
        page.wait_for("#mode", "Recording")
        page.wait_for(GAP_FIGURE, "up to 51 mship unplugged")
