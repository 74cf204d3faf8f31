"""Realtime benchmarks: deadline misses, CPU time, elections, data age and time to a decision.

The figures of decmesh come from a run's `summary.json`, and all CPU times from `paced_cpu`. Shares
refer to all scheduled periods and elections, so whatever a run did not complete counts as failed.
"""

import json
import os
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from decmesh.scenario.load import load
from plant_server.session.record import COMPLETE
from tests.bench import paced_job
from tests.bench.children import ChildFailedError, Children, UnavailableError
from tests.bench.commands import only_own_ticks
from tests.bench.in_checkout import ROOT
from tests.bench.paced_cpu import busy_cores, sample_until_exit
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings
from tests.bench.systems import ZENOH_TUNED, started_job

RATES_HZ = (200, 500, 1000)
GOAL_HZ = 1000
DURATION_S = 5.0
TIMEOUT_S = 120.0
BARE_WARM_UP = 200
MAIN, CPU, WINNERS, FAILED = "missed_share", "cpu_us", "single_winner_share", "failed_runs"
TIMES = ("observation_age_ms", "torque_age_ms", "decision_ms")
HOG = [sys.executable, "-c", "while True: pass"]
QUIET, BARE = f"{GOAL_HZ} Hz, quiet", f"{GOAL_HZ} Hz, bare Zenoh"
RATIOS = (
    Ratio("misses, of baseline", QUIET, QUIET + BASELINE, MAIN),
    Ratio("misses, points above bare Zenoh (aim: at most 1)", QUIET, BARE, MAIN, in_points=True),
    Ratio("CPU time, of bare Zenoh (goal: at most 1.5)", QUIET, BARE, CPU),
    Ratio("CPU time of baseline, of bare Zenoh", QUIET + BASELINE, BARE, CPU),
)


def group(settings: Settings) -> Group:
    """Return the comparison at 1 kHz, and three rates idle and with a busy process per core."""
    runs = {QUIET: partial(run, GOAL_HZ)}
    if settings.baseline:
        runs[QUIET + BASELINE] = partial(run, GOAL_HZ, checkout=settings.baseline)
    for hertz in RATES_HZ if settings.all_rates else ():
        runs[f"{hertz} Hz, quiet"] = partial(run, hertz)
        runs[f"{hertz} Hz, beside CPU hogs"] = partial(run, hertz, hogs=True)
    contenders = [Contender(BARE, partial(counting_failure, run_bare, {}))]
    for name, measure in runs.items():
        contenders.append(Contender(name, partial(counting_failure, measure, {WINNERS: 0.0})))
    return Group("realtime", "real time, share of deadlines missed", contenders, RATIOS)


def counting_failure(measure: Callable[[], Figures], worst_figures: Figures) -> Figures:
    """Measure a run. If it fails, it has missed every deadline and gets the given figures."""
    try:
        return measure()
    except ChildFailedError as error:
        print(f"  failed, {error}", file=sys.stderr)
        return {MAIN: 1.0, **worst_figures, FAILED: 1.0}


def run_bare() -> Figures:
    """Measure the periodic messages of a three-board robot over bare Zenoh."""
    periods, options = round(DURATION_S * GOAL_HZ), {"rate_hz": GOAL_HZ}
    with started_job(ZENOH_TUNED, BARE_WARM_UP, periods, 3, options) as (setup, children, names):
        samples = sample_until_exit(children, TIMEOUT_S)
        children.wait(names, TIMEOUT_S)
        cores = busy_cores(samples, DURATION_S)
        return {
            MAIN: paced_job.missed_share(setup),
            **_cpu(cores, DURATION_S, periods),
            FAILED: 0.0,
        }


def run(hertz: int, *, hogs: bool = False, checkout: str | None = None) -> Figures:
    """Measure one realtime run of this or another checkout."""
    duration = f"run.duration_s={DURATION_S:g}"
    with TemporaryDirectory(prefix="decmesh-bench-") as name, Children(Path(name)) as children:
        for core in os.sched_getaffinity(0) if hogs else ():
            children.start(f"hog-{core}", HOG)
        summary, cores = _sampled_run(hertz, Path(name) / "run", (duration,), checkout)
    scenario = load("paper", [duration])
    elections = scenario.run.ticks // scenario.election.period_ticks
    return {
        **figures(summary["realtime"]),
        **shares(summary, periods=round(DURATION_S * hertz), elections=elections),
        **_cpu(cores, summary["wall_s"], summary["ticks"]),
    }


def shares(summary: dict[str, Any], *, periods: int, elections: int) -> Figures:
    """Return the shares of a run that was scheduled to have these periods and elections."""
    boards, consensus = summary["realtime"]["boards"].values(), summary["consensus"]
    due = sum(max(board["periods"], periods) for board in boards)
    return {
        MAIN: 1.0 - sum(board["in_time"] for board in boards) / due if due else 1.0,
        WINNERS: consensus["enabled_1"] / max(consensus["epochs"], elections) if consensus else 0.0,
        FAILED: float(summary["ending"] != COMPLETE or bool(summary["deaths"])),
    }


def _cpu(cores: float | None, wall_s: float, ticks: int) -> Figures:
    """Return the CPU time per tick, which includes the time by which a run fell behind."""
    return {} if cores is None else {CPU: 1e6 * cores * wall_s / ticks}


def run_realtime(hertz: int, out: Path, *settings: str) -> dict[str, Any]:
    """Run `paper` in realtime and return its summary. Raises `ChildFailedError`."""
    return _sampled_run(hertz, out, settings, None)[0]


def _sampled_run(
    hertz: int, out: Path, settings: tuple[str, ...], checkout: str | None
) -> tuple[dict[str, Any], float | None]:
    """Return a run's summary, and the CPU seconds per second of its paced part."""
    python = Path(checkout, ".venv/bin/python").absolute() if checkout else Path(sys.executable)
    if not python.exists():
        raise UnavailableError(f"{python} does not exist; install the baseline in its .venv")
    argv = ["env", f"--chdir={checkout or ROOT}", str(python), "-m", "decmesh"]
    argv += ["run", "paper", "--realtime", "--out", str(out.absolute()), *only_own_ticks(python)]
    for setting in (f"realtime.rate_hz={hertz}", *settings):
        argv += ["--set", setting]
    with TemporaryDirectory(prefix="decmesh-bench-") as name, Children(Path(name)) as children:
        children.start("run", argv)
        samples = sample_until_exit(children, TIMEOUT_S)
        if not (out / "summary.json").exists():
            raise ChildFailedError(children.last_line("run"))
    summary: dict[str, Any] = json.loads((out / "summary.json").read_bytes())
    return summary, busy_cores(samples, summary["wall_s"])


def worst(realtime: dict[str, Any], name: str, key: str) -> float:
    """Return the largest value of a statistic among the boards. A missing value counts as 0."""
    return max(float(board[name][key] or 0.0) for board in realtime["boards"].values())


def figures(realtime: dict[str, Any]) -> Figures:
    """Return the figures of a realtime summary. Times are those of the worst board."""
    times = {
        f"{name}_{key}": worst(realtime, name, key) for name in TIMES for key in ("p50", "p99")
    }
    return {MAIN: float(realtime[MAIN]), **times}
