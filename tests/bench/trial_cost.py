"""The CPU time of a claim's trials, of a whole passing claim and of a study.

A measurement fails if its results differ from those of the first measurement of its workload, in
either checkout.
"""

import csv
import json
import zlib
from collections.abc import Callable
from functools import partial
from typing import Any

from tests.bench.commands import Checkout, checkouts_of
from tests.bench.in_checkout import measure_in, trial_outcome
from tests.bench.own_code import checked
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

HARDWARE, PAPER = "trials on 1 s of hardware", "trials on 10 s of paper"
CLAIM, STUDY = "a whole passing claim", "a study of lossy"
WORKLOADS = HARDWARE, PAPER, CLAIM, STUDY
CLAIM_FILE = """extends = "hardware"
run.duration_s = 1
tolerate."motor-stuck hip" = "20ms"
"""
COMPARED_RUNS = 100
"""The claim's first runs. They precede the climb, which a baseline may lack."""
LATER_COLUMNS = {"overlap_ms"}
"""The measures of a study that a baseline may lack."""


def group(settings: Settings) -> Group:
    """Return each workload, and its speed-up over the baseline if there is one."""
    runs, expected = 200 if settings.whole_batches else 50, dict[str, float]()
    measures: dict[str, dict[str, Callable[[], Figures]]] = {}
    for label, checkout in checkouts_of(settings).items():
        trials = partial(measure_in, settings.baseline if label else None, "claim-trials")
        measures[label] = {
            HARDWARE: partial(trials, "hardware", runs, "run.duration_s=1"),
            PAPER: partial(trials, "paper", runs),
            CLAIM: partial(_claim, checkout),
            STUDY: partial(_study, checkout, runs),
        }
    contenders = [
        Contender(name + label, partial(checked, expected, name, by_name[name]))
        for name in WORKLOADS
        for label, by_name in measures.items()
    ]
    ratios = [
        Ratio(f"{name}, speed-up", name, name + BASELINE, "cpu_s", inverted=True)
        for name in WORKLOADS
    ]
    return Group("trials", f"{runs} trials, a claim and a study of {runs} runs", contenders, ratios)


def _claim(checkout: Checkout) -> Figures:
    (checkout.folder / "claim.toml").write_text(CLAIM_FILE)
    cpu_s = checkout.timed("test claim.toml --workers 1")["cpu_s"]
    journals = sorted((checkout.folder / "test").rglob("runs.jsonl"))
    runs = [json.loads(line) for each in journals for line in each.read_bytes().splitlines()]
    trials = [trial_outcome(run) for run in runs if "load" in run.get("numbers", ())]
    assert len(trials) >= COMPARED_RUNS
    return _figures(cpu_s, trials[:COMPARED_RUNS])


def _study(checkout: Checkout, runs: int) -> Figures:
    cpu_s = checkout.timed(f"study lossy --seeds {runs} --workers 1")["cpu_s"]
    with (checkout.folder / "study/runs.csv").open(encoding="utf-8") as file:
        cells = [cell for row in csv.DictReader(file) for cell in row.items()]
    return _figures(cpu_s, [(name, value) for name, value in cells if name not in LATER_COLUMNS])


def _figures(cpu_s: float, outcomes: list[Any]) -> Figures:
    return {"cpu_s": cpu_s, "outcomes_crc": zlib.crc32(repr(outcomes).encode())}
