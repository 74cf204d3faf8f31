"""The secret of a run: the same for all of its processes, and for nobody else."""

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
    """A runtime folder of the test's own."""
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    return tmp_path / "decmesh"


def plants(rig: Rig = RIG) -> dict[str, Any]:
    """The session of a plant, with what its run demands."""
    return with_credentials(plant_session(rig), rig, plant_access(rig.name, ["knee"]))


def terminals(rig: Rig = RIG) -> dict[str, Any]:
    return with_terminal_credentials(
        terminal_session(rig), rig, terminal_access(rig.name, "operator")
    )


def password(session: dict[str, Any]) -> str:
    known = session["transport"]["auth"]["usrpwd"]
    assert Path(known["dictionary_file"]).read_text() == f"{known['user']}:{known['password']}"
    return str(known["password"])


def test_all_processes_of_a_run_have_one_secret_whoever_comes_first() -> None:
    with ThreadPoolExecutor(16) as processes:
        sessions = list(processes.map(lambda _: plants(), range(64)))
    assert len(set(map(password, sessions))) == 1
    assert password(terminals()) == password(sessions[0])


def test_the_next_run_and_the_robot_beside_it_have_others() -> None:
    first = password(plants())
    beside = RIG._replace(base_port=17_732)
    assert password(plants(beside)) != first
    forget_credentials(RIG)
    assert password(plants()) != first


def test_nobody_else_can_read_it(runtime_folder: Path) -> None:
    runtime_folder.mkdir(mode=0o755)
    plants()
    (file,) = runtime_folder.iterdir()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert stat.S_IMODE(runtime_folder.stat().st_mode) == 0o700


def test_a_folder_that_somebody_else_put_there_is_not_used(
    runtime_folder: Path, tmp_path: Path
) -> None:
    (tmp_path / "elsewhere").mkdir()
    runtime_folder.symlink_to(tmp_path / "elsewhere")
    with pytest.raises(PermissionError, match="symbolic link"):
        plants()


def test_an_open_robot_has_none() -> None:
    open_rig = RIG._replace(security=Security.OPEN)
    assert plants(open_rig) == plant_session(open_rig)
    assert terminals(open_rig) == terminal_session(open_rig)
    assert not list(rig_folder().iterdir())


def test_a_terminal_asks_for_a_secret_and_makes_none() -> None:
    assert terminals() == terminal_session(RIG)
    assert not list(rig_folder().iterdir())


def test_a_secret_is_no_part_of_what_a_robot_does() -> None:
    """All but the credentials is as without them."""
    session = json.loads(json.dumps(plants()))
    del session["transport"]["auth"]
    assert session == plant_session(RIG)
