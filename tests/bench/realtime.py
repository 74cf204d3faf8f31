"""Realtime benchmarks: deadline misses, data age and time to a decision.

All figures come from the key `realtime` in a run's `summary.json`.
"""

import json
import os
import subprocess
import sys
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from tests.bench.children import ChildFailedError, Children
from tests.bench.registry import Contender, Figures, Group, Settings

RATES_HZ = (200, 500, 1000)
DURATION_S = 5.0
MAIN = "missed_share"
TIMES = ("observation_age_ms", "torque_age_ms", "decision_ms")
HOG = [sys.executable, "-c", "while True: pass"]


def group(_settings: Settings) -> Group:
    """Return the group with three rates, each idle and with a busy process on every core."""
    return Group(
        "realtime",
        "real time, share of deadlines missed",
        [
            Contender(
                f"{hertz} Hz, {'beside CPU hogs' if hogs else 'quiet'}",
                partial(run, hertz, hogs=hogs),
            )
            for hertz in RATES_HZ
            for hogs in (False, True)
        ],
    )


def run(hertz: int, *, hogs: bool) -> Figures:
    """Measure one realtime run and return the figures from its summary."""
    with TemporaryDirectory(prefix="decmesh-bench-") as name, ExitStack() as stack:
        if hogs:
            children = stack.enter_context(Children(Path(name)))
            for core in os.sched_getaffinity(0):
                children.start(f"hog-{core}", HOG)
        realtime = run_realtime(hertz, Path(name) / "run", f"run.duration_s={DURATION_S:g}")[
            "realtime"
        ]
        return figures(realtime)


def run_realtime(hertz: int, out: Path, *settings: str) -> dict[str, Any]:
    """Run `paper` in realtime and return its summary. Raises `ChildFailedError`."""
    argv = ["run", "paper", "--realtime", "--out", str(out)]
    for setting in (f"realtime.rate_hz={hertz}", *settings):
        argv += ["--set", setting]
    process = subprocess.run(
        [sys.executable, "-m", "decmesh", *argv], capture_output=True, text=True, check=False
    )
    if not (out / "summary.json").exists():
        raise ChildFailedError(process.stderr.strip().splitlines()[-1])
    summary: dict[str, Any] = json.loads((out / "summary.json").read_bytes())
    return summary


def worst(realtime: dict[str, Any], name: str, key: str) -> float:
    """Return the largest value of a statistic among the boards. A missing value counts as 0."""
    return max(float(board[name][key] or 0.0) for board in realtime["boards"].values())


def figures(realtime: dict[str, Any]) -> Figures:
    """Return the figures of a realtime summary. Times are those of the worst board."""
    times = {
        f"{name}_{key}": worst(realtime, name, key) for name in TIMES for key in ("p50", "p99")
    }
    return {MAIN: float(realtime[MAIN]), **times}
