"""Real against modelled loss on the links between boards, in realtime at 100 Hz.

    sudo .venv/bin/python -m tests.bench.loss --figure real-loss.png

All runs use network namespaces. Modelled loss runs over datagrams on cables without loss.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from functools import partial
from pathlib import Path
from statistics import mean
from tempfile import TemporaryDirectory
from typing import Any

from matplotlib.figure import Figure
from scipy.stats import binomtest, fisher_exact

from tests.bench.children import ChildFailedError, UnavailableError
from tests.bench.measure import measure
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings

PERCENTS = (1, 5, 20)
MODELLED, DATAGRAM, STREAM = "modelled", "real, datagram", "real, stream (TCP)"
COLOURS = {MODELLED: "#777777", DATAGRAM: "#3b6ea5", STREAM: "#c1272d"}
DURATION_S = 15.0
AGE = "frame_age_ms_p99"


def group(_settings: Settings | None = None, duration_s: float = DURATION_S) -> Group:
    """Return the group with each kind of loss at each rate."""
    return Group(
        "loss",
        "real against modelled loss, frame age",
        [
            Contender(name(kind, percent), partial(run, kind, percent, duration_s))
            for percent in PERCENTS
            for kind in COLOURS
        ],
        [
            Ratio(f"{name(kind, p)} / modelled", name(kind, p), name(MODELLED, p), AGE)
            for p in PERCENTS
            for kind in (DATAGRAM, STREAM)
        ],
    )


def name(kind: str, percent: int) -> str:
    """Name a contender."""
    return f"{percent} % {kind}"


def run(kind: str, percent: int, duration_s: float) -> Figures:
    """Run once. Raises `UnavailableError` or `ChildFailedError`."""
    if os.geteuid() != 0 or not all(map(shutil.which, ("ip", "nft"))):
        raise UnavailableError("needs root, iproute2 and nftables")
    settings = {
        "rig.name": f"bench{os.getpid()}",
        "rig.transport": "stream" if kind == STREAM else "datagram",
        "run.tick_ms": 2,
        "run.duration_s": duration_s,
        "realtime.rate_hz": 100,
        "link.0.loss": percent / 100 if kind == MODELLED else 0,
    }
    argv = [f"--set={key}={value}" for key, value in settings.items()] + ["--no-follow-up"]
    argv += [] if kind == MODELLED else [f"--cable-loss=boards={percent}%"]
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        command = ["run", "lossy", "--realtime", "--namespaces", "--json", "--out", f"{folder}/run"]
        process = subprocess.run(
            [sys.executable, "-m", "decmesh", *command, *argv],
            capture_output=True,
            text=True,
            check=False,
            timeout=duration_s + 120.0,
        )
    if not process.stdout:
        raise ChildFailedError(process.stderr.strip().splitlines()[-1])
    return figures(json.loads(process.stdout))


def figures(summary: dict[str, Any]) -> Figures:
    """Return the mean p99 of the directed links, and the elections without exactly one winner."""
    boards, elections = summary["realtime"]["boards"].values(), summary["consensus"]
    ages_ms = [age["p99"] for board in boards for age in board["neighbour_age_ms"].values()]
    return {
        AGE: mean(ages_ms),
        "elections": elections["epochs"],
        "failed_elections": elections["epochs"] - elections["enabled_1"],
        "missed_share": summary["realtime"]["missed_share"],
    }


def draw_figure(results: dict[str, Figures], path: Path) -> None:
    """Draw frame age and failed elections, the latter with 95 % Wilson intervals."""
    figure = Figure(figsize=(9.0, 3.6), layout="constrained")
    ages, failures = figure.subplots(1, 2)
    for order, (kind, colour) in enumerate(COLOURS.items()):
        runs = [results[name(kind, percent)] for percent in PERCENTS]
        positions = [i + 0.27 * (order - 1) for i in range(len(runs))]
        bars = ages.bar(positions, [result[AGE] for result in runs], 0.25, color=colour, label=kind)
        ages.bar_label(bars, fmt="%.0f")
        for position, result in zip(positions, runs, strict=True):
            test = binomtest(int(result["failed_elections"]), int(result["elections"]))
            low, high = test.proportion_ci(method="wilson")
            failures.plot([position] * 2, [100 * low, 100 * high], color=colour)
            failures.plot(position, 100 * test.statistic, "o", color=colour)
    ages.set(yscale="log", ylabel="Neighbour frame age, p99 (ms)")
    ages.set_ylim(1.0, 3.0 * max(result[AGE] for result in results.values()))
    failures.set_ylabel("Failed elections (%), 95 % interval")
    for axes in (ages, failures):
        axes.set_xticks(range(len(PERCENTS)), [f"{percent} %" for percent in PERCENTS])
        axes.set_xlabel("Loss on the links between boards")
        axes.spines[["top", "right"]].set_visible(False)
    figure.legend(loc="outside upper center", ncols=len(COLOURS), frameon=False)
    figure.savefig(path, dpi=110)


def comparison(results: dict[str, Figures], percent: int, kind: str) -> str:
    """Compare one run with modelled loss: age ratio, and Fisher's exact test of the elections."""
    pair = results[name(kind, percent)], results[name(MODELLED, percent)]
    counts = [(row["failed_elections"], row["elections"] - row["failed_elections"]) for row in pair]
    row = pair[0]
    return (
        f"{name(kind, percent):24} p99 {row[AGE]:7.1f} ms ({row[AGE] / pair[1][AGE]:5.2f} times),"
        f" {row['failed_elections']:.0f} of {row['elections']:.0f} elections failed"
        f" (p = {fisher_exact(counts).pvalue:.2f}), {row['missed_share']:.1%} of deadlines missed"
    )


def main() -> int:
    """Measure once, print the comparison and draw the figure."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench.loss", description=__doc__)
    parser.add_argument("--figure", type=Path, default=Path("real-loss.png"), help="PNG to write")
    parser.add_argument("--duration", type=float, default=DURATION_S, help="seconds per run")
    arguments = parser.parse_args()
    measured = group(duration_s=arguments.duration)
    result = measure(measured, 1, partial(print, file=sys.stderr))
    if len(result.entries) < len(measured.contenders):
        print("not every run succeeded; no figure was drawn", file=sys.stderr)
        return 1
    results = {key: entry.repeats[0] for key, entry in result.entries.items()}
    for percent in PERCENTS:
        for kind in COLOURS:
            print(comparison(results, percent, kind))
    print(f"load {result.load[0]:.1f} to {result.load[1]:.1f} on {os.cpu_count()} cores")
    draw_figure(results, arguments.figure)
    return 0


if __name__ == "__main__":
    sys.exit(main())
