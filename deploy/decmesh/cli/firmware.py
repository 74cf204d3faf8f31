"""`decmesh firmware`: copy the C firmware into a folder, and build it for Cortex-M cores."""

import re
import sys
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.table import Table
from rich.text import Text

from decmesh.atomic_file import atomic_new
from decmesh.cli.terminal import JsonOption, SetOption, log, print_json, print_table
from decmesh.failure import FailedError, writing
from module_agent.mcu.cores import CORE_FLAGS, CoreName, McuError, require_extra
from protocol.process.exit_codes import ExitCode

DEFINITION = re.compile(r"([A-Za-z_]\w*)=(-?\d{1,18})", re.ASCII)


def firmware(
    folder: Annotated[
        Path | None,
        typer.Argument(
            help="Source folder. A new or empty one gets a copy of the built-in firmware. "
            "Default: build the built-in firmware."
        ),
    ] = None,
    core: Annotated[
        str | None, typer.Option("--core", help="cortex-m4f or cortex-m7. Default: both.")
    ] = None,
    scenario: Annotated[
        str | None,
        typer.Option("--scenario", help="Enlarge the buffers to fit every board of this scenario."),
    ] = None,
    definitions: Annotated[
        list[str] | None,
        typer.Option("--define", help="Compile-time option, e.g. STACK_BYTES=4096. Repeatable."),
    ] = None,
    out_folder: Annotated[
        Path | None, typer.Option("--out", help="Folder for the ELF files. Default: FOLDER/build.")
    ] = None,
    settings: SetOption = None,
    as_json: JsonOption = False,
) -> None:
    """Build Cortex-M firmware and print its sizes.

    The first call copies the C sources into FOLDER. Edit them and call it
    again: sources are never overwritten. Needs arm-none-eabi-gcc.

    Example: decmesh firmware my-firmware
    """
    from module_agent.mcu.build import ROOT, find_compiler

    cores = [name for name in CORE_FLAGS if core in (None, name)]
    if not cores:
        message = f"unknown core {core!r}; choose from {', '.join(CORE_FLAGS)}"
        raise typer.BadParameter(message, param_hint="--core")
    options = _buffer_sizes(scenario, settings or []) | _parse_definitions(definitions or [])
    out_folder = out_folder or (folder or Path()) / "build"
    try:
        require_extra()
        find_compiler()
        if folder is not None:
            _provide_sources(folder)
        built = [_build(folder or ROOT, name, options, out_folder) for name in cores]
    except McuError as error:
        raise FailedError(ExitCode.BAD_INPUT, str(error)) from None
    if as_json:
        print_json({"firmware": built})
    else:
        print_table(_table(built))


def _buffer_sizes(source: str | None, settings: list[str]) -> dict[str, int]:
    if source is None and not settings:
        return {}
    from decmesh.scenario.load import load
    from module_agent.firmware.config import board_config
    from module_agent.mcu.build import buffer_sizes

    scenario = load(source or "paper", settings)
    return buffer_sizes(*(board_config(scenario, joint) for joint in scenario.joints))


def _parse_definitions(definitions: list[str]) -> dict[str, int]:
    options = {}
    for definition in definitions:
        match = DEFINITION.fullmatch(definition)
        if match is None:
            message = f"invalid option {definition!r}; expected NAME=INTEGER, e.g. SAMPLES=256"
            raise typer.BadParameter(message, param_hint="--define")
        options[match[1]] = int(match[2])
    return options


def _provide_sources(folder: Path) -> None:
    from module_agent.mcu.build import LINKER_SCRIPT, export_sources, has_sources

    with writing(folder, "FOLDER"):
        if has_sources(folder):
            return
        if not folder.exists():
            folder.parent.mkdir(parents=True, exist_ok=True)
            with atomic_new(folder) as unfinished:
                export_sources(unfinished)
        elif folder.is_dir() and not any(folder.iterdir()):
            export_sources(folder)
        else:
            raise McuError(f"{folder} exists and has no {LINKER_SCRIPT}; name a new folder")
    log(f"Copied the firmware sources to {folder}")


def _build(root: Path, core: CoreName, options: dict[str, int], folder: Path) -> dict[str, Any]:
    from module_agent.mcu.build import CompileError, build_firmware
    from module_agent.mcu.image import load_image

    elf = folder / f"{core}.elf"
    try:
        with writing(folder, "--out"):
            sys.stderr.write(build_firmware(elf, core, options, root=root))
    except CompileError as error:
        sys.stderr.write(error.output)
        raise
    image = load_image(elf, core)
    return {
        "core": core,
        "elf": elf,
        "flash_bytes": image.flash_bytes,
        "ram_bytes": image.ram_bytes,
        "stack_size_bytes": image.stack.end - image.stack.start,
        "sha256": image.sha256,
    }


def _table(built: list[dict[str, Any]]) -> Table:
    sizes = {"flash_bytes": "flash", "ram_bytes": "RAM", "stack_size_bytes": "of which stack"}
    table = Table("ELF", box=None, pad_edge=False)
    for title in sizes.values():
        table.add_column(title, justify="right")
    for image in built:
        table.add_row(Text(str(image["elf"])), *(f"{image[key]:,} B" for key in sizes))
    return table
