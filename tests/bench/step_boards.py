"""The templates of `decmesh firmware` against Python boards and the built-in ELF.

All run the paper's robot in-process on a CAN-FD bus. `group` steps every tick from Python, and
`whole_runs` uses the tick loop in C.
"""

import resource
import time
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from decmesh.launch.twin import BoardFactory, Twin
from decmesh.scenario.load import load
from module_agent.assembly import assemble, build_board
from module_agent.step.templates import write_template
from protocol.robot.scenario import ScenarioError
from tests.bench.callbacks import VARIANTS
from tests.bench.children import UnavailableError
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
from tests.bench.ticks import TICKS_PER_CPU_S

IN_PYTHON, BUILT_IN_ELF = "Python boards", "built-in ELF"
ON_HOST, ON_CHIP, INTERRUPTS = "minimal, host library", "minimal, ELF", "interrupts"
CHIPS = "board.*.mcu.core=cortex-m4f"


def group(settings: Settings) -> Group:
    """Return the group that compares whole robots of three boards."""
    return Group(
        "step",
        "step boards in-process, ticks per second of CPU time",
        [
            Contender(IN_PYTHON, partial(_measure, settings, assemble, "can-fd")),
            Contender(ON_HOST, partial(_template, settings, "minimal")),
            Contender(BUILT_IN_ELF, partial(_measure, settings, build_board, "can-fd", CHIPS)),
            Contender(ON_CHIP, partial(_template, settings, "minimal", CHIPS)),
            Contender(INTERRUPTS, partial(_template, settings, "interrupts")),
        ],
        [
            Ratio("host library, of Python boards (goal: 1)", ON_HOST, IN_PYTHON, "ticks_per_s"),
            Ratio("the same in wall time", ON_HOST, IN_PYTHON, "tick_us", inverted=True),
            Ratio("interrupts, of built-in ELF (goal: 5)", INTERRUPTS, BUILT_IN_ELF, "ticks_per_s"),
        ],
    )


def whole_runs(settings: Settings) -> Group:
    """Return the group that measures `minimal` and `servo`, without and with faults."""
    contenders, ratios, figure = [], [], "trajectory_ticks_per_s"
    for suffix, tables in VARIANTS.items():
        name, measure = "minimal" + suffix, partial(_whole_run, settings, "minimal", tables)
        contenders += [
            Contender(name, partial(measure, None)),
            Contender(name + LOOP_OFF, partial(measure, None, PYTHON_LOOP)),
            Contender(
                servo := "servo" + suffix, partial(_whole_run, settings, "servo", tables, None)
            ),
        ]
        ratios.append(Ratio(f"{servo}, of {name} (goal: 1)", servo, name, figure))
        ratios.append(Ratio(f"{name}, of loop off", name, name + LOOP_OFF, figure))
        if settings.baseline:
            contenders.append(Contender(name + BASELINE, partial(measure, settings.baseline)))
            ratios.append(Ratio(f"{name}, of baseline", name, name + BASELINE, figure))
    return Group("libraries", "host libraries, ticks per second of CPU time", contenders, ratios)


def minimal_robot(folder: Path, tables: str, template: str = "minimal") -> Path:
    """Write a template, and return a scenario file that adds some tables to it."""
    write_template(template, folder)
    path = folder / "variant.toml"
    path.write_text(f'extends = "robot.toml"\n{tables}', encoding="utf-8")
    return path


def _whole_run(
    settings: Settings,
    template: str,
    tables: str,
    checkout: str | None,
    environment: dict[str, str] | None = None,
) -> Figures:
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        robot = minimal_robot(Path(folder), tables, template)
        job = "trajectory", robot, settings.ticks / TICKS_PER_CPU_S
        return measure_in(checkout, *job, environment=environment)


def _template(settings: Settings, name: str, *overrides: str) -> Figures:
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        write_template(name, Path(folder))
        return _measure(settings, build_board, f"{folder}/robot.toml", *overrides)


def _measure(settings: Settings, factory: BoardFactory, source: str, *overrides: str) -> Figures:
    """Time a run without its build and boot."""
    scenario = load(source, [f"run.duration_s={settings.ticks / 1000}", *overrides])
    try:
        twin = Twin(scenario, factory)
    except ScenarioError as error:
        raise UnavailableError(str(error)) from None
    started_s, started_cpu_s = time.perf_counter(), _cpu_s()
    ticks = sum(1 for _ in twin.run())
    wall_s = time.perf_counter() - started_s
    assert not any(board.fault for board in twin.boards)
    twin.boards.clear()  # The libraries' processes count once they have ended.
    return {"ticks_per_s": ticks / (_cpu_s() - started_cpu_s), "tick_us": 1e6 * wall_s / ticks}


def _cpu_s() -> float:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime
