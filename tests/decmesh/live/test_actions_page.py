"""The actions of a running robot: on a phone, with too large a value, and after its end."""

import pytest

from tests.decmesh.live.pages import NEEDS_BROWSER, live_run
from tests.decmesh.live.test_layout import check_inside
from tests.decmesh.live.test_long_chain_page import overlap

pytestmark = [pytest.mark.slow, pytest.mark.processes, NEEDS_BROWSER]
HOLD_DESCRIPTION = """window.realFetch = fetch;
window.fetch = (route, options) => (route === "about" ? new Promise((resolve) => {
  window.release = () => resolve(realFetch(route, options));
}) : realFetch(route, options)); 0"""
"""Keeps the page from learning of the recording, as if that took long to write."""


def test_the_command_line_covers_no_action_on_a_phone(browser, tmp_path):
    with live_run(browser, "paper", tmp_path / "run", codes=[130]) as page:
        for width, height in ((400, 700), (840, 390)):
            browser.resize(width, height)
            browser.screenshot()  # Renders a frame in the new size.
            page.click("[data-board=knee]")
            page.click("[data-command^=reference]", "reference knee 5deg: takes effect")
            window = {"left": 0, "top": -1, "right": width, "bottom": height + 1}
            check_inside(page.boxes("#banner"), window)
            page.click("[data-board=knee]")
            assert not page.visible("#banner")
            page.each("[name=angle]", "e.value = 400")
            page.click("[data-command^=reference]", "reference knee 400deg: Invalid value")
            assert page.texts("#result")[0].endswith("is too large; use at most ±183.3deg")
            check_inside(page.boxes("#banner"), window)
            assert page.texts("#banner") == page.texts("#result")
            for top in (20, *range(0, 1000, 100)):
                browser.evaluate(f"scrollTo(0, {top}), 0")
                (banner,) = page.boxes("#banner")
                check_inside([banner], window)
                assert not any(overlap(banner, box) for box in page.boxes("#bar > *"))
                (footer,) = page.boxes("#console")
                assert not any(overlap(footer, box) for box in page.boxes(".actions, .drawing"))
            page.each("[name=angle]", "e.value = 5")
            page.command("reference hip 183.3deg")
        page.click("[data-command=stop]")
        page.wait_for(".headline", "stopped")
        assert not page.visible("#console")


def test_a_robot_that_has_ended_is_greyed_out(browser, tmp_path):
    def is_grey():
        return page.each(".drawing, .boards, .facts", "getComputedStyle(e).filter !== 'none'")

    with live_run(browser, "paper", tmp_path / "run", codes=[130]) as page:
        page.step(200)
        page.wait_for(".tl-story > :first-child", "hip")
        assert is_grey() == [False] * 3
        browser.evaluate(HOLD_DESCRIPTION)
        page.click("[data-command=stop]")
        page.wait_for("#mode", "Ended")
        page.wait_for(".tl-story > :first-child", "run has ended")
        assert is_grey() == [True] * 3
        page.wait("window.release")
        browser.evaluate("window.fetch = realFetch; release(); 0")
        page.wait_for(".headline", "stopped")
        assert is_grey() == [False] * 3


def test_events_stay_in_a_low_window_and_a_lost_server_leaves_no_leader(browser, tmp_path):
    with live_run(browser, "paper", tmp_path / "run", codes=[130]) as page:
        page.step(200)
        page.wait_for(".tl-one", "hip")
        browser.resize(1366, 650)
        page.click("[data-board=knee]")
        check_inside(page.boxes(".log"), *page.boxes("#robots"))
        page.click("[data-command^=translate]", "translate")
        check_inside(page.boxes(".log"), *page.boxes("#robots"))
        browser.evaluate("window.fetch = () => Promise.reject(new TypeError()); 0")
        page.wait_for("#mode", "No answer")
        page.wait_for(".past-end .tl-story > :first-child", "no answer")
        assert page.count(".tl-one") == 0
