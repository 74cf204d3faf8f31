"""The CPU time of stress tests, until their first failures and in all, and of `measure consensus`.

A whole test on a free foot or on two legs takes too long, so a seeded sample stands for it.
"""

import resource
import subprocess
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from math import ceil
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil

from tests.bench.in_checkout import measure_in
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings

SHOWN_ROWS = 0.8
QUICK_RUNS = 150
SAMPLES = {
    "paper": ("paper", "", 40),
    "free foot": ("paper", "mujoco", 6),
    "two legs": ("biped", "", 6),
}
"""The scenario, another engine, and the number of plans with `--quick`."""
FULL_SAMPLE_FACTOR = 6


def group(settings: Settings) -> Group:
    """Return each workload, and its speed-up over the baseline if there is one."""
    options = [] if settings.whole_batches else ["--runs", str(QUICK_RUNS)]
    factor = FULL_SAMPLE_FACTOR if settings.whole_batches else 1
    workloads: dict[str, Callable[[str | None], Figures]] = {
        "stress paper": partial(_stress, options, typical=False),
        "stress, typical parts": partial(_stress, options, typical=True),
        **{
            f"sample, {name}": partial(_sample, scenario, engine, factor * count)
            for name, (scenario, engine, count) in SAMPLES.items()
        },
        "measure consensus": _consensus,
    }
    contenders, ratios = [], []
    for name, measure in workloads.items():
        contenders.append(Contender(name, partial(measure, None)))
        if settings.baseline:
            contenders.append(Contender(name + BASELINE, partial(measure, settings.baseline)))
            label = f"{name}, speed-up"
            ratios.append(Ratio(label, name, name + BASELINE, "cpu_s", inverted=True))
    return Group("answer", "Time to an answer", contenders, ratios)


def _sample(scenario: str, engine: str, count: int, checkout: str | None) -> Figures:
    return measure_in(checkout, "stress-sample", scenario, engine, count)


def _stress(options: list[str], checkout: str | None, *, typical: bool) -> Figures:
    """A release that prints no failure before its table has a share of 1."""
    scenario = "typical.toml" if typical else "paper"
    with TemporaryDirectory() as folder:
        if typical:
            _run(checkout, folder, "new", "--parts", "typical", "--out", scenario)
        cpu_s, rows_s = _run(checkout, folder, "stress", scenario, "--workers", "1", *options)
    shown_s = rows_s[ceil(SHOWN_ROWS * len(rows_s)) - 1] if rows_s else cpu_s
    return {"cpu_s": cpu_s, "shown_share": shown_s / cpu_s}


def _consensus(checkout: str | None) -> Figures:
    with TemporaryDirectory() as folder:
        return {"cpu_s": _run(checkout, folder, "measure", "consensus")[0]}


def _run(checkout: str | None, folder: str, *arguments: str) -> tuple[float, list[float]]:
    """Return the CPU time of a command, and that until each failing row, including start-up."""
    python = Path(checkout, ".venv/bin/python").absolute() if checkout else sys.executable
    command, before_s, rows_s, line = [python, "-m", "decmesh", *arguments], _children_s(), [], ""
    with subprocess.Popen(
        command, cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    ) as child:
        for line in child.stderr or ():
            if line.startswith("found: ") and "on every link" not in line:
                rows_s.append(_tree_s(psutil.Process(child.pid)))
    if child.returncode:
        raise RuntimeError(f"exit code {child.returncode}: {line.strip()}")
    return _children_s() - before_s, rows_s


def _children_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _tree_s(root: psutil.Process) -> float:
    total_s = 0.0
    for process in (root, *root.children(recursive=True)):
        with suppress(psutil.NoSuchProcess):
            total_s += sum(process.cpu_times()[:4])
    return total_s
