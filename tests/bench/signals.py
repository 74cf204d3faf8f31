"""The CPU time per tick of a Python law, without signals and with four in every tick."""

from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.bench.in_checkout import measure_in
from tests.bench.registry import BASELINE, Contender, Figures, Group, Ratio, Settings
from tests.bench.ticks import TICKS_PER_CPU_S

FIGURE = "trajectory_ticks_per_s"
BUILT_IN, WITHOUT, WITH = "built-in law", "no signals", "four signals"
LAW = """
import decmesh

class Law:
    def __init__(self, config):
        self.tick_s, self.integral_nm = config.tick_s, 0.0

    def torque_nm(self, seen):
        load = seen.body.supported
        weight_nm = load.mass_kg * 9.81 * load.x_m
        spring_nm, damper_nm = 60 * seen.error_rad, 20 * seen.rate_rad_s
        self.integral_nm += 10 * seen.error_rad * self.tick_s
        {calls}
        return -(weight_nm + spring_nm + damper_nm + self.integral_nm)
"""
CALLS = """
        decmesh.record("weight_nm", weight_nm)
        decmesh.record("spring_nm", spring_nm)
        decmesh.record("damper_nm", damper_nm)
        decmesh.record("integral_nm", self.integral_nm)
"""


def group(settings: Settings) -> Group:
    """Return the group that measures whole in-process runs with their trajectory."""
    names = BUILT_IN, WITHOUT, WITH
    contenders = [Contender(name, partial(_measure, settings, None, name)) for name in names]
    ratios = [Ratio("time with signals (goal: at most 1.5)", WITH, WITHOUT, FIGURE, inverted=True)]
    for name in (BUILT_IN, WITHOUT) if settings.baseline else ():
        baseline = partial(_measure, settings, settings.baseline, name)
        contenders.append(Contender(name + BASELINE, baseline))
        label = f"{name}, time of baseline"
        ratios.append(Ratio(label, name, name + BASELINE, FIGURE, inverted=True))
    return Group("signals", "named signals, ticks per second of CPU time", contenders, ratios)


def _measure(settings: Settings, checkout: str | None, name: str) -> Figures:
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        Path(folder, "law.py").write_text(LAW.format(calls=CALLS if name == WITH else ""))
        path, law = Path(folder, "robot.toml"), 'board.hip.controller = "law:Law"'
        path.write_text(f'extends = "paper"\n{"" if name == BUILT_IN else law}')
        return measure_in(checkout, "trajectory", path, settings.ticks / TICKS_PER_CPU_S)
