"""The time that a robot over datagrams takes to recover from real outages and killed boards.

    sudo .venv/bin/python -m tests.bench.outages --durations 2 7 15 45

Each board has a network namespace and runs at 20 Hz. An outage drops the packets of one cable: in
one direction for its first half, and then in both. The time counts from its end until the plant's
status shows a new frame on every link, so it includes the boards' reporting delay.
"""

import argparse
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.system.cable_outages import CABLES, SETTINGS, outage, wait_for_frames
from tests.system.lan import Lan, isolated, unavailable
from tests.system.rig import eventually, output_of

GOAL_S = 2.0


def measure(durations_s: Sequence[float], security: str) -> None:
    """Print all times, and exit with 1 if an outage misses the goal. Must run under `isolated`."""
    with (
        TemporaryDirectory(prefix="decmesh-bench-") as folder,
        Lan(Path(folder), *SETTINGS, security=security).running() as lan,
    ):
        lan.start_all()
        times_s = []
        for duration_s in durations_s:
            for cable in CABLES:
                outage(cable, duration_s)
                label = f"{cable}, outage of {duration_s:g} s, until frames"
                times_s.append(timed(label, lambda: wait_for_frames(lan)))
                lan.wait_until_healthy()
        lan.boards["knee"].kill()
        timed("killed knee, until removed", lambda: eventually(lambda: not lan.incarnation("knee")))
        knee = lan.boot("knee")
        timed("new knee, until frames", lambda: wait_for_frames(lan))
        lan.plant_process.kill()
        timed(
            "killed plant, until detected",
            lambda: eventually(lambda: "plant is gone" in output_of(knee)),
        )
    sys.exit(max(times_s) > GOAL_S)


def timed(label: str, wait: Callable[[], None]) -> float:
    """Print and return the duration of a wait."""
    started_s = time.monotonic()
    wait()
    waited_s = time.monotonic() - started_s
    print(f"{label:44} {waited_s:5.2f} s")
    return waited_s


def main() -> int:
    """Measure each outage once."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench.outages", description=__doc__)
    parser.add_argument("--durations", type=float, nargs="+", default=[2, 7, 15, 45], help="in s")
    parser.add_argument("--security", choices=["mtls", "open"], default="mtls")
    arguments = parser.parse_args()
    if problem := unavailable():
        parser.error(problem)
    with isolated("tests.bench.outages", "measure", arguments.durations, arguments.security) as run:
        for line in run.stdout or ():
            print(line, end="", flush=True)
    return run.returncode


if __name__ == "__main__":
    sys.exit(main())
