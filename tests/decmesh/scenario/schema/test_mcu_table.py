"""`[board.mcu]` is resolved without a toolchain."""

import pytest
from msgspec.structs import replace

from decmesh.scenario.inverse_tables import scenario_tables
from decmesh.scenario.load import load
from decmesh.scenario.module_file import read_module
from decmesh.scenario.writing import toml
from module_agent.firmware.config import board_config
from protocol.robot.host_paths import without_host_paths
from protocol.robot.modules import ModuleError
from protocol.robot.scenario import ScenarioError, canonical, decode

KNEE = "board.knee.mcu.core=cortex-m7"


def test_cortex_m_is_the_paper_robot(monkeypatch):
    monkeypatch.setenv("PATH", "")
    emulated, paper = load("cortex-m"), load("paper", ["run.arithmetic=portable"])
    assert emulated.emulated == {0, 1, 2}
    assert tuple(replace(board, mcu=None) for board in emulated.boards) == paper.boards
    assert (emulated.run, emulated.election) == (paper.run, paper.election)


def test_only_an_emulated_board_switches_to_portable_arithmetic():
    scenario = load("paper", [KNEE])
    arithmetics = [board_config(scenario, joint).arithmetic for joint in scenario.joints]
    assert arithmetics == ["libm", "portable", "libm"]


def test_the_digest_covers_the_content_of_an_elf_but_not_its_path(tmp_path):
    digests = []
    for name, content in (("a", b"one"), ("b", b"one"), ("a", b"two")):
        (tmp_path / name).write_bytes(content)
        scenario = load("paper", [f"board.knee.mcu.elf={tmp_path / name}"])
        digests.append(scenario.digest)
    assert digests[0] == digests[1] != digests[2]
    assert decode(canonical(without_host_paths(scenario))).rig.firmware == {"knee": "a"}
    assert scenario.external == {1}


def test_registers_are_resolved_in_one_order_and_omitted_if_empty():
    scenario = load("paper", ["board.knee.mcu.registers={0x4002_1008=0xF, 0x40021000=2}"])
    assert scenario.boards[1].mcu.registers == ((0x40021000, 2), (0x40021008, 15))
    assert decode(canonical(scenario)) == scenario
    assert "registers" not in str(canonical(load("cortex-m")))


def test_register_values_are_saved_in_hexadecimal():
    scenario = load("paper", ["board.knee.mcu.registers.0x40021000=0x03000500"])
    assert "\n0x40021000 = 0x03000500\n" in toml(scenario_tables(scenario))


def test_a_module_cannot_be_emulated():
    with pytest.raises(ModuleError, match="mcu: a module cannot be emulated"):
        read_module({"mcu": {}}, 1.0)


@pytest.mark.parametrize(
    ("setting", "facts"),
    [
        ("run.mode=realtime", ("board.1.mcu", "realtime")),
        ("board.knee.command=['true']", ("board.1.mcu", "command")),
        ("election.rule=hysteresis:Hysteresis", ("board.1.mcu", "election.rule")),
        ("controller=computed_torque:ComputedTorque", ("board.1.mcu", "controller")),
        ("board.knee.mcu.elf=absent.elf", ("board.knee.mcu.elf", "absent.elf")),
        ("board.knee.mcu.clock_mhz=0", ("board.knee.mcu.clock_mhz",)),
        ("board.knee.mcu.core=avr", ("board.knee.mcu.core", "cortex-m4f")),
        ("board.knee.mcu.registers.RCC=1", ("board.knee.mcu.registers", "RCC")),
        ("board.knee.mcu.registers.0x40021001=1", ("0x40021001", "multiple of 4")),
        ("board.knee.mcu.registers.0x40021000=-1", ("0x40021000", "0xffffffff")),
        ("board.knee.mcu.registers={0x4c=1, 0x4C=2}", ("0x0000004c", "twice")),
    ],
)
def test_errors_are_one_line_with_the_key(setting, facts):
    with pytest.raises(ScenarioError) as raised:
        load("paper", [KNEE, setting], lambda _source: False)
    (line,) = str(raised.value).splitlines()
    assert all(fact in line for fact in facts)
