"""The cost of the live page: a robot's tick rate with and without an open page.

The page is served as by `decmesh live`. A low-priority process requests data like a browser but
draws nothing, because the browser's own cost is not being measured.
"""

import json
import os
import sys
import time
from functools import partial
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from urllib.parse import urlsplit

from decmesh.launch.processes import SPOOL
from decmesh.scenario.load import load
from tests.bench.decmesh_job import rig
from tests.bench.job import job_figures
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings

UNWATCHED, WATCHED = "nobody watches", "a page is open"
FRAME_S = 1 / 60
"""Shortest interval between a browser's frames."""
EPOCHS_EVERY_S = 0.3
"""As in `timeline_data.js`."""


def group(settings: Settings) -> Group:
    """Return the group that measures the same robot with and without a page."""
    return Group(
        "live",
        "plant and 3 boards, with and without a page, ticks/s",
        [
            Contender(name, partial(measure_run, settings, watched=name == WATCHED))
            for name in (UNWATCHED, WATCHED)
        ],
        [Ratio(f"{WATCHED}, of {UNWATCHED}", WATCHED, UNWATCHED, "ticks_per_s")],
    )


def measure_run(settings: Settings, *, watched: bool) -> Figures:
    """Measure a recorded run. If `watched`, it starts when the page is ready to read the spool."""
    ticks = settings.warm_up + settings.ticks
    scenario = load("paper", [f"run.duration_s={ticks / 1000}"])
    with rig(scenario, warm_up=settings.warm_up, ticks=settings.ticks) as started:
        children, folder = started.children, started.setup.folder
        started.start_plant("--spool", str(folder / SPOOL), *(["--hold"] if watched else []))
        for joint in scenario.joints:
            started.start_board(joint)
        if watched:
            module = "decmesh.cli.page_process"
            children.start("page", [sys.executable, "-m", module, str(folder)])
            log = str(folder / "page.log")
            children.start("browser", [sys.executable, "-m", "tests.bench.watched", log])
        children.wait(["plant", *scenario.joints], 100.0)
        return job_figures(started.setup)


def poll_page(log: Path) -> None:
    """Poll for new data like the page does. `log` contains the page's address."""
    os.nice(19)
    address = ""
    while not address.endswith("/"):
        time.sleep(FRAME_S)
        address = log.read_text(encoding="utf-8").partition("\n")[0]
    page = urlsplit(address)
    connection = HTTPConnection(page.netloc)
    points = events = tick = 0
    epochs_due_s = 0.0
    while True:
        connection.request("GET", f"{page.path}now?points={points}&events={events}")
        update = json.load(connection.getresponse())
        points, events = update.get("number", 0), events + len(update.get("events", ()))
        if points and time.monotonic() >= epochs_due_s:
            connection.request("GET", f"{page.path}epochs?from={tick}")
            reply = connection.getresponse()
            body = reply.read()
            if reply.status == HTTPStatus.OK and (cells := json.loads(body).get("cells")):
                tick = cells[-1]["end_tick"]
            epochs_due_s = time.monotonic() + EPOCHS_EVERY_S
        time.sleep(FRAME_S)


if __name__ == "__main__":
    try:
        poll_page(Path(sys.argv[1]))
    except OSError, HTTPException:
        sys.exit()  # The server exits with the run.
