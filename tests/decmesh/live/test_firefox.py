"""The live page and a report load in Firefox."""

import subprocess

import pytest

from tests.commands import decmesh
from tests.decmesh.firefox import NEEDS_FIREFOX
from tests.decmesh.live.pages import open_page
from tests.system.background import start_decmesh
from tests.system.rig import eventually

pytestmark = [pytest.mark.slow, pytest.mark.processes, NEEDS_FIREFOX]


def test_the_live_page_its_playback_and_a_report_run_without_a_script_error(firefox_tab, tmp_path):
    folder, tab = tmp_path / "run", firefox_tab
    argv = ["run", "hotplug", "--live", "--pace", "0.2", "--out", str(folder)]
    with start_decmesh(*argv, stderr=subprocess.PIPE) as launcher:
        try:
            with open_page(tab, launcher.stderr.readline().strip()) as page:
                page.wait_for(".tl-strip .tl-readout", "enabled")
                page.click("[data-command^='push']")
                page.wait_for(".events", "pushed")
                page.click("[data-command=stop]")
                page.wait_for(".headline", "stopped")
                page.click("[data-action=rewind]")
                page.wait_for("#play", "Pause")
                page.wait_for("#play", "Play")
                assert not page.visible("#notice")
        finally:
            launcher.terminate()
            launcher.communicate()
    assert decmesh("report", folder).returncode == 0
    tab.open(folder / "report.html", 1280)
    assert tab.evaluate("document.querySelector('svg, img').getBoundingClientRect().height > 0")
    assert tab.events == []

    (broken := tmp_path / "broken.html").write_text("<script>missing()</script>")
    tab.open(broken, 1280)
    eventually(lambda: tab.evaluate("true") and tab.events)  # The check does see an error.
