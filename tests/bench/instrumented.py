"""A wrapper that runs a decmesh process and measures its CPU time and its ticks.

    python -m tests.bench.instrumented FOLDER ROLE MODULE ARGUMENT ...

The program itself is unchanged. The wrapper hooks the end of each block of ticks through
`PlantLockstepLoop.step` and `BoardLockstepLoop`. Options in `Place` can override transport
settings:

    lowlatency      false: with priorities and fragmentation
    link            "unixsock-stream" instead of tcp

With the option `marks`, it also timestamps the steps of each tick (`tests.bench.marks`).
"""

import json
import os
import runpy
import sys
import time
from pathlib import Path
from typing import Any
from unittest.mock import patch

import protocol.wire.wiring
from module_agent.process.lockstep import BoardLockstepLoop
from plant_server.native.remote import RemoteLoop, RemoteTicks
from plant_server.process.lockstep_loop import PlantLockstepLoop
from tests.bench import knobs
from tests.bench.job import PLANT, JobSetup, tick_figures, write_figures
from tests.bench.marks import Marks
from tests.bench.processes import BOARD_PIDS_FILE, USAGE_FILE, ProcessUsage, process_usage

MODULES = ("plant_server", "module_agent")


class TickTimer:
    """The wall and CPU time of the timed ticks, from clock readings at the ends of blocks.

    The measurement starts at the last reading of the warm-up, and is scaled to the timed ticks.
    """

    def __init__(self, setup: JobSetup) -> None:
        self.setup = setup
        self.last = setup.warm_up + setup.ticks - 1
        self.figures = {"cpu_s": 0.0}
        self._start: tuple[int, float, float] | None = None

    def end_of_block(self, tick: int) -> None:
        """Read the clocks if the tick that has just ended is in the warm-up, or is the last."""
        if self._start is None or tick < self.setup.warm_up:
            self._start = tick, time.perf_counter(), time.process_time()
            self.begin()
        elif tick == self.last and "ticks_per_s" not in self.figures:
            start_tick, wall_s, cpu_s = self._start
            scale = self.setup.ticks / (tick - start_tick)
            self.figures = {
                "ticks_per_s": (tick - start_tick) / (time.perf_counter() - wall_s),
                "cpu_s": scale * (time.process_time() - cpu_s),
            }
            self.end(scale)

    def begin(self) -> None:
        """Take further readings at the start."""

    def end(self, scale: float) -> None:
        """Take further readings at the end. `scale` converts a total to the timed ticks."""


class PlantTickTimer(TickTimer):
    """The plant's timer, which also samples the board processes listed in `BOARD_PIDS_FILE`."""

    def __init__(self, setup: JobSetup) -> None:
        super().__init__(setup)
        self.before: list[ProcessUsage] = []
        self.opened_ns: list[int] = []
        """The time at which each tick began."""

    def begin(self) -> None:
        self.before = self._sample_boards()

    def end(self, scale: float) -> None:
        percentiles = tick_figures(self.opened_ns[-self.setup.ticks - 1 :])
        self.figures = percentiles | self.figures
        if self.before:
            usages = [
                ProcessUsage(scale * (usage.cpu_s - before.cpu_s), usage.resident_mb)
                for usage, before in zip(self._sample_boards(), self.before, strict=True)
            ]
            (self.setup.folder / USAGE_FILE).write_text(json.dumps(usages))

    def _sample_boards(self) -> list[ProcessUsage]:
        path = self.setup.folder / BOARD_PIDS_FILE
        return [*map(process_usage, json.loads(path.read_bytes()))] if path.exists() else []


def main() -> None:
    """Run a decmesh module and write its figures."""
    folder, role, module = Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3]
    setup = JobSetup.read(folder)
    knobs.apply(setup.options, role, 1 + setup.boards)
    _set_transport(setup)
    marks = Marks(role) if setup.options.get("marks") else None
    timer = _watch_plant(setup) if role == PLANT else _watch_board(setup)
    assert module in MODULES
    sys.argv = [module, *sys.argv[4:]]
    # A board exits with os._exit, which would skip writing the figures.
    patch.object(os, "_exit", sys.exit).start()
    try:
        runpy.run_module(module, run_name="__main__", alter_sys=True)
    finally:
        if marks is not None:
            marks.write(setup, role)
        write_figures(setup, role, timer.figures)


def _watch_plant(setup: JobSetup) -> TickTimer:
    timer, run_block = PlantTickTimer(setup), RemoteLoop.run
    step, finish_tick = PlantLockstepLoop.step, PlantLockstepLoop._finish_tick

    def timed_step(loop: PlantLockstepLoop) -> None:
        step(loop)
        timer.end_of_block(loop.lockstep.plant.tick - 1)

    def timed_block(*arguments: Any) -> RemoteTicks:
        block = run_block(*arguments)
        timer.opened_ns += [times.opened_ns for _, times in block.closed]
        return block

    def timed_tick(loop: PlantLockstepLoop, opened_ns: int, waited_s: float = 0.0) -> None:
        timer.opened_ns.append(opened_ns)
        finish_tick(loop, opened_ns, waited_s)

    patch.object(PlantLockstepLoop, "step", timed_step).start()
    patch.object(PlantLockstepLoop, "_finish_tick", timed_tick).start()
    patch.object(RemoteLoop, "run", timed_block).start()
    return timer


def _watch_board(setup: JobSetup) -> TickTimer:
    timer = TickTimer(setup)

    def watch(name: str) -> None:
        run = getattr(BoardLockstepLoop, name)

        def timed(loop: BoardLockstepLoop, *arguments: Any) -> Any:
            result = run(loop, *arguments)
            timer.end_of_block(loop.timing.next_tick - 1)
            return result

        patch.object(BoardLockstepLoop, name, timed).start()

    watch("_tick")
    watch("_run_block")
    return timer


def _set_transport(setup: JobSetup) -> None:
    """Override the transport settings of `protocol.wire.wiring`."""
    options, original_config = setup.options, protocol.wire.wiring._config

    def config(**kwargs: Any) -> dict[str, Any]:
        result = original_config(**kwargs)
        if options.get("lowlatency") is False:
            unicast = result["transport"]["unicast"]
            del unicast["lowlatency"], unicast["qos"]
        return result

    def endpoint(_transport: str, _host: str, port: int) -> str:
        return f"unixsock-stream/{setup.folder}/zenoh-{port}"

    patch.object(protocol.wire.wiring, "_config", config).start()
    if options.get("link") == "unixsock-stream":
        patch.object(protocol.wire.wiring, "_endpoint", endpoint).start()


if __name__ == "__main__":
    main()
