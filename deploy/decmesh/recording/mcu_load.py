"""Processor load and memory use of emulated boards, aggregated from their reports."""

from collections import Counter
from typing import NamedTuple

import numpy as np

from decmesh.recording.chunk import AHEAD_TICKS_MAX, RecordChunk
from decmesh.tabular.columns import ColumnBuffer, Floats
from decmesh.tabular.percentiles import histogram_percentiles
from protocol.process.streams import one_line
from protocol.robot.mcu import McuSpec
from protocol.robot.scenario import Scenario
from protocol.wire.mcu import SHARE_WHOLE, FunctionShare, Mcu

SIGNIFICANT_BITS = 11
"""Precision of instruction counts in the histogram. It bounds the size; the error is below 0.1 %.
"""


class McuLoad(NamedTuple):
    """One joint's emulated boards since the release of the body. Cycles are an estimate."""

    core: str
    """Processor core."""
    clock_mhz: float
    """Clock rate."""
    cycles_per_instruction: float
    """Assumed mean cost of an instruction."""
    elf_sha256: str | None
    """Hash of the custom ELF file; None for the built-in firmware."""
    ticks: int
    """Ticks that were reported. A board's first tick includes its start-up and is left out."""
    overruns: int
    """Reported ticks over budget, which were late."""
    first_overrun_tick: int | None
    """The first of them."""
    load_p50: float
    """Median CPU load of a tick: its estimated cycles over the available ones."""
    load_p99: float
    """99th percentile of the CPU load."""
    load_max: float
    """Largest CPU load; above 1 is an overrun."""
    instructions_max: int
    """Instructions of the most expensive tick."""
    stack_bytes: int
    """Stack high-water mark."""
    flash_bytes: int
    """Size of code and constants."""
    ram_bytes: int
    """Static RAM."""
    functions: dict[str, float]
    """The most expensive functions and their shares of all instructions, without callees."""


class McuLoadBuilder:
    """Collects the reports of the ticks in a range, in constant memory."""

    def __init__(self, scenario: Scenario, ticks: range) -> None:
        self._joints, self._ticks = scenario.joints, ticks
        self._boards = {
            i: _BoardLoad(board.mcu, scenario.run.tick_s)
            for i, board in enumerate(scenario.boards)
            if board.mcu is not None
        }
        self._loads = ColumnBuffer(float, len(scenario.boards), fill=np.nan)
        self._last_tick = ticks.start

    def add(self, chunk: RecordChunk) -> None:
        """Process the next chunk. Raises ValueError if a reporting board is not emulated."""
        if chunk.records.ticks:
            self._last_tick = chunk.records.ticks[-1].tick
        for board, report in chunk.records.reports:
            if isinstance(report, Mcu):
                if board not in self._boards:
                    raise ValueError(f"board {board} reports a CPU load but is not emulated")
                self._boards[board].add(report, self._ticks)
                self._keep_loads(board, report)

    def _keep_loads(self, board: int, report: Mcu) -> None:
        first, end = self._ticks.start, min(self._ticks.stop, self._last_tick + AHEAD_TICKS_MAX)
        ticks = range(max(report.tick, first), min(report.tick + len(report.ticks), end))
        if ticks:
            counts = np.array(report.ticks[ticks.start - report.tick : ticks.stop - report.tick])
            self._loads.put(np.array(ticks) - first, board, counts / self._boards[board].budget)

    def per_tick(self, ticks: int) -> Floats | None:
        """Return the load of every board in each tick, (T, N); None if none is emulated."""
        return self._loads.finish(ticks) if self._boards else None

    def finish(self) -> dict[str, McuLoad]:
        """Return the load of each emulated joint that has reported a tick."""
        return {
            self._joints[i]: load.finish() for i, load in self._boards.items() if load.histogram
        }


class _BoardLoad:
    def __init__(self, spec: McuSpec, tick_s: float) -> None:
        self.histogram: Counter[int] = Counter()
        self._spec, self.budget = spec, spec.budget(tick_s)
        self._instructions_max = self._overruns = self._stack_bytes = self._flash_bytes = (
            self._ram_bytes
        ) = 0
        self._first_overrun_tick: int | None = None
        self._profile: dict[int, FunctionShare] = {}
        self._previous_profile: dict[int, FunctionShare] = {}

    def add(self, report: Mcu, ticks: range) -> None:
        if report.tick >= ticks.stop:
            return
        for tick, instructions in enumerate(report.ticks, report.tick):
            if ticks.start <= tick < ticks.stop:
                self._count(tick, instructions)
        self._stack_bytes = max(self._stack_bytes, report.stack_bytes)
        self._flash_bytes, self._ram_bytes = report.flash_bytes, report.ram_bytes
        for line in report.functions:
            if line.rank == 0:
                self._previous_profile, self._profile = self._profile, {}
            self._profile[line.rank] = line

    def _count(self, tick: int, instructions: int) -> None:
        dropped = max(0, instructions.bit_length() - SIGNIFICANT_BITS)
        self.histogram[instructions >> dropped << dropped] += 1
        self._instructions_max = max(self._instructions_max, instructions)
        if instructions > self.budget:
            self._overruns += 1
            if self._first_overrun_tick is None:
                self._first_overrun_tick = tick

    def finish(self) -> McuLoad:
        spec = self._spec
        profile = max(self._profile, self._previous_profile, key=len)  # The last may be partial.
        return McuLoad(
            core=spec.core,
            clock_mhz=spec.clock_mhz,
            cycles_per_instruction=spec.cycles_per_instruction,
            elf_sha256=spec.elf_sha256,
            ticks=self.histogram.total(),
            overruns=self._overruns,
            first_overrun_tick=self._first_overrun_tick,
            load_p50=self._percentile(50) / self.budget,
            load_p99=self._percentile(99) / self.budget,
            load_max=self._instructions_max / self.budget,
            instructions_max=self._instructions_max,
            stack_bytes=self._stack_bytes,
            flash_bytes=self._flash_bytes,
            ram_bytes=self._ram_bytes,
            functions={
                one_line(function.name): function.share / SHARE_WHOLE
                for function in profile.values()
            },
        )

    def _percentile(self, percent: int) -> int:
        return histogram_percentiles(self.histogram, (percent,))[0] if self.histogram else 0
