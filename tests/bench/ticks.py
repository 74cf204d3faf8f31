"""Unrecorded in-process runs against the Python loop, a baseline checkout and MuJoCo.

A run includes its set-up and its warm-up ticks. MuJoCo computes only the body and a PD law: no
sensors, delays, links or elections.
"""

import time
from functools import partial

from tests.bench import plant
from tests.bench.in_checkout import measure_in
from tests.bench.registry import (
    BASELINE,
    LOOP_OFF,
    PYTHON_LOOP,
    Contender,
    Figures,
    Group,
    Ratio,
    Settings,
)

ENCODED = "paper, frames encoded"
SCENARIOS = ("paper", "lossy", "hardware", "can-fd")
"""The compact frames of `can-fd` must be encoded."""
MUJOCO_ENGINES = {
    "MuJoCo RK4, PD loop in Python": "mujoco_rk4",
    "MuJoCo RK4, rollout": "MujocoRollout",
}
UPRIGHT_RAD = 0.1
TICKS_PER_CPU_S = 10_000
"""Converts `Settings.ticks` to the CPU time for which a scenario is repeated."""
MUJOCO_TICKS_FACTOR = 10


def group(settings: Settings) -> Group:
    """Return the group that measures whole runs on one core."""
    contenders, ratios = [], []
    for name in SCENARIOS:
        job = "ticks", name, settings.ticks / TICKS_PER_CPU_S
        contenders += [
            Contender(name, partial(measure_in, None, *job)),
            Contender(name + LOOP_OFF, partial(measure_in, None, *job, environment=PYTHON_LOOP)),
        ]
        ratios.append(Ratio(f"{name}, of loop off", name, name + LOOP_OFF, "ticks_per_s"))
        if settings.baseline:
            baseline = partial(measure_in, settings.baseline, *job)
            contenders.append(Contender(name + BASELINE, baseline))
            ratios.append(Ratio(f"{name}, of baseline", name, name + BASELINE, "ticks_per_s"))
            label = f"{name}, of baseline, both with the trajectory"
            ratios.append(Ratio(label, name, name + BASELINE, "trajectory_ticks_per_s"))
    job = "ticks", "paper", settings.ticks / TICKS_PER_CPU_S, "FRAMES"
    contenders.append(Contender(ENCODED, partial(measure_in, None, *job)))
    ratios.append(Ratio(f"{ENCODED}, of baseline", ENCODED, "paper" + BASELINE, "ticks_per_s"))
    ticks = MUJOCO_TICKS_FACTOR * settings.ticks
    for name, engine_name in MUJOCO_ENGINES.items():
        contenders.append(Contender(name, partial(mujoco_rate, engine_name, ticks)))
        ratios.append(Ratio(f"paper, of {name} (goal: 1)", "paper", name, "ticks_per_s"))
    return Group("ticks", "unrecorded runs, ticks per second of CPU time", contenders, ratios)


def mujoco_rate(engine_name: str, ticks: int) -> Figures:
    """Measure an engine of `MUJOCO_ENGINES` while a PD law holds the body upright."""
    engine = plant.engine_factory(engine_name, "mujoco")(plant.config())
    started_s = time.process_time()
    engine.hold_upright(ticks)
    elapsed_s = time.process_time() - started_s
    assert max(map(abs, engine.state()[0])) < UPRIGHT_RAD, "the PD law holds the body upright"
    return {"ticks_per_s": ticks / elapsed_s}
