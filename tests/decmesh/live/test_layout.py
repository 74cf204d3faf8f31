"""The page's appearance after real mouse and keyboard input. Recordings keep the picture still."""

import shutil

import numpy as np
import pytest

from decmesh.live.lifecycle import recorded_source
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]
REGIONS = "svg.body, .history, .selection, .outcome button, #player button"
CHAIN = "[election]\nrounds = 12\n" + "".join(
    f'[[board]]\njoint = "joint_{i}"\ncontrols = "link-orientation"\nimu = true\n'
    "lumped_delay_ms = 12\nservo = { kp_nm_rad = 1.0, kd_nm_s_rad = 0.01 }\n"
    f'link = {{ name = "link_{i}", mass_kg = 1.0, length_m = 0.2, com_m = 0.1 }}\n'
    for i in range(12)
)
FALL = """extends = "paper"
event = [{ at_s = 0.01, do = "push", segment = "trunk", force_n = 3000.0, duration_s = 0.3 }]
"""
RUNS = {
    "paper": ["paper"],
    "arms": ["two-arms"],
    "chain": ["chain.toml"],
    "foot": ["paper", "--set", "run.engine=mujoco"],
    "sole": ["paper", "--set", "board.ankle.foot={ahead_m=0.1, behind_m=0.3}"],
    "fall": ["fall.toml", "--set", "run.duration_s=2"],
}


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    """Return the folder of one of `RUNS`, which is simulated on first use."""
    root = tmp_path_factory.mktemp("runs")
    (root / "chain.toml").write_text(CHAIN)
    (root / "fall.toml").write_text(FALL)

    def folder(name):
        if not (root / name).exists():
            short = ["--twin", "--set", "run.duration_s=0.2", "--out", name]
            result = decmesh("run", *short, *RUNS[name], cwd=root)
            assert (root / name / "run.mcap").exists(), result.stderr
        return root / name

    return folder


def drawing(page):
    page.wait_for(".outcome:is(.good, .warned, .bad)")
    (box,) = page.boxes("svg.body")
    rows, columns = (int(box["top"]), int(box["bottom"])), (int(box["left"]), int(box["right"]))
    return page.browser.pixels()[slice(*rows), slice(*columns)]


def changed_share(before, after):
    return (np.abs(after - before).max(axis=2) > 20).mean()


def check_inside(boxes, outer):
    assert boxes
    for box in boxes:
        assert outer["left"] <= box["left"] <= box["right"] <= outer["right"]
        assert outer["top"] <= box["top"] <= box["bottom"] <= outer["bottom"]


def check_fits(page, selector):
    """Assert that the elements fit into a window of 1280 by 800 pixels without scrolling."""
    assert page.each("html, #robots", "e.scrollWidth > e.clientWidth") == [False, False]
    assert page.each("html, #robots", "e.scrollHeight > e.clientHeight") == [False, False]
    check_inside(page.boxes(selector), {"left": 0, "top": 0, "right": 1280, "bottom": 800})


@pytest.mark.parametrize(
    ("part", "key"),
    [("[data-board=knee]", "board:knee"), ("[data-link=ankle-knee]", "link:ankle-knee")],
)
def test_a_click_marks_the_selection_without_covering_the_robot(browser, recorded, part, key):
    with served_page(browser, recorded_source([recorded("paper")])) as page:
        before = drawing(page)
        page.click(part)
        assert page.each(".target", "e.value") == [key]
        assert 0.0005 < changed_share(before, drawing(page)) < 0.05


@pytest.mark.parametrize("kind", ["board", "link"])
def test_the_keyboard_focus_is_visible_and_selects(browser, recorded, kind):
    with served_page(browser, recorded_source([recorded("paper")])) as page:
        before = drawing(page)
        for _ in range(40):
            browser.press("Tab")
            if page.count(f"[data-{kind}]:focus"):
                break
        assert 0.0005 < changed_share(before, drawing(page)) < 0.05
        browser.press(" ")
        assert page.count(f"[data-{kind}].selected") == 1
        assert (page.texts("#play"), page.tick()) == (["Play"], 0)
        browser.press("Escape")
        assert page.count("svg.body .selected") == 0


@pytest.mark.parametrize("name", ["arms", "chain", "foot"])
def test_every_board_is_visible_and_clickable(browser, recorded, name):
    with served_page(browser, recorded_source([recorded(name)])) as page:
        page.wait_for(".outcome:is(.good, .warned, .bad)")
        check_fits(page, REGIONS)
        check_inside(page.boxes(".boards tr"), *page.boxes(".boards"))
        check_inside(page.boxes("svg.body :is(.board, .segment, .foot)"), *page.boxes("svg.body"))
        assert set(page.texts(".boards td:nth-child(2)")) <= set(page.texts(".key span"))
        for width in (1280, 400):
            browser.resize(width, 800)
            browser.screenshot()  # Renders a frame, and with it the resized drawing.
            assert browser.evaluate("document.documentElement.scrollWidth") <= width
            for joint in page.each("[data-board]", "e.dataset.board"):
                page.click(f"[data-board={joint}]")
                assert page.each(".target", "e.value") == [f"board:{joint}"]


def test_two_recordings_are_side_by_side_with_their_outcomes(browser, recorded, tmp_path):
    markup_folder = shutil.copytree(recorded("fall"), tmp_path / "<i>fall")
    with served_page(browser, recorded_source([recorded("paper"), markup_folder])) as page:
        page.wait_for(".robot:first-child .headline", "completed after 0.200 s")
        page.wait_for(".robot:last-child .bad .headline", "fell")
        check_fits(page, REGIONS)
        left, right = page.boxes(".timeline-container")
        assert min(left["width"], right["width"]) >= 380
        assert left["right"] < right["left"]
        assert page.texts(".run-name") == ["paper", "<i>fall"]
        assert not page.visible("[data-action=again]"), "opening a recording runs no code"


def test_two_recordings_have_the_same_scales(browser, recorded):
    with served_page(browser, recorded_source([recorded("paper"), recorded("fall")])) as page:

        def distinct(selector, expression):
            return f"new Set([...document.querySelectorAll('{selector}')].map((e) => {expression}))"

        page.wait_for(".robot:last-child .bad .headline", "fell")
        browser.evaluate("at.value = at.max; at.dispatchEvent(new Event('input'))")
        limits = distinct(".tl-charts figure:first-child canvas", "e.dataset.low + e.dataset.high")
        page.wait(f"{limits}.size === 1 && document.querySelector('[data-high]').dataset.high > 60")
        lengths = distinct("[data-segment=shank]", "Math.round(e.getTotalLength())")
        page.wait(f"{lengths}.size === 1")
        (whole_s,) = set(page.each(".tl", "Number(e.dataset.to - e.dataset.from)"))
        assert whole_s == pytest.approx(0.2), "the fall ends earlier"
        page.click(".robot:first-child [title='Zoom in']")
        spans = distinct(".tl", "e.dataset.to - e.dataset.from")
        page.wait(f"{spans}.size === 1 && [...{spans}][0] < {0.6 * whole_s}")


def test_a_fixed_foot_has_the_length_of_its_sole(browser, recorded):
    with served_page(browser, recorded_source([recorded("sole")])) as page:
        page.wait_for("svg.body .foot")
        ((heel, toes),) = page.each("svg.body .foot", "[e.x1, e.x2].map((x) => x.baseVal.value)")
        ((ankle, shank),) = page.each(
            "[data-segment=shank]", "[e.x1.baseVal.value, e.getTotalLength()]"
        )
        metres = 0.5 / shank
        assert [(heel - ankle) * metres, (toes - ankle) * metres] == pytest.approx(
            [-0.3, 0.1], 1e-3
        )


@pytest.mark.parametrize("name", ["arms", "chain"])
def test_the_epoch_strip_names_every_board_in_full(browser, recorded, name):
    with served_page(browser, recorded_source([recorded(name)])) as page:
        page.wait_for(".tl-strip .tl-readout", "enabled")
        pen = "document.querySelector('.tl-strip canvas').getContext('2d')"
        browser.evaluate(f"window.drawn = []; {pen}.fillText = (text) => drawn.push(text); 1")
        page.click("[title='Zoom in']")
        page.wait("drawn.length")
        assert set(page.each("[data-board]", "e.dataset.board")) <= set(browser.evaluate("drawn"))
