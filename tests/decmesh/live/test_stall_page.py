"""The page waits for a plant that does not answer, and ends only with the plant."""

import pytest

from decmesh.launch.control_client import ControlClient, LiveError, find_rig
from tests.decmesh.live.pages import NEEDS_BROWSER, live_run
from tests.system.rig import eventually, listening_process

pytestmark = [pytest.mark.slow, pytest.mark.processes, NEEDS_BROWSER]


def test_the_page_is_live_again_after_a_stall(browser, tmp_path):
    folder = tmp_path / "run"
    with live_run(browser, "paper", folder, codes=[130]) as page:
        page.step(200)
        page.wait_for(".tl-one", "hip")
        page.command("pace 0.01", "paused")
        page.click("#pause")
        page.wait_for("#mode", "Live")
        rig = find_rig(str(folder.resolve()))
        plant = listening_process(rig.address(0).port)
        with ControlClient(rig) as client:
            plant.suspend()
            try:
                page.wait_for("#notice", "The plant does not answer")
                page.wait_for(".past-end .tl-story > :first-child", "no answer")
                assert page.count(".tl-one") == 0
                page.command("heal", "the plant at")
                assert page.texts("#result")[0].endswith("it may be suspended or overloaded")
                with pytest.raises(LiveError, match="suspended, overloaded or of another release"):
                    client.status()  # Its first request. The page's earlier one has timed out too.
                browser.open(browser.evaluate("location.href"), 1280, 800)
                page.wait_for("#mode", "No answer")
                stalled_tick = page.tick()
            finally:
                plant.resume()
        page.wait_for("#mode", "Live")
        assert not page.visible("#notice, .past-end")
        eventually(lambda: page.tick() > stalled_tick)
        page.click("[data-command=stop]")
        page.wait_for(".headline", "stopped")
