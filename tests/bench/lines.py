"""The CPU time of several bus lines and of `bus.broadcast`, against one plain CAN-FD bus."""

from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from module_agent.step.templates import TWO_LEGS
from tests.bench.in_checkout import measure_in
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings
from tests.bench.step_boards import minimal_robot
from tests.bench.ticks import TICKS_PER_CPU_S

GOAL = 1.5
BUILT_IN = "can-fd"
BROADCAST = "bus.broadcast = true"
WIRINGS = {
    BUILT_IN: {"per cable": 'bus.per = "cable"'},
    "minimal": {
        "broadcast": BROADCAST,
        "per cable": 'bus.per = "cable"',
        "UARTs": 'bus.kind = "uart"',
        "ring": 'network.spare_links = ["ankle-hip"]',
    },
    TWO_LEGS: {"per limb": 'bus.per = "limb"', "broadcast": BROADCAST},
}
"""The keys that each wiring adds to a built-in scenario or a template."""


def group(settings: Settings) -> Group:
    """Return the group that measures each robot on one bus and with each of its wirings."""
    contenders, ratios = [], []
    for robot, wirings in WIRINGS.items():
        contenders.append(Contender(robot, partial(_measure, settings, robot, "")))
        for wiring, keys in wirings.items():
            name = f"{robot}, {wiring}"
            contenders.append(Contender(name, partial(_measure, settings, robot, keys)))
            label = f"{name}: CPU time, of one bus (goal: at most {GOAL})"
            ratios.append(Ratio(label, name, robot, "trajectory_ticks_per_s", inverted=True))
    return Group("lines", "bus lines, ticks per second of CPU time", contenders, ratios)


def _measure(settings: Settings, robot: str, keys: str) -> Figures:
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        if robot == BUILT_IN:
            path = Path(folder, "variant.toml")
            path.write_text(f'extends = "{robot}"\n{keys}', encoding="utf-8")
        else:
            path = minimal_robot(Path(folder), keys, robot)
        return measure_in(None, "trajectory", path, settings.ticks / TICKS_PER_CPU_S)
