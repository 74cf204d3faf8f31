"""Instruction counts are sent in `Mcu` frames and aggregated exactly."""

from types import SimpleNamespace

import numpy as np
import pytest

from decmesh.recording.mcu_load import McuLoadBuilder
from decmesh.recording.time_range import ALL_TICKS
from decmesh.scenario.load import load
from module_agent.firmware.load_reporter import LoadReporter, MemoryUse
from protocol.wire.frames import decode_report

BUDGET = ["board.knee.mcu={clock_mhz=1.0, cycles_per_instruction=1.0}"]
"""A budget of 1,000 instructions per tick."""
PROFILE = {f"f{n}": 10 - n for n in range(10)}


def chunk_of(counts, board=1):
    reporter, reports = LoadReporter(2**31, 1), []
    for tick, instructions in enumerate(counts):
        reporter.add(tick, instructions)
        if reporter.is_due(final=tick == len(counts) - 1):
            frame = reporter.frame(MemoryUse(50_000, 40_000, tick), lambda: PROFILE)
            reports.append((board, decode_report(frame)))
    return SimpleNamespace(records=SimpleNamespace(reports=reports, ticks=[]))


def knee_load(counts, ticks=ALL_TICKS):
    builder = McuLoadBuilder(load("paper", BUDGET), ticks)
    builder.add(chunk_of(counts))
    return builder.finish()["knee"]


def test_percentiles_overruns_memory_and_profile():
    knee = knee_load([500] * 97 + [1000, 1001, 2500])
    assert (knee.load_p50, knee.load_p99, knee.load_max) == (0.5, 1.001, 2.5)
    assert (knee.ticks, knee.overruns, knee.first_overrun_tick) == (100, 2, 98)
    assert (knee.flash_bytes, knee.ram_bytes, knee.stack_bytes) == (50_000, 40_000, 99)
    assert list(knee.functions) == list(PROFILE)[:8]
    assert knee.functions["f0"] == pytest.approx(10 / 55, abs=1e-4)


def test_a_time_range_counts_only_its_ticks():
    knee = knee_load([2000] * 30 + [500] * 15 + [2000] * 30, range(30, 45))
    assert (knee.ticks, knee.overruns, knee.load_max) == (15, 0, 0.5)


def test_the_load_of_each_tick_of_a_time_range():
    builder = McuLoadBuilder(load("paper", BUDGET), range(30, 45))
    builder.add(chunk_of(range(75)))
    loads = builder.per_tick(15)
    assert loads[:, 1].tolist() == [tick / 1000 for tick in range(30, 45)]
    assert np.isnan(loads[:, [0, 2]]).all()


def test_the_largest_values_fit_into_a_frame():
    reporter = LoadReporter(2**32 - 1, 2**32 - 1)
    for tick in range(2**31 - 30, 2**31):
        reporter.add(tick, 2**40)
    frame = reporter.frame(MemoryUse(*[2**32 - 1] * 3), lambda: {"\x1bü" * 99: 5, "x" * 99: 5})
    assert decode_report(frame).functions[0].name == "?" * 40


def test_a_report_of_a_board_that_is_not_emulated_is_invalid():
    with pytest.raises(ValueError, match="board 0"):
        McuLoadBuilder(load("paper", BUDGET), ALL_TICKS).add(chunk_of([1], board=0))
