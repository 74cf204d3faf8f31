"""The secret of a run is shared by its processes and private to them."""

import json
import stat
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from protocol.process.credentials import (
    forget_credentials,
    with_credentials,
    with_terminal_credentials,
)
from protocol.process.rig_folder import rig_folder
from protocol.robot.scenario import Security
from protocol.wire.access import plant_access, terminal_access
from protocol.wire.wiring import Rig, plant_session, terminal_session

RIG = Rig("robot", "127.0.0.1", 17_700, 3, security=Security.SECRET)


@pytest.fixture(autouse=True)
def runtime_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Use a temporary runtime folder, and return the rig folder in it."""
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    return tmp_path / "decmesh"


def plants(rig: Rig = RIG) -> dict[str, Any]:
    """Return the plant's session configuration with credentials."""
    return with_credentials(plant_session(rig), rig, plant_access(rig.name, ["knee"]))


def terminals(rig: Rig = RIG) -> dict[str, Any]:
    return with_terminal_credentials(
        terminal_session(rig), rig, terminal_access(rig.name, "operator")
    )


def password(session: dict[str, Any]) -> str:
    credentials = session["transport"]["auth"]["usrpwd"]
    assert (
        Path(credentials["dictionary_file"]).read_text()
        == f"{credentials['user']}:{credentials['password']}"
    )
    return str(credentials["password"])


def test_concurrent_processes_get_the_same_secret() -> None:
    with ThreadPoolExecutor(16) as processes:
        sessions = list(processes.map(lambda _: plants(), range(64)))
    assert len(set(map(password, sessions))) == 1
    assert password(terminals()) == password(sessions[0])


def test_next_run_and_other_robots_get_different_secrets() -> None:
    first = password(plants())
    other_rig = RIG._replace(base_port=17_732)
    assert password(plants(other_rig)) != first
    forget_credentials(RIG)
    assert password(plants()) != first


def test_secret_is_readable_only_by_its_owner(runtime_folder: Path) -> None:
    runtime_folder.mkdir(mode=0o755)
    plants()
    (file,) = runtime_folder.iterdir()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert stat.S_IMODE(runtime_folder.stat().st_mode) == 0o700


def test_symlinked_rig_folder_is_rejected(runtime_folder: Path, tmp_path: Path) -> None:
    (tmp_path / "elsewhere").mkdir()
    runtime_folder.symlink_to(tmp_path / "elsewhere")
    with pytest.raises(PermissionError, match="symbolic link"):
        plants()


def test_open_robot_has_no_secret() -> None:
    open_rig = RIG._replace(security=Security.OPEN)
    assert plants(open_rig) == plant_session(open_rig)
    assert terminals(open_rig) == terminal_session(open_rig)
    assert not list(rig_folder().iterdir())


def test_client_does_not_create_a_secret() -> None:
    assert terminals() == terminal_session(RIG)
    assert not list(rig_folder().iterdir())


def test_secret_changes_only_the_auth_section() -> None:
    session = json.loads(json.dumps(plants()))
    del session["transport"]["auth"]
    assert session == plant_session(RIG)
