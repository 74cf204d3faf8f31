"""The page shows that its server hangs or is out of reach, and continues when it answers again."""

from contextlib import contextmanager

import psutil
import pytest

from decmesh.live.lifecycle import recorded_source
from tests.commands import decmesh
from tests.decmesh.live.pages import Page, served_page
from tests.decmesh.live.test_kept_page import started
from tests.system.rig import Launched, eventually, suspended

pytestmark = [pytest.mark.slow, pytest.mark.processes]

LEADER = ".tl-story > :first-child"


@contextmanager
def offline(browser):
    browser.set_offline(offline=True)
    try:
        yield
    finally:
        browser.set_offline(offline=False)


def is_grey(page):
    return page.each(".drawing, .boards", "getComputedStyle(e).filter !== 'none'") == [True] * 2


def check_outage(page, outage, robot, link):
    """Cut a link during an outage, and expect the cut to appear after it."""
    page.wait_for("#mode", "Live")
    page.wait_for(".tl-one")
    with outage:
        assert robot.command("cut", link, "--for", "5ms").returncode == 0
        page.wait_for("#mode", "No answer")
        page.wait_for(LEADER, "no answer")
        assert is_grey(page)
        assert page.count(".tl-one") == 0
        assert page.texts("#notice")[0].startswith("The server does not answer. The page continues")
        last_tick = page.tick()
    page.wait_for("#mode", "Live")
    page.wait_for(".events", f"{link}: cut")
    eventually(lambda: page.tick() > last_tick)
    assert not page.visible("#notice, .past-end")


def test_a_live_page_outlasts_a_hung_server_and_a_time_offline(each_browser, tmp_path, monkeypatch):
    monkeypatch.setenv("BROWSER", "true")
    robot, page = Launched(tmp_path / "run", "--pace", "0.1"), Page(each_browser)
    try:
        with started("live", "--keep-running", "--rig", robot.folder) as server:
            each_browser.open(server.stdout.readline().strip(), 1280, 800)
            check_outage(page, suspended(psutil.Process(server.pid)), robot, "ankle-knee")
            check_outage(page, offline(each_browser), robot, "knee-hip")
    finally:
        each_browser.open("about:blank", 1280)
        robot.kill()


def test_a_playback_catches_up_after_a_time_offline(each_browser, tmp_path):
    decmesh("run", "paper", "--twin", "--no-follow-up", "--duration", "0.3", "--out", tmp_path)
    with served_page(each_browser, recorded_source([tmp_path])) as page:
        with offline(each_browser):
            page.click("[aria-label='Next epoch']")
            page.wait_for("#mode", "No answer")
            assert page.tick() == 0
        page.wait_for("#mode", "Recording")
        eventually(lambda: page.tick() == 100)
        assert not page.visible("#notice")
        each_browser.events.clear()  # The browser has logged the failed requests.
