"""A double click or a held key acts once, separate clicks each act, Space follows the slider."""

from functools import partial

import pytest

from tests.decmesh.live.pages import NEEDS_BROWSER, live_run
from tests.decmesh.live.test_page import button
from tests.system.rig import eventually

pytestmark = [pytest.mark.slow, pytest.mark.processes, NEEDS_BROWSER]


def commands_sent(page):
    sent = [e["params"] for e in page.browser.events if e["method"] == "Network.requestWillBeSent"]
    return [p["request"]["postData"] for p in sent if p["request"]["url"].endswith("/command")]


def act(page, gesture, selector):
    """Return the commands that a gesture on a button sends."""
    before = len(commands_sent(page))
    page.each("#result", "(e.textContent = '')")
    gesture(selector)
    page.wait("/: /.test(result.textContent)")
    assert page.count("#result.rejected") == 0
    return commands_sent(page)[before:]


def five_clicks(browser, selector):
    x, y = browser.middle(selector)
    for count in range(1, 6):
        browser.mouse("mousePressed", x, y, clickCount=count)
        browser.mouse("mouseReleased", x, y, clickCount=count)


def hold_enter(page, selector):
    page.each(selector, "(e.focus(), 0)")
    page.browser.press("Enter", repeats=3)


def test_a_held_key_steps_once_and_help_is_readable(each_browser, tmp_path):
    with live_run(each_browser, "paper", tmp_path / "run", codes=[130]) as page:
        for key in ("Enter", " "):
            end = page.tick() + 100
            page.each(button("step 100"), "(e.focus(), 0)")
            each_browser.press(key, repeats=11)
            page.wait(f"clock.textContent.endsWith(' {end}') && /: /.test(result.textContent)")
            page.command("pace 1000", f"paused before tick {end}")

        page.command("cut --help", "Usage: decmesh cut LINK [OPTIONS]")
        assert page.count("#result.rejected") == 0
        assert "\n  --for TIME " in page.each("#result", "e.innerText")[0]
        assert page.boxes("#result")[0]["height"] > 200
        page.click("#line")
        each_browser.press("Escape")
        assert page.texts("#result") == [""]


def test_a_double_click_acts_once_and_separate_clicks_each_act(browser, tmp_path):
    with live_run(browser, "paper", tmp_path / "run", codes=[130]) as page:
        push = ["push 40N --for 100ms --at trunk"]
        assert act(page, browser.double_click, button("push")) == push
        assert act(page, browser.click, button("push")) == push
        assert act(page, browser.click, button("push")) == push
        end = page.tick() + 100
        assert act(page, browser.double_click, button("step 100")) == ["step 100"]
        eventually(lambda: page.tick() == end)
        assert sum("pushed" in text for text in page.texts(".events li")) == 3

        before = len(commands_sent(page))
        five_clicks(browser, button("push"))
        five_clicks(browser, "[data-command='step 1']")
        eventually(lambda: page.tick() == end + 5)
        assert commands_sent(page)[before:] == push + ["step 1"] * 5

        assert act(page, partial(hold_enter, page), button("push")) == push
        assert act(page, partial(hold_enter, page), "[name=force]") == push

        page.command("pace 0.001", "paused")
        assert act(page, browser.double_click, "#console button") == ["pace 0.001"]
        assert act(page, browser.double_click, "#pause") == ["resume"]
        page.wait_for("#mode", "Live")
        assert act(page, browser.double_click, "#pause") == ["pause"]
        page.click("[data-board=knee]")
        assert act(page, browser.double_click, button("unplug")) == ["unplug knee"]
        assert act(page, browser.double_click, button("stop")) == ["stop"]

        page.wait_for(".headline", "stopped")
        page.each("#speed", "(e.selectedIndex = 0)")
        browser.drag("#at", -1000)
        browser.evaluate("window.labels = []; play.onclick = () => labels.push(0); 0")
        browser.double_click("#play")
        assert browser.evaluate("labels.length") == 1
        page.wait_for("#play", "Play")
        browser.drag("#at", -1000)
        eventually(lambda: page.tick() == 0)
        browser.press(" ")
        eventually(lambda: page.tick() > 0)
