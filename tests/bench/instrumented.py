"""A wrapper that runs a decmesh process and measures its CPU time and, in the plant, every tick.

    python -m tests.bench.instrumented FOLDER ROLE MODULE ARGUMENT ...

The program itself is unchanged. The wrapper hooks the end of each tick through `Console.show` and
`BoardTiming.ticked`. Options in `Place` can override transport settings:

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
from plant_server.process.console import Console
from tests.bench import knobs
from tests.bench.job import PLANT, JobSetup, tick_figures, write_figures
from tests.bench.marks import Marks
from tests.bench.processes import BOARD_PIDS_FILE, USAGE_FILE, ProcessUsage, process_usage

MODULES = ("plant_server", "module_agent")


class TickTimer:
    """The CPU time from the first timed tick to the last, and the time at which each ended."""

    def __init__(self, setup: JobSetup) -> None:
        self.first, self.last = setup.warm_up, setup.warm_up + setup.ticks - 1
        self.cpu_s = 0.0
        self.stamps_ns: list[int] = []

    def end_of_tick(self, tick: int) -> None:
        """Record the end of a tick."""
        if tick >= self.first - 1:
            self.stamps_ns.append(time.perf_counter_ns())
        if tick == self.first - 1:
            self.cpu_s = -time.process_time()
        elif tick == self.last:
            self.cpu_s += time.process_time()


class PlantTickTimer(TickTimer):
    """The plant's timer, which also samples the board processes listed in the file `BOARDS`."""

    def __init__(self, setup: JobSetup) -> None:
        super().__init__(setup)
        self.folder = setup.folder
        self.before: list[ProcessUsage] = []

    def end_of_tick(self, tick: int) -> None:
        """Record the end of a tick; sample the boards before the first and after the last."""
        super().end_of_tick(tick)
        if tick in (self.first - 1, self.last) and (self.folder / BOARD_PIDS_FILE).exists():
            now = [
                process_usage(pid)
                for pid in json.loads((self.folder / BOARD_PIDS_FILE).read_bytes())
            ]
            pairs = zip(now, self.before or now, strict=True)
            usages = [
                ProcessUsage(usage.cpu_s - before.cpu_s, usage.resident_mb)
                for usage, before in pairs
            ]
            (self.folder / USAGE_FILE).write_text(json.dumps(usages))
            self.before = now


def main() -> None:
    """Run a decmesh module and write its figures."""
    folder, role, module = Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3]
    setup = JobSetup.read(folder)
    knobs.apply(setup.options, role, 1 + setup.boards)
    _set_transport(setup)
    marks = Marks(role) if setup.options.get("marks") else None
    timer = PlantTickTimer(setup) if role == PLANT else TickTimer(setup)
    _watch_plant(timer) if role == PLANT else _watch_board(timer)
    assert module in MODULES
    sys.argv = [module, *sys.argv[4:]]
    # A board exits with os._exit, which would skip writing the figures.
    patch.object(os, "_exit", sys.exit).start()
    try:
        runpy.run_module(module, run_name="__main__", alter_sys=True)
    finally:
        if marks is not None:
            marks.write(setup, role)
        tick_statistics = tick_figures(timer.stamps_ns) if role == PLANT else {}
        write_figures(setup, role, {"cpu_s": timer.cpu_s, **tick_statistics})


def _watch_plant(timer: TickTimer) -> None:
    show = Console.show

    def timed_show(console: Console, tick: int, released_s: float | None) -> None:
        show(console, tick, released_s)
        timer.end_of_tick(tick)

    patch.object(Console, "show", timed_show).start()


def _watch_board(timer: TickTimer) -> None:
    ticked, edges = BoardTiming.ticked, (timer.first - 1, timer.last)

    def timed_ticked(
        timing: BoardTiming, tick: int, taken_ns: int, decided_ns: int, sent_ns: int
    ) -> bool:
        if tick in edges:
            timer.end_of_tick(tick)
        return ticked(timing, tick, taken_ns, decided_ns, sent_ns)

    patch.object(BoardTiming, "ticked", timed_ticked).start()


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
