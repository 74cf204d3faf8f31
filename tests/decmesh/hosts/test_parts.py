"""Each host of a robot gets the files that it needs and none of another host's."""

import re
from datetime import UTC, datetime
from pathlib import Path

import pytest

from decmesh.failure import FailedError
from decmesh.hosts import folders
from decmesh.hosts.compose import compose_obstacle, containers
from decmesh.hosts.parts import HostPart, keys_of, loopback_warnings, parts, with_named_hosts
from decmesh.launch.certificates import key_files
from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from module_agent.process import configuration
from plant_server.__main__ import board_command
from protocol.robot.scenario import Scenario, ScenarioError
from tests.commands import decmesh

HOSTS = ("rig.board_host=10.0.{n}.1", "rig.host=10.0.0.1", "rig.security=open")


def on_hosts(*settings: str, source: str = "paper") -> Scenario:
    return with_named_hosts(load(source, ["rig.security=open", *settings]))


def host_parts(scenario: Scenario) -> list[HostPart]:
    return parts(scenario, keys_of(scenario, now=datetime.now(UTC), valid_days=1))


def write_files(folder: Path, files: dict[str, bytes]) -> Path:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)
    return folder / "board.json"


def test_a_deployed_board_configuration_matches_the_scenario(tmp_path: Path) -> None:
    scenario = on_hosts(*HOSTS, source="human-delay")
    for part in host_parts(scenario)[1:]:
        loaded = configuration.load(write_files(tmp_path / part.name, part.files))
        assert loaded.board == board_config(scenario, part.name)


def test_a_board_gets_only_the_addresses_of_the_plant_and_its_neighbours() -> None:
    ankle = host_parts(on_hosts(*HOSTS))[1].files["board.json"].decode()
    assert "10.0.0.1" in ankle
    assert "10.0.2.1" in ankle
    assert "10.0.3.1" not in ankle, "the ankle does not connect to the hip"
    assert "trunk" not in ankle


def test_default_hosts_are_named_after_their_processes() -> None:
    scenario = on_hosts()
    assert scenario.rig.host == "plant"
    assert [scenario.rig.addresses[joint].host for joint in scenario.joints] == scenario.joints
    assert scenario.digest == load("paper").digest
    assert with_named_hosts(scenario) == scenario


def test_each_host_has_its_own_certificate_and_no_other() -> None:
    scenario = with_named_hosts(load("paper"))
    plant, ankle, *_ = host_parts(scenario)
    assert {name for name in ankle.files if "keys" in name} == {"keys/ca.pem", "keys/ankle.pem"}
    assert "keys/operator.pem" in plant.files
    assert not any(f"keys/{joint}.pem" in plant.files for joint in scenario.joints)


def test_existing_keys_are_distributed(tmp_path: Path) -> None:
    scenario = load("paper", [*HOSTS[:2], "rig.security=mtls", f"rig.keys={tmp_path}"])
    with pytest.raises(FailedError, match=r"ca\.pem: No such file or directory.*decmesh keys"):
        host_parts(scenario)
    keys = key_files(scenario, now=datetime.now(UTC), valid_days=1)
    write_files(tmp_path, keys)
    knee = host_parts(scenario)[2]
    assert knee.files["keys/knee.pem"] == keys["knee.pem"]
    loaded = configuration.load(write_files(tmp_path / "knee", knee.files))
    assert loaded.rig.keys == str(tmp_path / "knee" / "keys")


@pytest.mark.slow
def test_a_custom_controller_file_is_included(tmp_path: Path) -> None:
    scenario = on_hosts(source="computed-torque")
    part = next(
        part for part in host_parts(scenario) if "controllers/computed_torque.py" in part.files
    )
    controller = configuration.load(write_files(tmp_path, part.files)).board.controller
    assert controller is not None
    assert Path(controller.path) == tmp_path / "controllers" / "computed_torque.py"
    assert Path(controller.path).is_file()


def test_an_external_board_is_rejected() -> None:
    command = 'board.0.command=["./ankle"]'
    with pytest.raises(FailedError, match="program of ankle"):
        host_parts(on_hosts(command))


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"", "invalid JSON in line 1, column 1"),
        (b"[2, null, null]", "invalid board configuration: .*; run decmesh deploy again"),
        (b"\xff", "invalid board configuration"),
    ],
)
def test_an_invalid_board_configuration_gives_a_one_line_error(
    tmp_path: Path, content: bytes, message: str
) -> None:
    (tmp_path / "board.json").write_bytes(content)
    with pytest.raises(ScenarioError, match=message) as raised:
        configuration.load(tmp_path / "board.json")
    assert "\n" not in str(raised.value)
    with pytest.raises(ScenarioError, match="No such file"):
        configuration.load(tmp_path / "nothing.json")


@pytest.mark.slow
def test_another_wire_version_is_rejected(tmp_path: Path) -> None:
    file = write_files(tmp_path, host_parts(on_hosts())[1].files)
    file.write_bytes(file.read_bytes().replace(b"[\n 3,", b"[\n 2,", 1))
    with pytest.raises(ScenarioError, match="run decmesh deploy again"):
        configuration.load(file)


def test_containers_share_a_network_only_where_there_is_a_cable() -> None:
    text = containers(on_hosts())
    assert "  ankle:\n" in text
    assert "networks: [plant-ankle, ankle-knee]" in text
    assert "ankle-hip" not in text


def test_many_cables_get_explicit_subnets(monkeypatch):
    assert "subnet" not in containers(on_hosts())
    monkeypatch.setattr("decmesh.hosts.compose.AUTOMATIC_SUBNETS_MAX", 4)
    assert len(set(re.findall(r"subnet: ([\d.]+/29)", containers(on_hosts())))) == 5


@pytest.mark.slow
def test_fixed_addresses_get_no_compose_file_and_boards_restart_without_root(tmp_path, monkeypatch):
    scenario, robot = on_hosts(*HOSTS), tmp_path / "robot"
    assert compose_obstacle(on_hosts()) is None
    assert "10.0.0.1" in compose_obstacle(scenario)
    folders.write(scenario, [part._replace(packages=()) for part in host_parts(scenario)], robot)
    assert not (robot / "compose.yaml").exists()
    unit = (robot / "knee" / "decmesh-knee.service").read_text().splitlines()
    assert {"Restart=always", "User=decmesh"} <= set(unit)
    assert "Restart=" not in (robot / "plant" / "decmesh-plant.service").read_text()
    assert "\nUSER 10001\n" in (robot / "knee" / "Containerfile").read_text()
    exported = re.search(r"export (\w+)='(.*)'", (robot / "plant" / "start").read_text())
    monkeypatch.setenv(*exported.groups())
    assert board_command("scenario.json", [], "knee").startswith("./start in the folder knee")


def test_the_deployed_keys_get_the_current_address(tmp_path: Path) -> None:
    stored = key_files(load("paper"), now=datetime.now(UTC), valid_days=1)
    write_files(tmp_path, stored)
    plant, *_ = host_parts(load("paper", [*HOSTS[:2], "rig.security=mtls", f"rig.keys={tmp_path}"]))
    assert b"10.0.0.1" in plant.files["keys/rig.json"]
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == stored


@pytest.mark.parametrize(
    ("settings", "keys"),
    [
        ((), []),
        (HOSTS, []),
        (["rig.board_host=localhost"], []),
        (["rig.host=10.0.0.1", "board.knee.host=10.0.2.1"], []),
        ([*HOSTS, "board.hip.host=localhost"], []),
        (HOSTS[:1], ["rig.host"]),
        (["board.knee.host=10.0.2.1"], ["rig.host", "board.ankle.host"]),
    ],
)
def test_a_remote_board_that_would_dial_loopback_gets_a_warning(settings, keys):
    assert re.findall(r"set (\S+)", "\n".join(loopback_warnings(on_hosts(*settings)))) == keys


@pytest.mark.slow
@pytest.mark.parametrize("security", ["", 'security = "mtls"'])
def test_the_keys_that_the_command_prints_complete_a_scenario(tmp_path, security):
    start = 'extends = "paper"\n[rig]\nhost = "192.0.2.1"\n'
    write_files(tmp_path, {"lab/far.toml": (start + security).encode()})
    printed = decmesh("keys", "lab/far.toml", cwd=tmp_path).stdout.splitlines()
    (tmp_path / "lab/far.toml").write_text(start + "\n".join(printed[-2:]))
    plant, *_ = host_parts(load(str(tmp_path / "lab/far.toml")))
    assert plant.files["keys/ca.pem"] == (tmp_path / "keys/ca.pem").read_bytes()
