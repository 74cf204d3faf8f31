"""Warnings about a step board's source, which every run repeats, whether or not it builds."""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from module_agent.mcu.cores import CoreName, McuError
from module_agent.step.build import additional_headers, step_compilation
from module_agent.step.skipped import skipped_files, skipped_note
from module_agent.step.sources import Sources, read_sources
from protocol.process.streams import one_line
from protocol.robot.step import StepBuild, StepSpec


def source_folders(source: Path, sources: Sources) -> list[Path]:
    """Return the entries of `source` that are folders, whose other code the user may expect."""
    others = (sources.folder / name for name in (sources.build.sources if sources.build else ()))
    return [path for path in (source, *others) if path.is_dir()]


def unread_params(source: Path, build: StepBuild | None, names: Iterable[str]) -> list[str]:
    """Return the parameters whose names occur nowhere in a source or its headers."""
    with suppress(McuError, OSError):  # The build reports it.
        sources = read_sources(source, build)
        text = b"".join((sources.folder / name).read_bytes() for name in sources.hashed)
        text += ascii(build.defines if build else "").encode()
        return [
            name for name in names if not re.search(rb"\b%s\b" % re.escape(name.encode()), text)
        ]
    return []


def source_notes(source: Path, spec: StepSpec, core: CoreName | None) -> Iterator[str]:
    """Yield a line for skipped files, and one for headers that the hash in `spec` omits."""
    with suppress(McuError):  # The build reports it.
        sources = read_sources(source, spec.build)
        for folder in source_folders(source, sources):
            if names := skipped_files(folder, step_compilation(sources, core)):
                yield skipped_note(folder, names)
        if spec.sha256 == sources.sha256 and (headers := additional_headers(sources, core)):
            yield one_line(
                f"{source}: the scenario's digest does not cover {', '.join(headers)}; load the"
                " scenario from its TOML file again"
            )
