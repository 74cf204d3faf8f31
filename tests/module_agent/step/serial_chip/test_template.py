"""The serial template's memory and baud rate, and a port that another program has open."""

import os
import subprocess
import sys
from contextlib import closing

import pytest

from decmesh.cli.firmware_serial import BAUD_MACRO, serial_builds
from decmesh.scenario.load import load
from module_agent.step.serial_chip import handshake
from module_agent.step.serial_chip.line import Line, LineError
from module_agent.step.templates import write_template
from protocol.robot.serial_port import SerialSpec
from tests.commands import decmesh
from tests.decmesh.emulation import needs_emulator

pytestmark = [pytest.mark.slow, needs_emulator]
USE = "__attribute__((constructor)) static void use(void) { big[*(volatile char *)table] = 1; }"


def port(joint, baud):
    return f'board.{joint}.serial={{port="{joint}", baud={baud}}}'


@pytest.mark.parametrize(
    ("ram_kib", "flash_kib", "region"), [(128, 1, "RAM"), (100, 950, "FLASH"), (100, 900, None)]
)
def test_a_build_must_fit_the_stm32f405(tmp_path, ram_kib, flash_kib, region):
    write_template("serial", tmp_path)
    arrays = f"char big[{ram_kib} << 10] = {{1}}; const char table[{flash_kib} << 10] = {{1}};"
    (tmp_path / "tables.c").write_text(f"{arrays}\n{USE}\n")
    result = decmesh("firmware", tmp_path, "--core", "cortex-m4f")
    assert result.returncode == (2 if region else 0)
    assert region is None or f"{region} overflowed" in result.stderr.replace("'", "")


def test_each_baud_rate_of_the_scenario_gets_a_build(tmp_path):
    def builds(*settings):
        scenario = load(str(tmp_path / "robot.toml"), list(settings))
        return {one.macros[BAUD_MACRO]: one.joints for one in serial_builds(tmp_path, scenario)}

    write_template("serial", tmp_path)
    assert builds() == {115200: ["ankle", "knee", "hip"]}
    assert builds(port("knee", 9600)) == {9600: ["ankle", "knee", "hip"]}
    assert builds(port("knee", 9600), port("hip", 57600)) == {9600: ["knee"], 57600: ["hip"]}
    result = decmesh("firmware", tmp_path, "--set", port("knee", 2_000_000))
    assert result.returncode == 2
    assert "serial.baud" in result.stderr


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_a_silent_port_names_the_program_that_has_it_open(monkeypatch):
    pytest.importorskip("serial")
    monkeypatch.setattr(handshake, "START_S", 0.0)
    ends = os.openpty()
    with closing(Line(SerialSpec(os.ttyname(ends[1])))) as line:
        with (
            subprocess.Popen(["cat"], stdin=subprocess.PIPE, pass_fds=ends[1:]),
            pytest.raises(LineError, match=r"in use .*'cat'"),
        ):
            handshake.start_session(line, "0" * 64, 0.01)
        with pytest.raises(LineError, match=r"^the chip did not answer"):
            handshake.start_session(line, "0" * 64, 0.01)
    for end in ends:
        os.close(end)
