"""The placeholder for the home folder."""

import json
import subprocess

import pytest
from msgspec.structs import replace

from decmesh.scenario.load import load
from protocol.process.home_folder import shareable, stored_form, with_home, without_home
from protocol.process.shell import quote_path
from protocol.robot.host_paths import without_host_paths
from protocol.robot.scenario import canonical, decode


@pytest.mark.parametrize(
    ("home", "text", "expected"),
    [
        ("/users/jo", "/users/jo/law.py", "~/law.py"),
        ("/users/jo/", "--in=/users/jo:/users/jo/a", "--in=~:~/a"),
        ("/users/jo", "No such file: '/users/jo/a'", "No such file: '~/a'"),
        ("/users/jo", "/users/joe/a /users/jo.b /copy/users/jo/a", None),
        ("/", "/users/jo / a", None),
    ],
)
def test_only_the_whole_home_folder_is_replaced(monkeypatch, home, text, expected):
    monkeypatch.setenv("HOME", home)
    assert without_home(text) == (expected or text)


@pytest.mark.parametrize("user", ["doe", "j doe", "o'doe", "d\u00f6doe"])
@pytest.mark.parametrize("name", ["a.toml", "my robot/it's.toml", "a\tb.toml"])
def test_a_shared_command_can_be_pasted_and_names_no_user(monkeypatch, user, name):
    monkeypatch.setenv("HOME", f"/users/{user}")
    file = f"/users/{user}/{name}"
    shared = shareable({"checks": [{"file": file, "command": f"decmesh test {quote_path(file)}"}]})
    (check,) = shared["checks"]
    assert check["file"] == f"~/{name}"
    assert "doe" not in check["command"]
    script = f'decmesh() {{ printf %s "$2"; }}; {check["command"]}'
    assert subprocess.check_output(["bash", "-c", script], text=True) == file


def test_a_stored_command_is_restored_and_keeps_its_tilde(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    command = [f"{tmp_path}/board", f"--gains={tmp_path}/hip.json", "~/remote", "{board}"]
    scenario = load("paper", [f"board.hip.command={json.dumps(command)}"])
    assert str(tmp_path).encode() not in stored_form(scenario)
    assert with_home(decode(stored_form(scenario))) == scenario


def test_a_stored_scenario_and_a_recording_convert_the_same_paths(monkeypatch):
    monkeypatch.setenv("HOME", "/home/ada")
    scenario, path = load("paper"), "/home/ada/robot/code"
    rig = replace(
        scenario.rig,
        keys=path,
        sources={"law": path},
        overridden_controllers=(path,),
    )
    scenario = replace(scenario, rig=rig)
    assert b"ada" not in stored_form(scenario)
    assert b"ada" not in canonical(without_host_paths(scenario))
