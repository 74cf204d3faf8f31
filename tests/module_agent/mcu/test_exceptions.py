"""Exceptions, faults, system registers and a scheduler behave as in QEMU's STM32F405."""

import os
import shutil
import subprocess
from contextlib import suppress

import pytest

from module_agent.mcu.image import load_image
from module_agent.mcu.step_chip import StepChip
from tests.module_agent.mcu.bare_metal import SOURCES, build_program

pytestmark = pytest.mark.slow

QEMU = "qemu-system-arm"
SYS_WRITE0 = 4


class ExitError(Exception):
    pass


@pytest.fixture(scope="module", params=["exceptions", "recovery", "registers", "scheduler"])
def elf(request, tmp_path_factory):
    return build_program(request.param, tmp_path_factory.mktemp("programs"))


def _expected(elf):
    return (SOURCES / f"{elf.stem}.txt").read_text()


def _print_or_exit(chip):
    if chip.register("r0") != SYS_WRITE0:
        raise ExitError
    chip.write_log(chip.read(chip.register("r1"), 32).partition(b"\0")[0])


def test_the_processor_prints_the_expected_transcript(elf):
    chip = StepChip(load_image(elf))
    chip.semihosting = _print_or_exit
    with suppress(ExitError):
        chip.reset(b"", b"")
    printed = [line for _, line in chip.take_log() if not line.startswith(b"decmesh: ")]
    assert b"".join(printed).decode() == _expected(elf)


def test_qemu_prints_the_same_transcript(elf):
    if shutil.which(QEMU) is None:
        (pytest.fail if os.environ.get("CI") == "true" else pytest.skip)(f"{QEMU} is not installed")
    machine = ["-M", "netduinoplus2", "-nodefaults", "-display", "none", "-semihosting"]
    command = [QEMU, *machine, "-icount", "shift=3,sleep=off", "-kernel", elf]
    result = subprocess.run(command, capture_output=True, text=True, timeout=120, check=True)
    assert result.stderr == _expected(elf)
