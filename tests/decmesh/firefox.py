"""A headless Firefox, controlled through WebDriver BiDi, with the methods of `browser.Browser`."""

import base64
import json
import re
import shutil
import subprocess
from contextlib import contextmanager
from itertools import count
from pathlib import Path

import pytest
from websockets.sync.client import connect

from tests.decmesh.browser import MIDDLE

PROGRAM = next(filter(None, map(shutil.which, ("firefox-esr", "firefox"))), None)
NEEDS_FIREFOX = pytest.mark.skipif(PROGRAM is None, reason="needs Firefox (Debian: firefox-esr)")
KEY_VALUES = {"Enter": "\ue006", "Escape": "\ue00c", " ": " "}


class Firefox:
    """One tab. `events` has the messages that its pages have logged, and their errors."""

    def __init__(self, socket):
        self._socket, self._numbers, self.events = socket, count(), []
        self._ask("session.new", capabilities={})
        self._ask("session.subscribe", events=["log.entryAdded"])
        self._tab = self._ask("browsingContext.create", type="tab")["context"]

    def open(self, page, width, height=900):
        """Load a file or an address into a window of that size, and wait for the load event."""
        url = page.as_uri() if isinstance(page, Path) else page
        size = {"width": width, "height": height}
        self._ask("browsingContext.setViewport", context=self._tab, viewport=size)
        self._ask("browsingContext.navigate", context=self._tab, url=url, wait="complete")

    def evaluate(self, expression):
        """Return the value of a JavaScript expression on the page."""
        script, target = f"JSON.stringify(({expression}) ?? null)", {"context": self._tab}
        reply = self._ask("script.evaluate", expression=script, target=target, awaitPromise=False)
        assert reply["type"] == "success", reply
        return json.loads(reply["result"]["value"])

    def click(self, selector):
        """Click with real mouse events, which hit whatever is on top and move the focus."""
        x, y = self.evaluate(MIDDLE % json.dumps(selector))
        presses = [{"type": kind, "button": 0} for kind in ("pointerDown", "pointerUp")]
        self._perform("pointer", [{"type": "pointerMove", "x": x, "y": y}, *presses])
        self._ask("input.releaseActions", context=self._tab)  # The next click starts a new series.

    def press(self, key, repeats=0):
        """Press one of `KEY_VALUES`, hold it for some repeats, and release it."""
        kinds = ["keyDown"] * (1 + repeats) + ["keyUp"]
        self._perform("key", [{"type": kind, "value": KEY_VALUES[key]} for kind in kinds])

    def set_offline(self, *, offline):
        """Let all new requests fail, or succeed again."""
        conditions = {"type": "offline"} if offline else None
        self._ask(
            "emulation.setNetworkConditions", contexts=[self._tab], networkConditions=conditions
        )

    def screenshot(self):
        """Return the window as a PNG file."""
        reply = self._ask("browsingContext.captureScreenshot", context=self._tab)
        return base64.b64decode(reply["data"])

    def _perform(self, device, actions):
        source = {"type": device, "id": device, "actions": actions}
        self._ask("input.performActions", context=self._tab, actions=[source])

    def _ask(self, method, **params):
        number = next(self._numbers)
        self._socket.send(json.dumps({"id": number, "method": method, "params": params}))
        while (reply := json.loads(self._socket.recv(120))).get("id") != number:
            self.events.append(reply)
        assert reply["type"] == "success", reply
        return reply["result"]


@contextmanager
def firefox(profile):
    """Start Firefox with an empty folder for its profile, and yield a tab."""
    # Without name resolution, the browser's own services contact no host.
    (profile / "user.js").write_text('user_pref("network.dns.disabled", true);')
    argv = [PROGRAM, "--headless", "--profile", profile, "--remote-debugging-port", "0"]
    with subprocess.Popen(argv, stderr=subprocess.PIPE, text=True) as process:
        try:
            address = next(
                found[0] for line in process.stderr if (found := re.search(r"ws://\S+", line))
            )
            with connect(f"{address}/session", proxy=None, max_size=None) as socket:
                yield Firefox(socket)
        finally:
            process.terminate()
