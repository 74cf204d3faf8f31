"""The serial template on QEMU's STM32F405: it equals the host library, or faults its board."""

import random
import shutil
import sys
from contextlib import closing

import pytest
from typer.testing import CliRunner

import decmesh
from decmesh.cli.application import app
from decmesh.scenario.load import load
from module_agent.step.serial_chip import handshake
from module_agent.step.serial_chip.packets import Kind, Packet, encode
from module_agent.step.templates import write_template
from protocol.robot.scenario import ScenarioError
from tests.decmesh.emulation import needs_emulator
from tests.module_agent.step.projects import needs_compiler
from tests.module_agent.step.serial_chip.cable import Cable, needs_qemu

pytestmark = [pytest.mark.slow, needs_compiler, needs_emulator, needs_qemu]

SHORT = {"run.duration_s": 0.06}
STATEFUL = """
  static int calls = 5;
  out->torque_nm += 0.01f * (float)calls++;
  if (config->board == 1 && in->readings.tick == 7) {
    printf("tick %d\\n", (int)in->readings.tick);
    if (decmesh_param(config, "crash", 0))
      __builtin_trap();
    if (decmesh_param(config, "reset", 0))
      *(volatile uint32_t *)(uintptr_t)0xE000ED0C = 0x05FA0004;
    while (decmesh_param(config, "reset", 0))
      __asm__ volatile("" ::: "memory");
  }
}
"""


def cli(*arguments):
    return CliRunner().invoke(app, list(map(str, arguments)))


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("serial") / "board"
    write_template("serial", folder)
    source = (folder / "board.c").read_text().rstrip().removesuffix("}")
    (folder / "board.c").write_text(f"#include <stdio.h>\n{source}{STATEFUL}")
    result = cli("firmware", folder, "--core", "cortex-m4f")
    assert result.exit_code == 0
    assert "warning" not in result.output
    return folder


@pytest.fixture
def cable(folder, tmp_path):
    with closing(Cable(folder / "build/cortex-m4f.elf", tmp_path / "port")) as cable:
        yield cable


def on_chip(cable, timeout_s=30.0):
    port = {"board.knee.serial.port": str(cable.port), "board.knee.serial.timeout_s": timeout_s}
    return SHORT | port


def state(result):
    return result.summary["state_sha256"]


def faults(robot):
    boards = filter(None, robot._twin.boards)
    return {board.config.joint: board.fault.summary for board in boards if board.fault}


def replugged(robot):
    robot.unplug("knee")
    robot.step(3)
    robot.plug("knee")
    robot.step(15)
    return robot


def test_each_run_and_each_plug_starts_afresh_and_equals_the_host_library(folder, cable):
    def run(changes):
        robot = decmesh.Robot(folder / "robot.toml", set=changes)
        robot.step(15)
        robot.do("reference", joint="knee", reference_deg=3.0)
        robot.step(5)
        replugged(robot).step(100)
        result = robot.result()
        printed = [line for line in result.log if not line.text.startswith("decmesh:")]
        return robot.scenario.digest, state(result), printed, faults(robot)

    expected = run(SHORT)
    assert expected[2]
    assert [run(on_chip(cable)), run(on_chip(cable))] == [expected] * 2
    assert cable.requests > 100


@pytest.mark.processes
def test_processes_agree_and_the_recording_needs_no_port(folder, cable, tmp_path):
    result = decmesh.run(folder / "robot.toml", set=on_chip(cable), processes=True)
    assert state(result) == state(decmesh.run(folder / "robot.toml", set=SHORT))
    run, requests = result.save(tmp_path / "run"), cable.requests
    assert requests > 60
    assert not decmesh.load(run).scenario.rig.serial
    assert cli("replay", run, "--controllers", folder).exit_code == 0
    assert cable.requests == requests


def test_a_chip_on_a_ring_of_uarts_equals_the_host_library(folder, cable):
    ring = {"bus.kind": "uart", "network.spare_links": ["ankle-hip"]}
    path = folder / "robot.toml"
    on_host, on_port = (decmesh.run(path, set=keys | ring) for keys in (SHORT, on_chip(cable)))
    assert state(on_port) == state(on_host)
    assert cable.requests > 60


def test_garbage_between_packets_changes_nothing(folder, cable):
    rng = random.Random(1)
    cable.to_chip = cable.to_host = lambda packet: rng.randbytes(rng.randrange(30)) + encode(packet)
    results = (decmesh.run(folder / "robot.toml", set=keys) for keys in (SHORT, on_chip(cable)))
    assert len(set(map(state, results))) == 1


def flipped(packet):
    data = bytearray(encode(packet))
    data[len(data) // 2] ^= 4
    return bytes(data)


DISTURBANCES = {
    "received a corrupt request": ("to_chip", flipped),
    "reply was corrupt": ("to_host", flipped),
    "did not reply within": ("to_chip", lambda _: b""),
    "out of sequence": ("to_host", lambda p: encode(p._replace(sequence=p.sequence - 1))),
    "malformed": ("to_host", lambda packet: encode(packet._replace(body=packet.body[:-1]))),
    "was reset": ("to_chip", lambda _: encode(Packet(Kind.HELLO, 1, 0))),
}


@pytest.mark.parametrize("message", DISTURBANCES)
def test_a_disturbance_faults_only_that_board_until_it_is_plugged_in(folder, cable, message):
    robot = decmesh.Robot(folder / "robot.toml", set=on_chip(cable))
    robot.step(10)
    if message in ("reply was corrupt", "did not reply within"):
        engine = robot._twin.boards[1].engine
        engine._spec = type(engine._spec)(str(cable.port), timeout_s=0.5)
    setattr(cable, *DISTURBANCES[message])
    robot.step(2)
    assert faults(robot).keys() == {"knee"}
    assert message in faults(robot)["knee"]
    cable.to_chip = cable.to_host = encode
    assert not faults(replugged(robot))


def test_a_reset_is_noticed_even_if_its_announcement_is_lost(folder, cable):
    robot = decmesh.Robot(folder / "robot.toml", set=on_chip(cable))
    robot.step(10)
    requests = []

    def reset_first(packet):
        requests.append(packet)
        return encode(Packet(Kind.HELLO, 1, 0))

    def lose_first(_announcement):
        cable.to_host = encode
        cable._chip.sendall(encode(requests[0]))
        return b""

    cable.to_chip, cable.to_host = reset_first, lose_first
    robot.step(1)
    assert "was reset" in faults(robot)["knee"]


def test_a_pulled_cable_faults_the_board_and_also_a_plug_without_it(folder, cable):
    robot = decmesh.Robot(folder / "robot.toml", set=on_chip(cable))
    robot.step(10)
    cable.pull()
    robot.step(1)
    assert faults(robot) == {"knee": "the serial port was disconnected; reconnect the cable"}
    assert "does not exist" in faults(replugged(robot))["knee"]
    cable.connect()
    assert not faults(replugged(robot))


@pytest.mark.parametrize(("name", "message"), [("crash", "crashed at 0x080"), ("reset", "reset")])
def test_a_failure_in_the_step_function_is_named(folder, cable, name, message):
    robot = decmesh.Robot(folder / "robot.toml", set=on_chip(cable) | {f"params.{name}": 1})
    robot.step(10)
    assert message in faults(robot)["knee"]
    assert not faults(replugged(robot))


def test_a_newer_run_takes_the_port_and_the_older_one_notices(folder, cable):
    older = decmesh.Robot(folder / "robot.toml", set=on_chip(cable))
    older.step(3)
    newer = decmesh.Robot(folder / "robot.toml", set=on_chip(cable))
    newer.step(3)
    older.step(1)
    newer.step(3)
    assert "newer run" in faults(older)["knee"]
    assert not faults(newer)


def test_firmware_of_an_earlier_source_is_rejected(folder, cable, tmp_path):
    edited = shutil.copytree(folder, tmp_path / "edited")
    (edited / "board.c").write_text((folder / "board.c").read_text().replace("0.01f", "0.02f"))
    with pytest.raises(ScenarioError, match=r"board\.knee\.serial: .* another source"):
        decmesh.Robot(edited / "robot.toml", set=on_chip(cable))


@pytest.mark.parametrize(("offset", "message"), [(0, "version"), (8, "layout"), (43, "layout")])
def test_another_protocol_or_layout_is_rejected(folder, cable, offset, message):
    def changed(packet):
        body = bytes(byte ^ 4 * (i == offset) for i, byte in enumerate(packet.body))
        return encode(packet._replace(body=body))

    cable.to_host = changed
    with pytest.raises(ScenarioError, match=message):
        decmesh.Robot(folder / "robot.toml", set=on_chip(cable))


def test_an_unusable_port_is_rejected_before_the_run(folder, cable, tmp_path, monkeypatch):
    import serial  # noqa: PLC0415 - optional

    def rejected(port, message):
        changes = on_chip(cable, 0.1) | {"board.knee.serial.port": str(port)}
        with pytest.raises(ScenarioError, match=message):
            decmesh.Robot(folder / "robot.toml", set=changes)

    (tmp_path / "file").write_text("kept")
    rejected(tmp_path / "file", "is not a serial device")
    assert (tmp_path / "file").read_text() == "kept"
    rejected(tmp_path / "absent", "does not exist")
    with serial.Serial(str(cable.port), exclusive=True):
        rejected(cable.port, "is in use")
    monkeypatch.setattr(handshake, "START_S", 0.0)
    cable.to_chip = lambda _: b""
    rejected(cable.port, "did not answer")
    monkeypatch.setitem(sys.modules, "serial", None)
    rejected(cable.port, "pip install 'pyserial")


def test_what_cannot_share_a_port_is_rejected_by_name(folder, tmp_path):
    scenario, port = folder / "robot.toml", tmp_path / "absent"
    knee = f"board.knee.serial.port={port}"
    for source, changes, message in [
        (scenario, [f"board.hip.serial.port={tmp_path}/./absent"], "also the port of knee"),
        (scenario, ["board.knee.mcu.core=cortex-m4f"], "remove one of them"),
        ("paper", [], "needs the source"),
    ]:
        with pytest.raises(ScenarioError, match=message):
            load(str(source), [knee, *changes])
    for command in (["study", "--vary", "run.seed=1,2"], ["stress"], ["tune"]):
        result = cli(*command, scenario, "--set", knee, "--out", tmp_path / command[0])
        assert "board.knee.serial: " in str(result.exception) + result.output
        assert "cannot share" in str(result.exception) + result.output
