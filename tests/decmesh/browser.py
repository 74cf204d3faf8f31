"""A headless Chromium, controlled through its DevTools protocol over two pipes."""

import base64
import io
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any, Self

import numpy as np
from numpy.typing import NDArray
from PIL import Image

PROGRAM = next(filter(None, map(shutil.which, ("chromium", "chromium-browser"))), None)
OPTIONS = (
    "--headless",
    "--no-sandbox",  # It opens only the page under test, possibly as root.
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--disable-background-networking",
    "--no-first-run",
    # The default tab and the address bar's pop-ups are web pages that take seconds to load.
    "--no-startup-window",
    "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup",
    "--disable-component-update",
    "--remote-debugging-pipe",
)
START = """
import os, sys
from fcntl import F_DUPFD, fcntl
to_read, to_write = (fcntl(int(number), F_DUPFD, 10) for number in sys.argv[1:3])
os.dup2(to_read, 3)
os.dup2(to_write, 4)
os.execv(sys.argv[3], sys.argv[3:])
"""
"""Chromium reads from descriptor 3 and writes to 4."""
TIMEOUT_S = 30.0
KEY_CODES = {"Tab": 9, "Enter": 13, "Escape": 27, " ": 32}
KEY_CODES |= {"ArrowLeft": 37, "ArrowUp": 38, "ArrowRight": 39, "ArrowDown": 40}
MIDDLE = """(() => {
  const element = document.querySelector(%s);
  element.scrollIntoView({block: "nearest"});
  if (element.getTotalLength && element.tagName !== "circle") {
    const {x, y} = element.getPointAtLength(element.getTotalLength() / 2)
      .matrixTransform(element.getScreenCTM());
    return [x, y];
  }
  const box = element.getBoundingClientRect();
  return [box.x + box.width / 2, box.y + box.height / 2];
})()"""


class Browser:
    """A browser with one page. As a context manager, it terminates the browser on exit."""

    def __init__(self, folder: Path) -> None:
        assert PROGRAM is not None
        to_read, self._command_fd = os.pipe()
        self._reply_fd, to_write = os.pipe()
        self._process = subprocess.Popen(
            [
                *(sys.executable, "-c", START, str(to_read), str(to_write)),
                *(PROGRAM, *OPTIONS, f"--user-data-dir={folder}"),
            ],
            pass_fds=(to_read, to_write),
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        os.close(to_read)
        os.close(to_write)
        self._unread = b""
        self._last_id = 0
        self._session: str | None = None
        self.width = 0
        """Window width in pixels."""
        self.events: list[dict[str, Any]] = []

    def __enter__(self) -> Self:
        target = self.ask("Target.createTarget", url="about:blank")["targetId"]
        attached = self.ask("Target.attachToTarget", targetId=target, flatten=True)
        self._session = attached["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.ask(f"{domain}.enable")
        return self

    def __exit__(self, *_: object) -> None:
        self._process.terminate()
        try:
            self._process.wait(TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        os.close(self._command_fd)
        os.close(self._reply_fd)

    def open(self, page: Path | str, width: int, height: int = 900) -> None:
        """Load a file or an address into a window of that size, and wait for the load event."""
        self.resize(width, height)
        first_new = len(self.events)
        self.ask("Page.navigate", url=page if isinstance(page, str) else page.as_uri())
        while not any(
            event["method"] == "Page.loadEventFired" for event in self.events[first_new:]
        ):
            self._read()

    def resize(self, width: int, height: int) -> None:
        """Set the window size in pixels."""
        self.width = width
        self.ask(
            "Emulation.setDeviceMetricsOverride",
            width=width, height=height, deviceScaleFactor=1, mobile=width < 600,
        )  # fmt: skip

    def middle(self, selector: str) -> tuple[float, float]:
        """Scroll an element into view; return its centre, or the midpoint of an SVG line."""
        x, y = self.evaluate(MIDDLE % json.dumps(selector))
        return x, y

    def click(self, selector: str) -> None:
        """Click with real mouse events, which hit whatever is on top and move the focus."""
        self.drag(selector, 0.0)

    def double_click(self, selector: str) -> None:
        """Click twice at the same place, as one gesture."""
        x, y = self.middle(selector)
        for count in (1, 2):
            self.mouse("mousePressed", x, y, clickCount=count)
            self.mouse("mouseReleased", x, y, clickCount=count)

    def drag(self, selector: str, right_px: float) -> None:
        """Press the mouse button on an element, move sideways and release it."""
        x, y = self.middle(selector)
        self.mouse("mouseMoved", x, y, button="none")
        self.mouse("mousePressed", x, y, clickCount=1)
        if right_px:
            self.mouse("mouseMoved", x + right_px, y, buttons=1)
        self.mouse("mouseReleased", x + right_px, y, clickCount=1)

    def mouse(self, kind: str, x: float, y: float, **details: Any) -> None:
        """Send one mouse event; the default button is the left."""
        self.ask("Input.dispatchMouseEvent", type=kind, x=x, y=y, **{"button": "left", **details})

    def press(self, key: str, repeats: int = 0) -> None:
        """Press one of `KEY_CODES`, hold it for some repeats, and release it."""
        details = {"key": key, "windowsVirtualKeyCode": KEY_CODES[key]}
        text = {"Enter": "\r", " ": " "}.get(key, "")
        for count in range(1 + repeats):
            down = {"type": "keyDown", "text": text, "autoRepeat": count > 0}
            self.ask("Input.dispatchKeyEvent", **down, **details)
        self.ask("Input.dispatchKeyEvent", type="keyUp", **details)

    def type(self, text: str) -> None:
        """Type into the element that has the focus, one key at a time."""
        for character in text:
            self.ask("Input.dispatchKeyEvent", type="keyDown", key=character, text=character)
            self.ask("Input.dispatchKeyEvent", type="keyUp", key=character)

    def set_offline(self, *, offline: bool) -> None:
        """Let all new requests fail, or succeed again."""
        self.ask(
            "Network.emulateNetworkConditions",
            offline=offline, latency=0, downloadThroughput=-1, uploadThroughput=-1,
        )  # fmt: skip

    def screenshot(self) -> bytes:
        """Return the window as a PNG file."""
        return base64.b64decode(self.ask("Page.captureScreenshot")["data"])

    def pixels(self) -> NDArray[np.int64]:
        """Return the window's RGB values, (height, width, 3)."""
        return np.asarray(Image.open(io.BytesIO(self.screenshot())).convert("RGB"), np.int64)

    def evaluate(self, script: str) -> Any:
        """Return the value of a JavaScript expression on the page."""
        reply = self.ask("Runtime.evaluate", expression=script, returnByValue=True)
        assert "exceptionDetails" not in reply, reply
        return reply["result"]["value"]

    def ask(self, method: str, **parameters: Any) -> dict[str, Any]:
        """Send a command and return its result. Events that arrive first are added to `events`."""
        self._last_id += 1
        message = {"id": self._last_id, "method": method, "params": parameters}
        if self._session is not None:
            message["sessionId"] = self._session
        os.write(self._command_fd, json.dumps(message).encode() + b"\0")
        while True:
            reply = self._read()
            if reply.get("id") == self._last_id:
                assert "error" not in reply, reply
                result: dict[str, Any] = reply["result"]
                return result

    def _read(self) -> dict[str, Any]:
        while b"\0" not in self._unread:
            chunk = os.read(self._reply_fd, 1 << 16)
            assert chunk, "the browser has exited"
            self._unread += chunk
        line, _, self._unread = self._unread.partition(b"\0")
        message: dict[str, Any] = json.loads(line)
        if "method" in message:
            self.events.append(message)
        return message
