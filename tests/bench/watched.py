"""What it costs a robot that somebody watches it: its rate with a page open, and without.

The page is served as `decmesh live` serves it. It is read as a browser reads it, by a process that
draws nothing and yields to all: what a browser itself takes is no matter of ours.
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
"""A browser draws no sooner."""
EPOCHS_EVERY_S = 0.3
"""As in `timeline_data.js`."""


def group(settings: Settings) -> Group:
    """Measure the same robot twice."""
    return Group(
        "live",
        "plant and 3 boards, with and without a page, ticks/s",
        [
            Contender(name, partial(play, settings, watched=name == WATCHED))
            for name in (UNWATCHED, WATCHED)
        ],
        [Ratio(f"{WATCHED}, of {UNWATCHED}", WATCHED, UNWATCHED, "ticks_per_s")],
    )


def play(settings: Settings, *, watched: bool) -> Figures:
    """Play a recorded run, from when the page shows it. The page reads the spool."""
    ticks = settings.warm_up + settings.ticks
    scenario = load("paper", [f"run.duration_s={ticks / 1000}"])
    with rig(scenario, warm_up=settings.warm_up, ticks=settings.ticks) as started:
        children, folder = started.children, started.place.folder
        started.start_plant("--spool", str(folder / SPOOL), *(["--hold"] if watched else []))
        for joint in scenario.joints:
            started.start_board(joint)
        if watched:
            module = "decmesh.cli.page_process"
            children.start("page", [sys.executable, "-m", module, str(folder)])
            log = str(folder / "page.log")
            children.start("browser", [sys.executable, "-m", "tests.bench.watched", log])
        children.wait(["plant", *scenario.joints], 100.0)
        return job_figures(started.place)


def read(log: Path) -> None:
    """Ask for all that is new, again and again, as the page does; `log` has its address."""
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
        news = json.load(connection.getresponse())
        points, events = news.get("number", 0), events + len(news.get("events", ()))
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
        read(Path(sys.argv[1]))
    except (OSError, HTTPException):
        sys.exit()  # The page is gone with the run.
