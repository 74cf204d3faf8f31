"""Warnings about a step board's source, which every run repeats, whether or not it builds."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from module_agent.mcu.cores import CoreName, McuError
from module_agent.step.build import additional_headers, step_compilation
from module_agent.step.skipped import skipped_files, skipped_note
from module_agent.step.sources import read_sources
from protocol.process.streams import one_line


def source_notes(source: Path, sha256: str, core: CoreName | None) -> Iterator[str]:
    """Yield a line for skipped files, and one for headers that the scenario's `sha256` omits."""
    with suppress(McuError):  # The build reports it.
        sources = read_sources(source)
        if source.is_dir() and (names := skipped_files(source, step_compilation(sources, core))):
            yield skipped_note(source, names)
        if sha256 == sources.sha256 and (headers := additional_headers(sources, core)):
            yield one_line(
                f"{source}: the scenario's digest does not cover {', '.join(headers)}; load the"
                " scenario from its TOML file again"
            )
