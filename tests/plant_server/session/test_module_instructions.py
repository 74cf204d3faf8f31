"""The command that starts a module's board, and the note on a socket that cannot be used."""

import shlex

import pytest
from msgspec.structs import replace

from decmesh.cli.control.sending import with_module_source
from decmesh.scenario.load import load
from plant_server.session.plugs import Plugs
from plant_server.session.socket_rules import socket_notes
from protocol.robot.occupancy import deployed_module_paths

NECK = 3
SOCKET = 'socket=[{name="neck", segment="trunk"}]'


def pending(*, deployed=False, **changes):
    scenario = load("add-module")
    paths = deployed_module_paths(scenario, NECK)
    plugs = Plugs(scenario.joints, ("./start" if deployed else "decmesh board {}").format)
    plugs.modules[NECK] = replace(next(iter(paths)), **changes)
    plugs.deployed_paths = {NECK: paths} if deployed else {}
    return plugs


def instruction(**keys):
    return pending(**keys).instruction(NECK, "plug")


def test_the_remark_on_an_unknown_file_precedes_the_command():
    remark, command = instruction().split(": ")
    assert "file" in remark
    assert command == "decmesh board neck --module head"


def test_plug_puts_the_absolute_path_of_its_file_into_the_command(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (file := tmp_path / "my 'lamp'.toml").touch()
    start = pending(name="lamp").instruction_without_file(NECK)
    remark, command = with_module_source(start, file.name).split(": ")
    assert "file" not in remark
    assert shlex.split(command) == ["decmesh", "board", "neck", "--module", str(file)]


def test_a_deployed_plant_names_the_file_on_the_host():
    assert instruction(deployed=True).endswith("--module modules/head.toml")
    unscheduled = instruction(deployed=True, name="lamp")
    assert "modules/lamp.toml" in unscheduled
    assert pending(deployed=True, name="lamp").instruction_without_file(NECK) is None


@pytest.mark.parametrize(("timer", "needed"), [("plant", 3), ("gossip", 8)])
def test_a_socket_gets_a_note_until_the_rounds_allow_for_a_module(timer, needed):
    too_few, enough = (
        list(
            socket_notes(load("paper", [SOCKET, f"election.timer={timer}", f"election.rounds={n}"]))
        )
        for n in (needed - 1, needed)
    )
    assert f"at least {needed}" in too_few[0]
    assert not enough
