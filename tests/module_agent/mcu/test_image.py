"""An unsuitable ELF gets one line that names the file and the problem."""

import random
import subprocess
from contextlib import suppress

import pytest

from module_agent.mcu import cores
from module_agent.mcu.build import COMPILER, cached_firmware
from module_agent.mcu.chip import Chip
from module_agent.mcu.cores import CORE_FLAGS, McuError
from module_agent.mcu.image import FILE_BYTES_MAX, load_image, parse_image

M4F = CORE_FLAGS["cortex-m4f"]


def _rejects(path, problem, core=None):
    with pytest.raises(McuError, match=problem) as caught:
        load_image(path, core)
    assert str(path) in str(caught.value)
    assert "\n" not in str(caught.value)


@pytest.mark.slow
@pytest.mark.parametrize("core", CORE_FLAGS)
def test_sizes_are_those_of_binutils(core):
    elf = cached_firmware(core)
    printed = subprocess.check_output(["arm-none-eabi-size", elf], text=True)
    text, data, bss = map(int, printed.splitlines()[1].split()[:3])
    image = load_image(elf)
    assert image.core == core
    assert image.flash_bytes == pytest.approx(text + data, abs=8)  # Alignment.
    assert image.ram_bytes == pytest.approx(data + bss, abs=8)


@pytest.mark.slow
def test_elf_for_another_core_is_rejected():
    _rejects(cached_firmware("cortex-m7"), "cortex-m7, not cortex-m4f", "cortex-m4f")


@pytest.mark.slow
@pytest.mark.parametrize("kept", [4, 52, 5000, -1])
def test_truncated_file_is_rejected(tmp_path, kept):
    (elf := tmp_path / "cut.elf").write_bytes(cached_firmware("cortex-m7").read_bytes()[:kept])
    _rejects(elf, "truncated")


@pytest.mark.slow
def test_files_that_are_not_firmware_are_rejected(tmp_path):
    _rejects(tmp_path / "absent.elf", "no such file")
    _rejects(tmp_path, "no such file")
    _rejects(__file__, "not an ELF")
    _rejects("/bin/sh", "Cortex-M|not an ELF")
    with (huge := tmp_path / "huge.elf").open("wb") as file:
        file.truncate(FILE_BYTES_MAX + 1)
    _rejects(huge, str(FILE_BYTES_MAX))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "source", "problem"),
    [
        ((*M4F, "-s"), "", "do not strip"),
        (M4F, "char decmesh_mailbox[8];", "8 bytes"),
        (M4F, "char decmesh_mailbox[2048];", "no vector table"),
        (M4F, "const char table[5 << 20] = {1};", "more than 4194304"),
        ((*M4F, "-c"), "", "object file"),
        (("-mcpu=cortex-m0", "-mthumb"), "", "6S-M"),
    ],
)
def test_other_arm_programs_are_rejected(tmp_path, flags, source, problem):
    elf, source = tmp_path / "other.elf", f"void _start(void) {{ for (;;); }} {source}"
    command = [COMPILER, *flags, "-nostdlib", "-xc", "-", "-o", elf]
    subprocess.run(command, input=source, text=True, check=True)
    _rejects(elf, problem)


@pytest.mark.slow
def test_damaged_headers_raise_only_mcu_error():
    original, rng = cached_firmware("cortex-m7").read_bytes(), random.Random(1)
    loaded = 0
    for _ in range(40):
        damaged = bytearray(original)
        damaged[rng.randrange(16, 160)] = rng.randrange(256)
        with suppress(McuError):
            Chip(parse_image(bytes(damaged)))
            loaded += 1
    assert 0 < loaded < 40


def test_a_missing_extra_is_named(monkeypatch):
    monkeypatch.setattr(cores, "find_spec", lambda _: None)
    with pytest.raises(McuError, match=r"pip install 'unicorn.*'pyelftools"):
        load_image("any.elf")
