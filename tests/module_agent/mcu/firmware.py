"""Build firmware for tests, and run it on the inputs of a board."""

import os
import re
import shutil
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from zlib import crc32

import pytest

from decmesh.conformance.script import Cue, Reaction, record_scripts
from decmesh.scenario.load import load
from module_agent.assembly import assemble
from module_agent.firmware.config import board_config
from module_agent.mcu.board import EmulatedBoard
from module_agent.mcu.build import (
    COMPILER,
    ROOT,
    buffer_sizes,
    cached_firmware,
    export_sources,
    firmware_compilation,
    source_files,
)
from module_agent.mcu.image import load_image
from protocol.wire.frames import Observation, decode

PORTABLE = 'run.arithmetic="portable"'


def require_toolchain():
    if shutil.which(COMPILER) is None:
        (pytest.fail if os.environ.get("CI") == "true" else pytest.skip)(
            f"{COMPILER} is not installed"
        )


@cache
def script_of(name="paper", *settings, joint="knee", ticks=150):
    """Return a board's inputs in an in-process run, with the Python firmware's output."""
    return record_scripts(load(name, [PORTABLE, *settings]), ticks=ticks)[joint, 1]


def admission(script):
    first = next(item.frame for item in script.inputs if item.cue is Cue.OBSERVE)
    return board_config(script.scenario, script.joint), decode(Observation, first).run_id, 1


def emulated(script, core="cortex-m4f", elf=None):
    config, run_id, incarnation = admission(script)
    image = load_image(elf or cached_firmware(core, buffer_sizes(config)))
    return EmulatedBoard(assemble(config, run_id, incarnation), image)


def ticks_of(board, script, *, copies=1):
    """Yield the actual and the expected output of each tick."""
    for given, due in script.steps:
        if given.cue is Cue.RECEIVE:
            for _ in range(copies):
                board.receive(given.link, given.frame)
        elif given.cue is Cue.OBSERVE:
            board.observe(given.frame)
        if due.reaction is Reaction.SENDS:
            assert board.awaited_link() is None
            yield board.run_tick(), due


def copy_sources(folder):
    for file in source_files():
        (folder / file).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(ROOT / file, folder / file)
    return folder


def crashing_firmware():
    """Return an M4F firmware with its own reference that writes to a peripheral in tick 100."""
    added = r"\g<0> board->reference_rad = 0.05; if (\1 == 100) *(volatile int *)0x40000000 = 1;"

    def build(elf):
        with TemporaryDirectory() as folder:
            board = copy_sources(Path(folder)) / "module_agent/c/board.c"
            function = r"void board_play\(board_t \*board, \w+ (\w+)\) \{"
            board.write_text(re.sub(function, added, board.read_text(encoding="utf-8")))
            firmware_compilation("cortex-m4f", root=Path(folder)).build(elf)

    original = cached_firmware("cortex-m4f")
    elf = original.with_name(f"crashing-{crc32(added.encode()):x}-{original.name}")
    if not elf.exists():
        build(elf)
    return elf


def export_with_main(folder, source):
    """Write sources with the built-in start-up code and mailbox, but no board."""
    export_sources(folder)
    for file in [*folder.glob("*.c"), folder / "mcu" / "received_frames.c"]:
        file.unlink()
    (folder / "mcu" / "firmware.c").write_text(source)


def image_with_main(folder, source):
    """Build the sources of `export_with_main` for the M4F."""
    require_toolchain()
    export_with_main(folder, source)
    firmware_compilation("cortex-m4f", root=folder).build(folder / "test.elf")
    return load_image(folder / "test.elf")
