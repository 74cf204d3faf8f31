"""Choose, build and find the code that runs a step board: a host library or a chip's firmware."""

import hashlib
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from module_agent.firmware.config import BoardConfig
from module_agent.mcu.cores import (
    CORE_FLAGS,
    ELF_MAGIC,
    BuildResourceError,
    CoreName,
    McuError,
    require_extra,
)
from module_agent.mcu.image import load_image, load_verified_image
from module_agent.step.build import SHARED_DIGITS, cached_step_build, source_sha256
from module_agent.step.chip_engine import ChipEngine
from module_agent.step.engine import StepEngine
from module_agent.step.host_library import HostLibrary
from module_agent.step.serial_chip.engine import SerialChip
from module_agent.step.sources import read_sources
from protocol.robot.scenario import ScenarioError, UnfitMachineError
from protocol.robot.step import StepSpec

_started: dict[tuple[int, str, str, bool], Path] = {}
"""The file with which each board of this process has started, by run, joint and source. A law and
its baseline can have the same source, so the last field is true for the baseline."""


def build_engine(config: BoardConfig, run_id: int, incarnation: int) -> StepEngine:
    """Start one incarnation of a step board's code. Raises `ScenarioError`.

    Like a real board, one that is plugged in again still has the code with which it started.
    """
    assert config.step is not None
    if config.step.serial is not None:
        return SerialChip(config, config.step.serial)
    board = run_id, config.joint, config.step.path, config.is_baseline
    if incarnation <= 1 or board not in _started:
        _started[board] = firmware_file(config)
    file, mcu = _started[board], config.mcu
    with _as_scenario_error(config):
        if mcu is None:
            return HostLibrary(config, file)
        if mcu.elf_sha256 is None:
            image = load_image(file, mcu.core)
        else:
            image = load_verified_image(str(file), mcu.core, mcu.elf_sha256)
        return ChipEngine(config, image, run_id, incarnation)


def firmware_file(config: BoardConfig) -> Path:
    """Return a step board's library or ELF file, and build it if needed. Raises `ScenarioError`."""
    assert config.step is not None
    spec, path = config.step.spec, Path(config.step.path).absolute()
    with _as_scenario_error(config):
        if config.mcu is None:
            return cached_step_build(path, spec.sha256, None, spec.build)
        require_extra()
        if spec.kind == "elf":
            return path
        return cached_step_build(path, spec.sha256, config.mcu.core, spec.build)


def find_firmware(folder: Path, spec: StepSpec, core: CoreName | None = None) -> Path | None:
    """Return the source or ELF file in or below `folder` that has the hash of `spec`.

    A file that includes all other sources of its folder has the folder's hash. Either may have
    been the source of the run, so a build for `core` decides.
    """
    found = next(_with_hash(_paths_below(folder), spec), None)
    if found is None or not found.is_dir() or len(read_sources(found, spec.build).units) == 1:
        return found
    if file := next(_with_hash(filter(Path.is_file, sorted(found.iterdir())), spec), None):
        try:
            cached_step_build(found.absolute(), spec.sha256, core, spec.build)
        except McuError:
            return file
    return found


def _with_hash(paths: Iterator[Path], spec: StepSpec) -> Iterator[Path]:
    has_hash = _is_elf_with if spec.kind == "elf" else _is_source_with
    for path in paths:
        with suppress(McuError, OSError):
            if has_hash(path, spec):
                yield path


def _paths_below(root: Path) -> Iterator[Path]:
    yield root
    for folder, subfolders, files in os.walk(root):
        subfolders[:] = sorted(name for name in subfolders if not name.startswith("."))
        yield from (Path(folder, name) for name in (*sorted(files), *subfolders))


def _is_source_with(path: Path, spec: StepSpec) -> bool:
    if spec.build is not None and spec.build.servo is not None and not path.is_file():
        return False
    sources, sha256 = read_sources(path, spec.build), spec.sha256
    if sources.sha256 == sha256:
        return True
    if sources.sha256[-SHARED_DIGITS:] != sha256[-SHARED_DIGITS:]:
        return False
    return any(source_sha256(sources, core) == sha256 for core in (None, *CORE_FLAGS))


def _is_elf_with(path: Path, spec: StepSpec) -> bool:
    if not path.is_file():
        return False
    with path.open("rb") as file:
        if file.read(len(ELF_MAGIC)) != ELF_MAGIC:
            return False
        file.seek(0)
        return hashlib.file_digest(file, "sha256").hexdigest() == spec.sha256


@contextmanager
def _as_scenario_error(config: BoardConfig) -> Iterator[None]:
    assert config.step is not None
    key = "source" if config.step.spec.kind == "source" else "mcu.elf"
    if config.compiled is not None:
        key = "baseline" if config.is_baseline else "controller"
    try:
        yield
    except McuError as error:
        kind = UnfitMachineError if isinstance(error, BuildResourceError) else ScenarioError
        raise kind(f"board.{config.joint}.{key}: {error}") from None
