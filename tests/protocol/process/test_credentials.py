"""The secret of a run is shared by its processes and private to them."""

import json
import stat
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from protocol.process.credentials import (
    delete_credentials,
    with_client_credentials,
    with_credentials,
)
from protocol.process.rig_folder import rig_folder
from protocol.robot.scenario import Security
from protocol.wire.access import client_access, plant_access
from protocol.wire.wiring import Rig, client_session, plant_session

RIG = Rig("robot", "127.0.0.1", 17_700, 3, security=Security.SECRET)


@pytest.fixture(autouse=True)
def runtime_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Use a temporary runtime folder, and return the rig folder in it."""
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    return tmp_path / "decmesh"


def plant_config(rig: Rig = RIG) -> dict[str, Any]:
    """Return the plant's session configuration with credentials."""
    return with_credentials(plant_session(rig), rig, plant_access(rig.name, ["knee"]))


def client_config(rig: Rig = RIG) -> dict[str, Any]:
    return with_client_credentials(client_session(rig), rig, client_access(rig.name, "operator"))


def password(session: dict[str, Any]) -> str:
    credentials = session["transport"]["auth"]["usrpwd"]
    assert (
        Path(credentials["dictionary_file"]).read_text()
        == f"{credentials['user']}:{credentials['password']}"
    )
    return str(credentials["password"])


def test_concurrent_processes_get_the_same_secret() -> None:
    with ThreadPoolExecutor(16) as processes:
        sessions = list(processes.map(lambda _: plant_config(), range(64)))
    assert len(set(map(password, sessions))) == 1
    assert password(client_config()) == password(sessions[0])


def test_next_run_and_other_robots_get_different_secrets() -> None:
    first = password(plant_config())
    other_rig = RIG._replace(base_port=17_732)
    assert password(plant_config(other_rig)) != first
    delete_credentials(RIG)
    assert password(plant_config()) != first


def test_secret_is_readable_only_by_its_owner(runtime_folder: Path) -> None:
    runtime_folder.mkdir(mode=0o755)
    plant_config()
    (file,) = runtime_folder.iterdir()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert stat.S_IMODE(runtime_folder.stat().st_mode) == 0o700


def test_symlinked_rig_folder_is_rejected(runtime_folder: Path, tmp_path: Path) -> None:
    (tmp_path / "elsewhere").mkdir()
    runtime_folder.symlink_to(tmp_path / "elsewhere")
    with pytest.raises(PermissionError, match="symbolic link"):
        plant_config()


def test_open_robot_has_no_secret() -> None:
    open_rig = RIG._replace(security=Security.OPEN)
    assert plant_config(open_rig) == plant_session(open_rig)
    assert client_config(open_rig) == client_session(open_rig)
    assert not list(rig_folder().iterdir())


def test_client_does_not_create_a_secret() -> None:
    assert client_config() == client_session(RIG)
    assert not list(rig_folder().iterdir())


def test_secret_changes_only_the_auth_section() -> None:
    session = json.loads(json.dumps(plant_config()))
    del session["transport"]["auth"]
    assert session == plant_session(RIG)
