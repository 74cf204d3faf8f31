"""The report's tables of emulated microcontrollers."""

from collections.abc import Iterator, Sequence

from decmesh.recording.mcu_load import McuLoad
from decmesh.report.page import Section
from decmesh.report.runs import ReportedRun
from decmesh.report.sections.run_table import NONE, run_table
from decmesh.text.mcu import CAVEAT, kilobytes, percent, profile_line


def microcontrollers(runs: Sequence[ReportedRun]) -> Iterator[Section]:
    """Yield the section if any of the runs had an emulated board."""
    boards = [(run, *board) for run in runs for board in run.recording.trajectory.mcu.items()]
    if not boards:
        return
    loads = run_table(
        runs,
        "CPU load and memory",
        "A tick with a load above 100 % is an overrun: its output is late. The figures of a board"
        f" that faulted cover only the ticks before its fault. {CAVEAT}",
        ["joint", "core", "MHz", "p50", "p99", "max", "overruns", "stack", "flash", "RAM"],
        [(run, [joint, *_cells(load)]) for run, joint, load in boards],
    )
    profiles = run_table(
        runs,
        "Most expensive functions",
        "Share of all executed instructions, without callees. Inlined code counts for its caller.",
        ["joint", "firmware", "cycles per instruction", "functions"],
        [(run, [joint, *_profile_cells(load)]) for run, joint, load in boards],
        last_is_text=True,
    )
    yield Section("mcu", "Microcontrollers", loads + profiles)


def _profile_cells(load: McuLoad) -> list[str]:
    firmware = "built-in" if load.elf_sha256 is None else f"ELF {load.elf_sha256[:12]}"
    return [firmware, f"{load.cycles_per_instruction:g}", profile_line(load) or NONE]


def _cells(load: McuLoad) -> list[str]:
    return [
        load.core,
        f"{load.clock_mhz:g}",
        *map(percent, (load.load_p50, load.load_p99, load.load_max)),
        f"{load.overruns:,} of {load.ticks:,}",
        *map(kilobytes, (load.stack_bytes, load.flash_bytes, load.ram_bytes)),
    ]
