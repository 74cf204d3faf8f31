"""Standalone C boards in place of built-in ones: tick rate, and CPU time and memory per board.

The plant's process (`instrumented`) reads each board's CPU time and memory from the operating
system, before the first timed tick and after the last. Boards in both languages are thus measured
in the same way.
"""

import json
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from decmesh.isolation.machine import pin_to_core
from decmesh.launch.programs import board_command
from decmesh.scenario.load import load
from tests.bench.children import UnavailableError
from tests.bench.decmesh_job import rig
from tests.bench.job import JobSetup
from tests.bench.processes import BOARD_PIDS_FILE, USAGE_FILE, ProcessUsage
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings

PROGRAM = Path(__file__).parents[2] / "build" / "board"
IN_C = {"no board in C": (), "the hip in C": (2,), "3 boards in C": (0, 1, 2)}


def group(settings: Settings) -> Group:
    """Return the group with zero, one and three C boards."""
    none, *some = IN_C
    return Group(
        "c",
        "plant and 3 boards, some in C, ticks/s",
        [Contender(name, partial(measure_run, settings, boards)) for name, boards in IN_C.items()],
        [Ratio(f"{name}, of {none}", name, none, "ticks_per_s") for name in some],
    )


def measure_run(settings: Settings, in_c: Sequence[int]) -> Figures:
    """Measure one unrecorded run. Raises `UnavailableError` if the C board is not built."""
    if in_c and not PROGRAM.exists():
        raise UnavailableError("there is no build/board: make board ZENOH_PICO=…")
    ticks = settings.warm_up + settings.ticks
    command = json.dumps([str(PROGRAM), "{board}"])
    commands = [f"board.{board}.command={command}" for board in in_c]
    scenario = load("paper", [f"run.duration_s={ticks / 1000}", "rig.security=open", *commands])
    with rig(scenario, warm_up=settings.warm_up, ticks=settings.ticks) as started:
        children, folder = started.children, started.setup.folder
        started.start_plant()
        for board, joint in enumerate(scenario.joints):
            if board in in_c:
                argv = board_command(started.scenario, joint, file=folder / "scenario.json")
                process = children.start(joint, argv)
                pin_to_core(process.pid, 1 + board, 1 + len(scenario.joints))
            else:
                started.start_board(joint)
        pids = [children.processes[joint].pid for joint in scenario.joints]
        (folder / BOARD_PIDS_FILE).write_text(json.dumps(pids))
        children.wait(["plant", *scenario.joints], 100.0)
        return figures(started.setup, in_c)


def figures(setup: JobSetup, in_c: Sequence[int]) -> Figures:
    """Return the plant's figures, and the mean CPU time and memory of each kind of board."""
    result: Figures = json.loads((setup.folder / "figures-0.json").read_bytes())
    usages = [
        ProcessUsage(*usage) for usage in json.loads((setup.folder / USAGE_FILE).read_bytes())
    ]
    result["cpu_us"] = (
        1e6 * (result.pop("cpu_s") + sum(usage.cpu_s for usage in usages)) / setup.ticks
    )
    for kind in ("c", "python"):
        selected = [usage for board, usage in enumerate(usages) if (board in in_c) == (kind == "c")]
        if selected:
            result[f"{kind}_cpu_us"] = (
                1e6 * sum(usage.cpu_s for usage in selected) / len(selected) / setup.ticks
            )
            result[f"{kind}_mb"] = sum(usage.resident_mb for usage in selected) / len(selected)
    return result
