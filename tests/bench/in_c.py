"""Boards in C in the place of ours: the rate of the robot, and what a board of each kind takes.

Whatever a board is written in, its CPU time and memory are read from outside, where the system has
them, by the plant's process (`instrumented`) before the first tick that counts and after the last.
"""

import json
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from decmesh.launch.machine import place
from decmesh.launch.programs import board_command
from decmesh.scenario.load import load
from tests.bench.children import UnavailableError
from tests.bench.decmesh_job import rig
from tests.bench.job import Place
from tests.bench.processes import BOARDS, TAKEN, Taken
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings

PROGRAM = Path(__file__).parents[2] / "build" / "board"
IN_C = {"no board in C": (), "the hip in C": (2,), "3 boards in C": (0, 1, 2)}


def group(settings: Settings) -> Group:
    """Measure the same robot three times."""
    none, *some = IN_C
    return Group(
        "c",
        "plant and 3 boards, some in C, ticks/s",
        [Contender(name, partial(play, settings, boards)) for name, boards in IN_C.items()],
        [Ratio(f"{name}, of {none}", name, none, "ticks_per_s") for name in some],
    )


def play(settings: Settings, in_c: Sequence[int]) -> Figures:
    """Play a run, without a recording. Raises `UnavailableError` if there is no board in C."""
    if in_c and not PROGRAM.exists():
        raise UnavailableError("there is no build/board: make board ZENOH_PICO=…")
    ticks = settings.warm_up + settings.ticks
    command = json.dumps([str(PROGRAM), "{board}"])
    commands = [f"board.{board}.command={command}" for board in in_c]
    scenario = load("paper", [f"run.duration_s={ticks / 1000}", "rig.security=open", *commands])
    with rig(scenario, warm_up=settings.warm_up, ticks=settings.ticks) as started:
        children, folder = started.children, started.place.folder
        started.start_plant()
        for board, joint in enumerate(scenario.joints):
            if board in in_c:
                words = board_command(started.scenario, joint, file=folder / "scenario.json")
                process = children.start(joint, words)
                place(process.pid, 1 + board, 1 + len(scenario.joints))
            else:
                started.start_board(joint)
        pids = [children.processes[joint].pid for joint in scenario.joints]
        (folder / BOARDS).write_text(json.dumps(pids))
        children.wait(["plant", *scenario.joints], 100.0)
        return figures(started.place, in_c)


def figures(run: Place, in_c: Sequence[int]) -> Figures:
    """Give what the plant's process has written down, and the mean of the boards of each kind."""
    found: Figures = json.loads((run.folder / "figures-0.json").read_bytes())
    taken = [Taken(*one) for one in json.loads((run.folder / TAKEN).read_bytes())]
    found["cpu_us"] = 1e6 * (found.pop("cpu_s") + sum(one.cpu_s for one in taken)) / run.ticks
    for kind in ("c", "python"):
        own = [one for board, one in enumerate(taken) if (board in in_c) == (kind == "c")]
        if own:
            found[f"{kind}_cpu_us"] = 1e6 * sum(one.cpu_s for one in own) / len(own) / run.ticks
            found[f"{kind}_mb"] = sum(one.resident_mb for one in own) / len(own)
    return found
