"""The page of a recording shows whole values and names, and steps without a gap."""

import pytest

import decmesh
from decmesh.live.lifecycle import recorded_source
from tests.commands import decmesh as command
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page
from tests.decmesh.live.test_layout import check_inside
from tests.decmesh.live.test_long_chain_page import overlap
from tests.system.rig import eventually

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]
COUNTING_LAW = """
import decmesh
class Law:
    def __init__(self, config): pass
    def torque_nm(self, seen):
        decmesh.record("count", 1_000_001 + seen.tick % 3)
        decmesh.record("fine", 1000.0 + 0.001 * (seen.tick % 3))
        return -200.0 * seen.error_rad
"""
SPY = """window.labels = new Set();
document.querySelector("[aria-label='Signal %s']").getContext("2d").fillText = (s) => labels.add(s);
0"""
SHADE = """(() => {
  const canvas = document.querySelector(".tl-charts canvas");
  const x = Math.round(canvas.width - 8 - (1 - %f) * (canvas.width - 60));
  const copy = new OffscreenCanvas(1, 1).getContext("2d");
  copy.drawImage(canvas, -x, -1);
  return copy.getImageData(0, 0, 1, 1).data[3];
})()"""
"""The opacity above the curves of the first plot, at a share of the time axis."""


def recorded(folder, scenario, duration_s, **settings):
    settings["run.duration_s"] = duration_s
    decmesh.run(scenario, set=settings, follow_up=False).save(folder)
    return recorded_source([folder])


def cut(at_s, link, duration_s):
    return {"at_s": at_s, "do": "cut", "link": link, "duration_s": duration_s}


def resize(page, width):
    page.browser.resize(width, 800)
    page.browser.screenshot()  # Renders a frame in the new size.


def test_overlapping_outages_have_the_shade_of_one(browser, tmp_path):
    events = [cut(0.2, "ankle-knee", 0.4), cut(0.4, "knee-hip", 0.4)]
    with served_page(browser, recorded(tmp_path / "run", "paper", 1, event=events)) as page:
        page.wait(SHADE % 0.3)
        none, one, both = (browser.evaluate(SHADE % share) for share in (0.1, 0.3, 0.5))
        assert none == 0 < one == both


@pytest.mark.parametrize("scenario", ["paper", "biped"])
def test_a_long_time_keeps_its_unit(browser, tmp_path, scenario):
    if scenario == "biped":
        pytest.importorskip("mujoco")
    with served_page(browser, recorded(tmp_path / "run", scenario, 0.2, event=[])) as page:
        page.wait_for(".tl-story", "2 rounds")
        lengthen = """(e.querySelector("small").textContent = "up to ",
          e.querySelector("b").textContent = "123,456 ms", e.scrollWidth <= e.clientWidth)"""
        for width in (400, 1180, 1280):
            resize(page, width)
            assert all(page.each(".tl-story > :is(:nth-child(2), :nth-child(3)) dt + dd", lengthen))
            assert all(page.each(".tl-story > :last-child dd", "e.scrollWidth <= e.clientWidth"))
            check_inside(page.boxes(".tl-story > div"), *page.boxes(".history"))


def test_the_drawing_of_two_legs_names_every_board(browser, tmp_path):
    pytest.importorskip("mujoco")
    with served_page(browser, recorded(tmp_path / "run", "biped", 0.1, event=[])) as page:
        for width in (400, 1000, 1280):
            resize(page, width)
            names = ["ankle", "knee", "hip", "roll", "roll", "yaw"]
            assert sorted(page.texts(".board-name")) == sorted(2 * names)
            boxes = page.boxes(".body :is(.board, text)")
            check_inside(page.boxes(".board-name"), *page.boxes("svg.body"))
            for name in page.boxes(".board-name"):
                assert [box for box in boxes if overlap(name, box)] == [name]
            for key in page.each(".grip", "e.dataset.select"):
                for part in (".grip", ".board-name")[: 2 if key.startswith("board") else 1]:
                    browser.evaluate("document.querySelector('.target').selectedIndex = 0")
                    page.click(f"{part}[data-select='{key}']")
                    assert page.each(".target", "e.value") == [key]
        page.click("[data-board=left_knee]")
        assert page.texts(".board-name.selected") == ["knee"]


def test_two_legs_with_four_faults_fit_a_low_window_and_a_phone(browser, tmp_path):
    pytest.importorskip("mujoco")
    links = "left_knee-left_hip", "right_knee-right_hip", "right_ankle-right_knee"
    events = [cut(0.1, link, 0.4) for link in (*links, "left_ankle-right_ankle")]
    events = [{**event, "at_s": 0.1 + 0.02 * i} for i, event in enumerate(events)]
    with served_page(browser, recorded(tmp_path / "run", "biped", 0.6, event=events)) as page:
        page.wait_for(".tl-legs", "Several winners")
        page.wait_for(".outcome:is(.good, .warned, .bad)")
        page.each(".outcome", "e.style.height = '38px'")  # The height of a live page's footer.
        browser.resize(1366, 650)
        browser.screenshot()  # Renders a frame in the new size.
        check_inside(page.boxes(".tl-bar button, .tl-charts"), *page.boxes(".history"))
        check_inside(page.boxes(".tl-charts canvas"), *page.boxes(".tl-charts"))

        browser.resize(400, 700)
        page.click("[data-board=right_hip_yaw]")
        check_inside(page.boxes(".boards .selected"), *page.boxes(".boards"))
        is_whole = "e.checkVisibility() && e.textContent !== '' && e.scrollWidth <= e.clientWidth"
        assert page.each(".tl-story > :nth-child(2) .tl-why", is_whole) == [True, True]


def test_several_recordings_are_named_by_their_folders(browser, tmp_path):
    folders = tmp_path / "before", tmp_path / "after"
    for folder, loss in zip(folders, (0, 0.2), strict=True):
        decmesh.run("paper", set={"run.duration_s": 0.1, "link.loss": loss}).save(folder)
    with served_page(browser, recorded_source(folders)) as page:
        shown = page.each(".run", "e.innerText")
        assert shown == ["link.loss 0 (before)", "link.loss 0.2 (after)"]
        assert page.texts("#name") == ["before, after"]


def test_an_epoch_step_stops_at_the_nearest_start(browser, tmp_path):
    with served_page(browser, recorded(tmp_path / "run", "paper", 0.45)) as page:
        steps = (250, "Previous", 200), (200, "Previous", 100), (450, "Previous", 400)
        for start, direction, end in (*steps, (250, "Next", 300), (200, "Next", 300)):
            page.each("#at", f"(e.value = {start}, e.dispatchEvent(new Event('input')))")
            eventually(lambda start=start: page.tick() == start)
            page.click(f"[aria-label='{direction} epoch']")
            assert page.each("#at", "e.value") == [str(end)]
        page.each("#at", "(e.focus(), 0)")
        for shift, end in ((8, 400), (0, 401)):
            key = {"key": "ArrowRight", "windowsVirtualKeyCode": 39, "modifiers": shift}
            browser.ask("Input.dispatchKeyEvent", type="keyDown", **key)
            assert page.each("#at", "e.value") == [str(end)]


def test_a_large_signal_shows_the_digits_that_change(browser, tmp_path):
    (tmp_path / "counting_law.py").write_text(COUNTING_LAW)
    scenario = 'extends = "paper"\nboard.hip.controller = "counting_law:Law"\n'
    (tmp_path / "robot.toml").write_text(scenario)
    options = "--twin", "--no-follow-up", "--duration=0.1", "--out=run"
    command("run", "robot.toml", *options, cwd=tmp_path)
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        browser.resize(1280, 1400)
        page.wait_for(".tl-signal .tl-value", "1000001")
        for name, expected in (("count", "1000002"), ("fine", "1000.001")):
            browser.evaluate(SPY % name)
            page.click("[title='Show all of the run']")
            page.wait(f"labels.has('{expected}')")


def test_a_failed_baseline_is_explained_once_and_shows_both_torques(browser, tmp_path):
    (tmp_path / "counting_law.py").write_text(COUNTING_LAW)
    (tmp_path / "robot.toml").write_text(
        'extends = "paper"\nrequire = ["hip.mismatch_nm <= 0.01", "lean_deg <= 90"]\n'
        'board.hip = { controller = "counting_law:Law", baseline = "built-in" }\n'
    )
    options = "--twin", "--no-follow-up", "--duration=0.1", "--out=run"
    command("run", "robot.toml", *options, cwd=tmp_path)
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        page.wait_for(".requirements", "lean_deg <= 90")
        assert page.texts(".outcome")[0].count("is violated") == 1
        page.wait_for(".tl-choice", "baseline_nm")
        browser.resize(1366, 650)
        browser.screenshot()
        assert page.texts(".tl-choice [aria-pressed=true]") == ["law_nm", "baseline_nm"]
        page.click("[data-next=event]")
        page.wait_for(".events [aria-current]", "first mismatch of hip's law and its baseline")
