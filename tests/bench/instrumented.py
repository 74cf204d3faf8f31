"""A wrapper that runs a decmesh process and measures its CPU time and its ticks.

    python -m tests.bench.instrumented FOLDER ROLE MODULE ARGUMENT ...

The program itself is unchanged. The wrapper hooks the end of each block of ticks through
`PlantLockstepLoop.step` and `BoardTiming.ticked`. Options in `Place` can override transport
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
from module_agent.firmware.timing import BoardTiming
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
        elif tick == self.last:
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


class BoardTickTimer(TickTimer):
    """A board's timer, which also has the percentiles of the intervals between observations."""

    def __init__(self, setup: JobSetup) -> None:
        super().__init__(setup)
        self.stamps_ns: list[int] = []

    def end(self, scale: float) -> None:  # noqa: ARG002 - percentiles need no scale
        self.figures |= tick_figures(self.stamps_ns[-self.setup.ticks - 1 :])


class PlantTickTimer(TickTimer):
    """The plant's timer, which also samples the board processes listed in `BOARD_PIDS_FILE`."""

    def __init__(self, setup: JobSetup) -> None:
        super().__init__(setup)
        self.before: list[ProcessUsage] = []

    def begin(self) -> None:
        self.before = self._sample_boards()

    def end(self, scale: float) -> None:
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
    step, timer = PlantLockstepLoop.step, PlantTickTimer(setup)

    def timed_step(loop: PlantLockstepLoop) -> None:
        step(loop)
        timer.end_of_block(loop.lockstep.plant.tick - 1)

    patch.object(PlantLockstepLoop, "step", timed_step).start()
    return timer


def _watch_board(setup: JobSetup) -> TickTimer:
    ticked, timer = BoardTiming.ticked, BoardTickTimer(setup)

    def timed_ticked(
        timing: BoardTiming, tick: int, taken_ns: int, decided_ns: int, sent_ns: int
    ) -> bool:
        is_full = ticked(timing, tick, taken_ns, decided_ns, sent_ns)
        timer.stamps_ns.append(taken_ns)
        if is_full or tick == timer.last or len(timer.stamps_ns) == 1:
            timer.end_of_block(tick)
        return is_full

    patch.object(BoardTiming, "ticked", timed_ticked).start()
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
