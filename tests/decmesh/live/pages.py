"""Drive the live page in a browser."""

import json
import signal
import socket
import subprocess
from contextlib import contextmanager, suppress
from threading import Thread

import pytest

from decmesh.live.server import PageServer
from tests.decmesh.browser import PROGRAM, Browser
from tests.system.background import start_decmesh
from tests.system.rig import eventually

NEEDS_BROWSER = pytest.mark.skipif(
    PROGRAM is None, reason="needs chromium (Debian: apt-get install chromium)"
)
CONSOLE = {"Runtime.consoleAPICalled", "Runtime.exceptionThrown", "Log.entryAdded"}
CONSOLE |= {"log.entryAdded"}  # Firefox
SLOW = ["--pace", "0.001"]
"""One tick per second, so that the page pauses the run long before it ends."""


class Page:
    """A driver for the live page. It waits for page states, never for fixed durations."""

    def __init__(self, browser: Browser) -> None:
        self.browser = browser

    def wait(self, script):
        eventually(lambda: self.browser.evaluate(f"!!({script})"))

    def wait_for(self, selector, text=""):
        """Wait until an element exists and contains a text."""
        self.wait(f"{self._first(selector)}?.textContent.includes({json.dumps(text)})")

    def each(self, selector, expression):
        """Evaluate an expression of `e` for all matching elements."""
        elements = f"[...document.querySelectorAll({json.dumps(selector)})]"
        return self.browser.evaluate(f"{elements}.map((e) => {expression})")

    def texts(self, selector):
        return self.each(selector, "e.textContent")

    def count(self, selector):
        return len(self.each(selector, "0"))

    def visible(self, selector):
        return any(self.each(selector, "e.checkVisibility()"))

    def boxes(self, selector):
        """Return the bounding boxes of the matching elements that are displayed."""
        boxes = self.each(selector, "e.checkVisibility() && e.getBoundingClientRect().toJSON()")
        return [box for box in boxes if box]

    def click(self, selector, result=None):
        """Click with the mouse and, if `result` is given, wait for that command result."""
        self.browser.click(selector)
        if result is not None:
            self.wait_for("#result", f"decmesh {result}")

    def command(self, line, result="takes effect in tick"):
        self.browser.evaluate(f"{self._first('#line')}.value = {json.dumps(line)}")
        self.click("#console button", f"{line}: {result}")

    def tick(self):
        return int(self.texts("#clock")[0].rpartition(" ")[2].replace("\N{MINUS SIGN}", "-"))

    def step(self, ticks):
        """Advance a paused run, and wait for the last of the ticks."""
        end = self.tick() + ticks
        self.command(f"step {ticks}", "running from tick")
        eventually(lambda: self.tick() == end)

    def pause(self):
        """Pause a `SLOW` run once the page has released it, and lift its speed limit."""
        self.wait_for("#clock", "tick")
        eventually(lambda: self.tick() > 0 and self.texts("#mode") == ["Live"])
        self.click("#pause", "pause: paused")
        self.wait_for("#mode", "Paused")
        self.command("pace 1000", "paused")

    def check_console_and_requests(self, address):
        """Assert that there were no console messages and no requests to another server."""
        events = self.browser.events
        assert [event for event in events if event["method"] in CONSOLE] == []
        sent = [
            event["params"] for event in events if event["method"] == "Network.requestWillBeSent"
        ]
        urls = {params["request"]["url"] for params in sent}
        assert [url for url in urls if not url.startswith((address, "data:", "blob:"))] == []

    @staticmethod
    def _first(selector):
        return f"document.querySelector({json.dumps(selector)})"


@contextmanager
def open_page(browser, address):
    browser.events.clear()
    browser.open(address, 1280, 800)
    page = Page(browser)
    try:
        page.wait_for(".boards td")
        yield page
        page.check_console_and_requests(address)
    finally:
        browser.open("about:blank", 1280)


class DisconnectingServer(PageServer):
    """A server that closes with its connections. The browser would keep their threads alive."""

    def __init__(self, page_source, port=0):
        self._connections = []
        super().__init__(page_source, port)

    def process_request(self, request, client_address):
        self._connections.append(request)
        super().process_request(request, client_address)

    def server_close(self):
        for connection in self._connections:
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
        super().server_close()


@contextmanager
def served_page(browser, page_source):
    """Serve a page source from this process, and open its page."""
    with DisconnectingServer(page_source) as server:
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            with open_page(browser, server.address) as page:
                yield page
        finally:
            server.shutdown()


def _verdict_code(folder):
    status = json.loads((folder / "summary.json").read_bytes())["status"]
    return {"pass": 0, "fail": 24, "inconclusive": 25}[status]


@contextmanager
def live_run(browser, scenario, folder, *options, codes=(), realtime=False):
    """Start `decmesh run --live`, open its page and pause a lockstep run.

    It must exit with one of the `codes`, or else with that of its verdict.
    """
    clock = ["--realtime"] if realtime else SLOW
    argv = ["run", scenario, "--live", "--out", str(folder), *clock, *options]
    with start_decmesh(*argv, stderr=subprocess.PIPE) as launcher:
        try:
            # The notes on a trace come before the address.
            address = next(line for line in launcher.stderr if line.startswith("http"))
            with open_page(browser, address.strip()) as page:
                if not realtime:
                    page.pause()
                yield page
            for _ in folder.parent.glob(f"{folder.name}*/run.mcap"):
                next(line for line in launcher.stderr if "Press Ctrl-C" in line)
            launcher.send_signal(signal.SIGINT)
            assert launcher.wait(120.0) in (codes or [_verdict_code(folder)])
        finally:
            launcher.terminate()
            launcher.communicate()
