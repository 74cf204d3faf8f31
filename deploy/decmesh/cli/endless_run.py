"""The robot that `decmesh live` offers to start when none is running.

Every run is recorded and has a length. This one gets the longest that the disk allows, up to a day,
so in normal use it ends only when the user stops it or the body falls.
"""

import os
import sys
from typing import NamedTuple

from rich.filesize import decimal

from decmesh.cli.run import run
from decmesh.cli.terminal import log
from decmesh.launch.disk_space import expected_size, free_bytes
from decmesh.launch.folders import RUNS
from decmesh.live.page_sources import PlaceholderSource
from decmesh.live.server import PORT_VARIABLE, PageServer
from decmesh.scenario.load import load

SCENARIO = "paper"
QUESTION = f"No robot is running. Start one ({SCENARIO}) that runs until stopped? [Y/n] "
MINUTE_S, HOUR_S, DAY_S = 60, 3600, 86_400
DISK_SHARE = 0.5
"""The share of the free disk space that the run's files may fill."""


class RunLimit(NamedTuple):
    """The length of the run, and the size of its files per simulated hour."""

    duration_s: int
    hourly_bytes: int

    def text(self) -> str:
        """State the disk use and the limit."""
        hours, minutes = divmod(self.duration_s // MINUTE_S, 60)
        limit = f"{hours} h" if self.duration_s == DAY_S else f"{hours} h {minutes} min"
        reason = "" if self.duration_s == DAY_S else ", to leave half of the free disk space"
        return (
            "Stop the robot with Ctrl-C, decmesh stop or End run. A fall ends the run too.\n"
            "A collapse does not; the page shows it, and this terminal only at the end.\n"
            f"Its files in {RUNS}/ take up to {decimal(self.hourly_bytes)} per simulated hour.\n"
            f"It ends after {limit} at the latest{reason}."
        )


def run_limit(free: int | None) -> RunLimit:
    """Return the limit for a disk with this many free bytes; None if that is unknown."""
    hourly = sum(expected_size(load(SCENARIO, [f"run.duration_s={HOUR_S}"])))
    fitting_s = DAY_S if free is None else int(DISK_SHARE * free / hourly * HOUR_S)
    return RunLimit(min(max(fitting_s - fitting_s % MINUTE_S, MINUTE_S), DAY_S), hourly)


def user_wants_robot() -> bool:
    """Ask whether to start a robot. The end of the input means no."""
    while True:
        line = ""
        try:
            print(QUESTION, end="", file=sys.stderr, flush=True)
            line = sys.stdin.readline()
        finally:
            if not line.endswith("\n"):  # Ctrl-C and Ctrl-D leave the cursor after the question.
                print(file=sys.stderr)
        if not line:
            return False
        if (answer := line.strip().lower()) in ("", "y", "yes", "n", "no"):
            return not answer.startswith("n")


def run_until_stopped(port: int) -> None:
    """Run the robot as `decmesh run --live` does. Raises `typer.Exit` or `FailedError`."""
    PageServer(PlaceholderSource(""), port).server_close()  # Rejects a port that is in use.
    os.environ[PORT_VARIABLE] = str(port)
    limit = run_limit(free_bytes(RUNS))
    log(limit.text())
    run(SCENARIO, settings=[f"run.duration_s={limit.duration_s}"], live=True)
