"""A deployed service can read its files, has time to save, and gets hints that apply to it."""

import errno
import os
from pathlib import Path

import pytest

from decmesh.hosts import folders
from decmesh.hosts.compose import containers
from decmesh.hosts.parts import parts, with_named_hosts
from decmesh.launch.control_client import LiveError, addressed_rig
from decmesh.scenario.load import load
from module_agent.custom import sandbox
from module_agent.firmware.config import Source
from module_agent.process import configuration
from protocol.robot.scenario import ScenarioError
from protocol.wire.access import ROLES

SERVO = """
FILES = "public.csv", "private.csv", "board.json", "open/a.csv", "closed/a.csv"
class Servo:
    def __init__(self, config): pass
    def torque_nm(self, seen): return 0.0
"""


@pytest.fixture(autouse=True)
def _without_libraries(monkeypatch):
    """Skip the slow search for the installed versions."""
    monkeypatch.setattr("decmesh.hosts.parts.pinned", lambda *_names, **_options: ())
    monkeypatch.setattr("decmesh.hosts.custom_code._libraries", dict)


def deploy(scenario, folder):
    """Write the folders under the usual umask, without the packages, whose copy is slow."""
    names = ["rig.json", *(f"{name}.pem" for name in ("ca", *ROLES, *scenario.joints))]
    bare = [part._replace(packages=()) for part in parts(scenario, dict.fromkeys(names, b""))]
    umask = os.umask(0o022)
    try:
        folders.write(scenario, bare, folder)
    finally:
        os.umask(umask)
    return folder


def test_only_keys_configurations_and_private_sources_are_private(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    sources = {
        "service_servo.py": 0o444,
        "public.csv": 0o644,
        "private.csv": 0o600,
        "board.json": 0o644,
        "open/a.csv": 0o644,
        "closed/a.csv": 0o644,
    }
    for name, mode in (("open", 0o755), ("closed", 0o700)):
        Path(name).mkdir()
        Path(name).chmod(mode)
    for name, mode in sources.items():
        Path(name).write_text(SERVO)
        Path(name).chmod(mode)
    scenario = load("add-module", ["board.hip.controller=service_servo:Servo"])
    robot = deploy(scenario, tmp_path / "robot")
    expected = {
        "hip/controllers/service_servo.py": 0o644,
        "hip/public.csv": 0o644,
        "hip/private.csv": 0o600,
        "hip/open/a.csv": 0o644,
        "hip/closed/a.csv": 0o600,
        "hip/board.json": 0o600,
        "hip/keys/hip.pem": 0o600,
        "neck/modules/head.toml": 0o644,
        "neck/scenario.json": 0o600,
        "neck/keys/neck.pem": 0o600,
        "plant/keys/operator.pem": 0o600,
    }
    assert {name: (robot / name).stat().st_mode & 0o777 for name in expected} == expected


def test_only_the_plant_gets_time_to_save(tmp_path):
    scenario = with_named_hosts(load("paper"))
    units = deploy(scenario, tmp_path / "robot").glob("*/*.service")
    extended = [
        unit.parent.name for unit in units if "\nTimeoutStopSec=30min\n" in unit.read_text()
    ]
    assert extended == ["plant"]
    plant, boards = containers(scenario).split("\n  ankle:\n")
    assert "    stop_grace_period: 30m" in plant
    assert "stop_grace_period" not in boards


def test_the_plant_suggests_commands_for_a_service_and_a_container(tmp_path):
    robot = deploy(with_named_hosts(load("paper")), tmp_path / "robot")
    assert "sudo -u decmesh and add --rig keys" in (robot / "plant/start").read_text()
    assert "exec plant python -m decmesh status" in (robot / "compose.yaml").read_text()


def test_a_file_of_another_user_is_not_reported_as_invalid(tmp_path, monkeypatch):
    def deny(path):
        raise PermissionError(errno.EACCES, "Permission denied", str(path))

    (tmp_path / "rig.json").touch()
    with monkeypatch.context() as patch:  # File modes would not stop root.
        patch.setattr(Path, "read_bytes", deny)
        patch.setattr(Path, "read_text", deny)
        with pytest.raises(ScenarioError, match=r"servo\.py: cannot be read.*chown"):
            sandbox.read(Source("servo:Servo", str(tmp_path / "servo.py"), ""))
        with pytest.raises(ScenarioError, match=r"board\.json: cannot be read.*chown"):
            configuration.load(tmp_path / "board.json")
        with pytest.raises(LiveError, match="run the command as its owner"):
            addressed_rig(str(tmp_path))
        (tmp_path / "rig.json").unlink()  # A closed folder does not show its files.
        patch.setattr(os, "access", lambda *_: False)
        with pytest.raises(LiveError, match="run the command as its owner"):
            addressed_rig(str(tmp_path))


def test_only_the_boards_restart(tmp_path):
    units = deploy(with_named_hosts(load("paper")), tmp_path / "robot").glob("*/*.service")
    restarted = {unit.parent.name for unit in units if "\nRestart=always\n" in unit.read_text()}
    assert restarted == {"ankle", "knee", "hip"}
