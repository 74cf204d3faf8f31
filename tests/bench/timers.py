"""The speed of the native loop on `paper` with own election timers, and with the default.

A skew also ages the sensor readings, whatever the timer. Each ratio therefore compares runs with
the same clocks.
"""

from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from decmesh.scenario.load import load
from protocol.robot.scenario import canonical
from tests.bench.in_checkout import measure_in
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings
from tests.bench.ticks import TICKS_PER_CPU_S

CLOCKS = {
    "ideal": [],
    "drifting": ["board.ankle.clock.skew_ppm=100", "board.hip.clock.skew_ppm=-100"],
}
OWN_TIMERS = ("free", "gossip")


def group(settings: Settings) -> Group:
    """Return the group that measures each timer with ideal and with drifting clocks."""
    contenders, ratios, cpu_s = [], [], settings.ticks / TICKS_PER_CPU_S
    for clocks, overrides in CLOCKS.items():
        for timer in ("plant", *OWN_TIMERS):
            measure = partial(_measure, [*overrides, f"election.timer={timer}"], cpu_s)
            contenders.append(Contender(f"{timer}, {clocks}", measure))
        for name in (f"{timer}, {clocks}" for timer in OWN_TIMERS):
            label = f"{name}, of plant (goal: 0.8)"
            ratios.append(Ratio(label, name, f"plant, {clocks}", "ticks_per_s"))
    if settings.baseline:
        name = "plant, ideal"
        baseline = partial(measure_in, settings.baseline, "ticks", "paper", cpu_s)
        contenders.append(Contender(name + BASELINE, baseline))
        ratios.append(Ratio(f"{name}, of baseline", name, name + BASELINE, "ticks_per_s"))
    return Group("timers", "election timers, ticks per second of CPU time", contenders, ratios)


def _measure(overrides: list[str], cpu_s: float) -> Figures:
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        path = Path(folder, "scenario.json")
        path.write_bytes(canonical(load("paper", overrides)))
        return measure_in(None, "ticks", path, cpu_s)
