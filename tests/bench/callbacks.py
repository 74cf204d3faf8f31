"""In-process runs with a custom servo or a Python election rule, against a baseline checkout.

A run includes its set-up, its warm-up ticks and its trajectory.
"""

from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.bench.in_checkout import measure_in
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings
from tests.bench.ticks import TICKS_PER_CPU_S

SCENARIOS = ("computed-torque", "hysteresis")
FAULTS = """
[[link]]
link = "all"
loss = 0.1

[[event]]
at_s = 4.0
do = "cut"
link = "knee-hip"
duration_s = 0.05

[[event]]
at_s = 7.0
do = "unplug"
joint = "hip"
duration_s = 0.02
"""
VARIANTS = {"": "", ", with faults": FAULTS}


def group(settings: Settings) -> Group:
    """Return the group that measures whole runs, without and with loss, a cut and a hot-plug."""
    contenders, ratios = [], []
    for scenario in SCENARIOS:
        for suffix, tables in VARIANTS.items():
            name, text = scenario + suffix, f'extends = "{scenario}"\n{tables}'
            contenders.append(Contender(name, partial(_measure, settings, None, text)))
            if settings.baseline:
                baseline = partial(_measure, settings, settings.baseline, text)
                contenders.append(Contender(name + BASELINE, baseline))
                label = f"{name}, of baseline"
                ratios.append(Ratio(label, name, name + BASELINE, "trajectory_ticks_per_s"))
    return Group("callbacks", "custom code, ticks per second of CPU time", contenders, ratios)


def _measure(settings: Settings, checkout: str | None, text: str) -> Figures:
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        path = Path(folder, "robot.toml")
        path.write_text(text, encoding="utf-8")
        return measure_in(checkout, "ticks", path, settings.ticks / TICKS_PER_CPU_S)
