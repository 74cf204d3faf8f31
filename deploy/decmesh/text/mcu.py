"""Text for the CPU load and memory use of emulated boards."""

from collections.abc import Iterator, Mapping
from typing import Any

from decmesh.recording.mcu_load import McuLoad
from protocol.counts import counted

CAVEAT = "Cycles are estimated from instruction counts; peripherals are not emulated."
BOARDS_SHOWN = 8
FUNCTIONS_SHOWN = 3


def percent(share: float) -> str:
    """Format a load or a share, with a decimal if it is below 1 %."""
    return f"{100 * share:,.{int(0 < 100 * share < 1)}f} %"


def kilobytes(size_bytes: int) -> str:
    """Format a size in units of 1,000 bytes."""
    return f"{size_bytes / 1000:.1f} kB"


def profile_line(load: McuLoad, functions: int | None = None) -> str:
    """List the most expensive functions with their shares."""
    shown = list(load.functions.items())[:functions]
    return ", ".join(f"{name} {percent(share)}" for name, share in shown)


def mcu_lines(boards: Mapping[str, Mapping[str, Any]]) -> Iterator[str]:
    """Yield the terminal lines for a summary's `mcu`, busiest board first."""
    loads = {joint: McuLoad(**values) for joint, values in boards.items()}
    for joint in sorted(loads, key=lambda joint: -loads[joint].load_max)[:BOARDS_SHOWN]:
        load = loads[joint]
        yield (
            f"{joint}: load p50 {percent(load.load_p50)}, p99 {percent(load.load_p99)},"
            f" max {percent(load.load_max)};"
            f" overruns {load.overruns:,} in {counted(load.ticks, 'tick')}"
        )
        yield (
            f"  stack {kilobytes(load.stack_bytes)}, flash {kilobytes(load.flash_bytes)},"
            f" RAM {kilobytes(load.ram_bytes)}"
        )
        if load.functions:
            yield f"  {profile_line(load, FUNCTIONS_SHOWN)}"
    if len(loads) > BOARDS_SHOWN:
        yield f"{counted(len(loads) - BOARDS_SHOWN, 'more board')}; see summary.json"
    if loads:
        yield CAVEAT
