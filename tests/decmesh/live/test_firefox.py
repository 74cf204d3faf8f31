"""The live page and a report load in Firefox, which is controlled through WebDriver BiDi."""

import json
import re
import shutil
import subprocess
from contextlib import contextmanager
from itertools import count

import pytest
from websockets.sync.client import connect

from tests.commands import decmesh
from tests.system.background import start_decmesh
from tests.system.rig import eventually

PROGRAM = next(filter(None, map(shutil.which, ("firefox-esr", "firefox"))), None)
pytestmark = [
    pytest.mark.slow,
    pytest.mark.processes,
    pytest.mark.skipif(PROGRAM is None, reason="needs Firefox (Debian: firefox-esr)"),
]


class Firefox:
    """One tab, with the errors that its pages have logged or thrown."""

    def __init__(self, socket):
        self._socket, self._numbers, self.errors = socket, count(), []
        self._ask("session.new", capabilities={})
        self._ask("session.subscribe", events=["log.entryAdded"])
        self._tab = self._ask("browsingContext.create", type="tab")["context"]

    def open(self, url):
        self._ask("browsingContext.navigate", context=self._tab, url=url, wait="complete")

    def holds(self, condition):
        target = {"context": self._tab}
        script = f"!!({condition})"
        reply = self._ask("script.evaluate", expression=script, target=target, awaitPromise=False)
        return reply["result"]["value"]

    def wait_for(self, selector, text=""):
        element = f"document.querySelector({json.dumps(selector)})"
        eventually(lambda: self.holds(f"{element}?.textContent.includes({json.dumps(text)})"))

    def click(self, selector):
        assert self.holds(f"document.querySelector({json.dumps(selector)}).click() ?? true")

    def _ask(self, method, **params):
        number = next(self._numbers)
        self._socket.send(json.dumps({"id": number, "method": method, "params": params}))
        while (reply := json.loads(self._socket.recv(120))).get("id") != number:
            if reply["params"]["level"] == "error":
                self.errors.append(reply["params"]["text"])
        assert reply["type"] == "success", reply
        return reply["result"]


@contextmanager
def firefox(profile):
    profile.mkdir()
    # Without name resolution, the browser's own services contact no host.
    (profile / "user.js").write_text('user_pref("network.dns.disabled", true);')
    argv = [PROGRAM, "--headless", "--profile", profile, "--remote-debugging-port", "0"]
    with subprocess.Popen(argv, stderr=subprocess.PIPE, text=True) as process:
        try:
            address = next(
                found[0] for line in process.stderr if (found := re.search(r"ws://\S+", line))
            )
            with connect(f"{address}/session", proxy=None) as socket:
                yield Firefox(socket)
        finally:
            process.terminate()


def test_the_live_page_its_playback_and_a_report_run_without_a_script_error(tmp_path):
    folder = tmp_path / "run"
    argv = ["run", "hotplug", "--live", "--pace", "0.2", "--out", str(folder)]
    with firefox(tmp_path / "profile") as tab:
        with start_decmesh(*argv, stderr=subprocess.PIPE) as launcher:
            try:
                tab.open(launcher.stderr.readline().strip())
                tab.wait_for(".tl-strip .tl-readout", "enabled")
                tab.click("[data-command^='push']")
                tab.wait_for(".events", "pushed")
                tab.click("[data-command=stop]")
                tab.wait_for(".headline", "stopped")
                tab.click("[data-action=rewind]")
                tab.wait_for("#play", "Pause")
                tab.wait_for("#play", "Play")
                assert tab.holds("document.getElementById('notice').hidden")
                tab.open("about:blank")
            finally:
                launcher.terminate()
                launcher.communicate()
        assert decmesh("report", folder).returncode == 0
        tab.open((folder / "report.html").as_uri())
        assert tab.holds("document.querySelector('svg, img').getBoundingClientRect().height > 0")
        assert tab.errors == []

        (broken := tmp_path / "broken.html").write_text("<script>missing()</script>")
        tab.open(broken.as_uri())
        eventually(lambda: tab.holds("true") and tab.errors)  # The check does see an error.
