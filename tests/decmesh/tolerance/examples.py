"""Results of stress tests, built by hand."""

from pathlib import Path
from typing import Any

from decmesh.tabular.confidence import clopper_pearson
from decmesh.tolerance.searches.loss import LossPoint
from decmesh.tolerance.searches.results import (
    Finding,
    LossResult,
    Outage,
    SearchResult,
    StressResult,
    ToleranceRow,
)

FOLDER = Path("my runs")
FELL = "the body fell at 0.9 s"


def finding(name: str, *faults: str, minimal: bool | None = None) -> Finding:
    return Finding(FOLDER / "findings" / f"{name}.toml", list(faults), ["fall"], [FELL], minimal)


def passing_row(fault: str, target: str, runs: int = 3, coverage: float = 1.0) -> ToleranceRow:
    outages = [Outage(10.0 * run / runs, 1.0 / (1 + run % 5), False) for run in range(runs)]
    return ToleranceRow(fault, target, None, None, None, None, [], [], runs, coverage, outages)


def failing_row(fault: str, target: str, fails_at_s: float, **changes: Any) -> ToleranceRow:
    row = passing_row(fault, target)._replace(
        fails_at_s=fails_at_s,
        start_s=0.125,
        scenario=finding(f"{fault}-{target.replace('.', '-')}").scenario,
        kinds=["fall"],
        messages=[FELL],
    )
    outages = [*row.outages, Outage(0.0, 1.0, True), Outage(0.125, fails_at_s, True)]
    return row._replace(outages=outages, runs=len(outages))._replace(**changes)


def loss(tolerated: float | None = 0.2) -> LossResult:
    counts = ((0.1, 8, 0), (0.2, 107, 0), (0.5, 8, 3), (0.9, 8, 8))
    curve = [LossPoint(rate, n, k, *clopper_pearson(k, n)) for rate, n, k in counts]
    return LossResult(tolerated, 107, curve, finding("loss", "50 % loss on every link"))


def search(**changes: Any) -> SearchResult:
    events = "cut knee-hip for 42 ms at 0.1 s", "-12.5 N push on trunk for 80 ms at 0.12 s"
    findings = [
        finding("combination-1", *events, minimal=True),
        finding("combination-2", "unplug hip for 300 ms at 2 s", minimal=False),
    ]
    return SearchResult(2, 30.0, 48, 25, None, 0.2, findings)._replace(**changes)


def result(**changes: Any) -> StressResult:
    return StressResult("paper", FOLDER, 10.0, 1.0, 1234, None, [], None, None, [])._replace(
        **changes
    )


TABLE = result(
    tolerance=[
        failing_row("sensor", "hip.imu", 0.011, sensor_fault="stuck"),
        failing_row("cut", "knee-hip", 0.042),
        passing_row("one-way", "hip-knee", runs=64),
    ],
    loss=loss(),
    notes=["A fall after a late fault can be missed."],
)
