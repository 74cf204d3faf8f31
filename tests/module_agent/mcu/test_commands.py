"""`decmesh firmware` and `decmesh conform` with an ELF, as a user runs them."""

import json
import sys

import pytest

from decmesh.conformance.firmware import is_firmware
from module_agent.mcu.build import cached_firmware
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh


def conform(elf, *arguments):
    return decmesh("conform", elf, "--joint", "knee", "--role", "standing", *arguments)


@pytest.mark.slow
def test_the_built_in_firmware_conforms():
    result = conform(cached_firmware("cortex-m7"))
    assert result.returncode == ExitCode.OK, result.stdout + result.stderr
    assert any(line.split()[:3] == ["torque", "8", "passed"] for line in result.stdout.splitlines())


@pytest.mark.slow
def test_copy_edit_and_rebuild(tmp_path):
    folder = tmp_path / "mine"
    build = ("firmware", folder, "--core", "cortex-m7", "--json")
    result = decmesh(*build, "--define", "STACK_BYTES=4096", "--scenario", "human-delay")
    (built,) = json.loads(result.stdout)["firmware"]
    assert built["stack_size_bytes"] == 4096
    assert built["ram_bytes"] > 64 * 1024

    main = folder / "mcu" / "firmware.c"
    main.write_text(main.read_text().replace("board_play(", "file.kp_nm_rad += 1; board_play("))
    assert decmesh(*build).returncode == ExitCode.OK
    result = conform(built["elf"])
    assert result.returncode == ExitCode.FAILED
    assert "torque_nm is" in result.stdout

    for source in folder.glob("*.c"):
        source.unlink()
    main.write_text("\nint main(void) { return undeclared; }")
    result = decmesh(*build)
    assert result.returncode == ExitCode.BAD_INPUT
    assert "firmware.c:2" in result.stderr.splitlines()[-1]


@pytest.mark.slow
def test_bad_input_gets_one_line_and_overwrites_nothing(tmp_path):
    (notes := tmp_path / "notes.elf").write_text("mine")
    for result, value in [
        (decmesh("firmware", tmp_path), str(tmp_path)),
        (decmesh("firmware", "--core", "z80"), "z80"),
        (decmesh("firmware", "--define", "SAMPLES"), "SAMPLES"),
        (conform(notes), "not an ELF"),
        (conform(cached_firmware("cortex-m7"), "--scenario", "human-delay"), "SAMPLES"),
    ]:
        assert result.returncode == ExitCode.BAD_INPUT
        (line,) = result.stderr.splitlines()
        assert value in line
    assert list(tmp_path.iterdir()) == [notes]


def test_a_host_program_named_elf_is_still_a_program(tmp_path):
    (program := tmp_path / "board.elf").symlink_to(sys.executable)
    assert not is_firmware(str(program))
    assert not is_firmware("emulate board.elf")
    assert is_firmware(str(tmp_path / "absent.elf"))
