"""`python -m tests.bench.realtime_table`: a Markdown table of realtime statistics.

It runs `paper` several times at each of three rates, interleaved. A time is the median, over the
runs, of the worst board's value. The share of missed deadlines covers all boards, and is given with
its range.
"""

import argparse
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any

from plant_server.session.record import COMPLETE
from tests.bench.realtime import RATES_HZ, run_realtime, worst

HEADER = (
    "| loops | deadlines missed | period p99 | observation age p50 / p99 | torque age p50 / p99 |"
    " decision p50 / p99 | exactly one enabled | TS overshoot |\n"
    "|---|---|---|---|---|---|---|---|"
)
Summary = dict[str, Any]


def row(hertz: int, runs: list[Summary]) -> str:
    """Return the table row for a rate."""

    def median_worst(name: str, key: str) -> float:
        return median(worst(run["realtime"], name, key) for run in runs)

    def percentiles(name: str) -> str:
        return f"{median_worst(name, 'p50'):.1f} / {median_worst(name, 'p99'):.1f} ms"

    def sorted_values(value: Callable[[Summary], float]) -> list[float]:
        return sorted(map(value, runs))

    missed = sorted_values(lambda run: 100.0 * run["realtime"]["missed_share"])
    one_winner = sorted_values(
        lambda run: 100.0 * run["consensus"]["enabled_1"] / run["consensus"]["epochs"]
    )
    overshoot = sorted_values(lambda run: run["indices"]["TS"]["overshoot_deg"])
    cells = [
        f"{hertz} Hz",
        f"{median(missed):.2f} % ({missed[0]:.2f} to {missed[-1]:.2f})",
        f"{median_worst('period_ms', 'p99'):.1f} ms",
        percentiles("observation_age_ms"),
        percentiles("torque_age_ms"),
        percentiles("decision_ms"),
        f"{median(one_winner):.0f} % of epochs",
        f"{median(overshoot):.2f}°",
    ]
    return f"| {' | '.join(cells)} |"


def table(repeats: int) -> Iterator[str]:
    """Run the measurements and yield the lines of the table."""
    runs: dict[int, list[Summary]] = {hertz: [] for hertz in RATES_HZ}
    with TemporaryDirectory(prefix="decmesh-realtime-") as name:
        for repeat in range(repeats):
            for hertz, summaries in runs.items():
                summary = run_realtime(hertz, Path(name) / f"{hertz}-{repeat}")
                assert summary["ending"] == COMPLETE, (
                    "the body fell; its figures are not comparable"
                )
                summaries.append(summary)
    yield HEADER
    for hertz, summaries in runs.items():
        yield row(hertz, summaries)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.bench.realtime_table")
    parser.add_argument("--repeats", type=int, default=5, help="runs for each rate")
    loads = [os.getloadavg()[0]]
    for line in table(parser.parse_args().repeats):
        print(line)
    loads.append(os.getloadavg()[0])
    print(f"{len(os.sched_getaffinity(0))} cores, load {loads[0]:.1f} to {loads[1]:.1f}")


if __name__ == "__main__":
    main()
