"""The page in a real browser, with a robot of real processes: watched, poked, and played back.

The page itself holds the body's time and lets it go on by steps, so nothing here is a race.
"""

import json
import os
import pty
import signal
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from websockets.sync.client import ClientConnection, connect
from websockets.typing import Subprotocol

from tests.commands import decmesh
from tests.deploy.browser import PROGRAM, Browser
from tests.deploy.recording.mcap.test_file import problems
from tests.deploy.recording.mcap.test_viewers import FOR_VIEWERS, PUBLISHED, placed
from tests.system.rig import eventually

pytestmark = [
    pytest.mark.slow,
    pytest.mark.processes,
    pytest.mark.skipif(PROGRAM is None, reason="needs chromium (Debian: apt-get install chromium)"),
]
TELEPHONE, DESK = 400, 1280
SLOW = ["--pace", "0.001", "--set", "run.duration_s=0.4"]
"""So slow that the page holds the body long before the run is over."""
SAID, CLOCK = (f"document.getElementById('{name}').textContent" for name in ("said", "clock"))
MESSAGE_DATA = 1
"""Kind of a binary message of Foxglove's WebSocket: subscription, log time, and what is said."""
CONSOLE = {"Runtime.consoleAPICalled", "Runtime.exceptionThrown", "Log.entryAdded"}


class LiveRun(NamedTuple):
    """`decmesh run --live`, and its page."""

    launcher: "subprocess.Popen[str]"
    folder: Path
    browser: Browser

    def see(self, script: str) -> None:
        """Wait until something is so on the page."""
        eventually(lambda: self.browser.evaluate(f"!!({script})"))

    def count(self, selector: str) -> int:
        found: int = self.browser.evaluate(f'document.querySelectorAll("{selector}").length')
        return found

    def click(self, selector: str, answer: str | None = None) -> None:
        """Click on something; wait for the answer to the command that this is."""
        event = "new MouseEvent('click', {bubbles: true})"
        self.browser.evaluate(f'document.querySelector("{selector}").dispatchEvent({event})')
        if answer is not None:
            self.see(f'{SAID}.startsWith("decmesh {answer}")')

    def command(self, words: str, answer: str = "takes effect in tick") -> None:
        """Type a command on the page, and wait for its answer."""
        self.browser.evaluate(f'document.getElementById("words").value = "{words}"')
        self.click("form[data-words='{words}'] button", f"{words}: {answer}")

    def step(self, ticks: int) -> None:
        """Play some ticks, and see the last of them."""
        tick = int(self.browser.evaluate(f"{CLOCK}.match(/tick (\\d+)/)[1]"))
        self.command(f"step {ticks}", "running from tick")
        self.see(f"{CLOCK}.includes('tick {tick + ticks},')")


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LiveRun]:
    folder = tmp_path_factory.mktemp("run")
    words = ["run", "paper", "--live", "--out", str(folder), *SLOW]
    command = [sys.executable, "-m", "deploy", *words]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as launcher:
        assert launcher.stderr is not None
        address = launcher.stderr.readline().strip()
        try:
            with Browser(tmp_path_factory.mktemp("profile")) as browser:
                browser.open(address, DESK)
                yield LiveRun(launcher, folder, browser)
        finally:
            launcher.terminate()
            launcher.communicate()


def test_a_run_is_controlled_watched_played_back_and_replayed(run: LiveRun) -> None:
    """One test, because each step needs the previous ones and workers may split a module."""
    check_commands(run)
    check_top(run)
    check_foxglove(run)
    check_playback(run)
    check_width(run, TELEPHONE)
    check_width(run, DESK)
    check_console_and_requests(run)
    check_replay(run)


def check_commands(run: LiveRun) -> None:
    run.see(f"{CLOCK}.match(/tick [1-9]\\d*$/)")  # It was let go when it was seen.
    run.click("[data-words=pause]", "pause: paused")
    run.see("document.body.classList.contains('held')")
    run.command("pace 1000", "paused")

    trunk = "document.querySelector('[data-segment=trunk]').getAttribute('x2')"
    before = run.browser.evaluate(trunk)
    run.click("form[data-words^=push] button", "push 40N --for 100ms --at trunk: takes effect")
    run.step(50)
    assert run.browser.evaluate(trunk) != before
    run.see("document.querySelector('.events').textContent.includes('trunk: pushed with +40 N')")

    run.click("[data-link=ankle-knee]", "cut ankle-knee: takes effect")
    run.step(70)
    assert run.count(".cable.cut") == 2, "there and back"
    assert run.count("tr.enabled") == 2, "each side of the gap elects one"

    run.click("[data-board=knee]", "unplug knee: takes effect")
    run.step(5)
    assert run.count(".board.absent") == 1
    run.command("heal")
    run.command("plug knee")
    run.step(60)
    assert run.count(".board.running") == 3
    run.command("push 40", "Invalid value")
    assert run.count("#said.refused") == 1


def check_top(run: LiveRun) -> None:
    ours, its = pty.openpty()
    command = [sys.executable, "-m", "deploy", "top", "--rig", str(run.folder.resolve())]
    environment = {**os.environ, "TERM": "xterm", "COLUMNS": "100", "LINES": "40"}
    with subprocess.Popen(command, stdin=its, stdout=its, stderr=its, env=environment) as top:
        os.close(its)
        shown = b""
        while not all(word in shown for word in (b"paused;", b"ankle", b"knee to hip")):
            shown += os.read(ours, 1 << 16)
        os.write(ours, b"q")
        assert top.wait(60.0) == 0
    os.close(ours)


def check_foxglove(run: LiveRun) -> None:
    """By somebody else's client, in the published schemas; the body is held, so it is the same."""
    serve = ["live", "--foxglove", "--rig", str(run.folder.resolve())]
    command = [sys.executable, "-m", "deploy", *serve]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        assert server.stdout is not None
        address = server.stdout.readline().strip()
        try:
            with connect(address, subprotocols=[Subprotocol("foxglove.sdk.v1")]) as viewer:
                found = told(viewer)
        finally:
            server.terminate()
    assert set(found) == set(FOR_VIEWERS)
    for topic, name in FOR_VIEWERS.items():
        for message in found[topic]:
            assert list(problems(message, PUBLISHED[name], topic)) == []
    log = [message["message"] for message in found["/log"]]
    assert log.count("trunk: pushed with +40 N for 100 ms") == 1
    hip_m = placed(found["/tf"][-1]["transforms"])["trunk"][:3, 3]
    x2 = "document.querySelector('[data-segment=thigh]').getAttribute('x2')"
    assert hip_m[0] == pytest.approx(float(run.browser.evaluate(x2)))


def told(viewer: ClientConnection) -> dict[str, list[Any]]:
    """Subscribe to all channels; what comes until the body has been shown three times."""
    topics: dict[int, str] = {}
    found: defaultdict[str, list[Any]] = defaultdict(list)
    while len(found["/tf"]) < 3:
        message = viewer.recv(60.0)
        if isinstance(message, bytes):
            if message[0] == MESSAGE_DATA:
                number = int.from_bytes(message[1:5], "little")
                found[topics[number]].append(json.loads(message[13:]))
        elif (said := json.loads(message))["op"] == "advertise":
            topics |= {channel["id"]: channel["topic"] for channel in said["channels"]}
            wanted = [{"id": number, "channelId": number} for number in topics]
            viewer.send(json.dumps({"op": "subscribe", "subscriptions": wanted}))
    return found


def check_playback(run: LiveRun) -> None:
    run.command("resume", "running")
    run.see("document.body.className == 'recorded'")
    run.click("[data-next=election]")
    run.see("document.querySelectorAll('tr.enabled').length == 2")
    run.see(f"{CLOCK}.includes('tick 102')")
    run.click("[data-step=tick][data-by='1']")
    run.see(f"{CLOCK}.includes('tick 103')")
    run.click("#play")
    run.see(f"!{CLOCK}.includes('tick 103')")


def check_width(run: LiveRun, width: int) -> None:
    size = {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 600}
    run.browser.ask("Emulation.setDeviceMetricsOverride", **size)
    assert run.browser.evaluate("document.documentElement.scrollWidth") <= width


def check_console_and_requests(run: LiveRun) -> None:
    events = run.browser.events
    assert [event for event in events if event["method"] in CONSOLE] == []
    requests = [one["params"] for one in events if one["method"] == "Network.requestWillBeSent"]
    places = {one["request"]["url"].split("/")[2] for one in requests if "data:" not in str(one)}
    assert len(places) == 1


def check_replay(run: LiveRun) -> None:
    """Ctrl-C ends a page that shows a recording; the exit code is the run's own."""
    run.launcher.send_signal(signal.SIGINT)
    assert run.launcher.wait(60.0) == 0
    replayed = decmesh("replay", str(run.folder))
    assert replayed.stdout.startswith("identical"), replayed.stdout + replayed.stderr
