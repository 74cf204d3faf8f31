"""The template `network` gets more lines where its frames overload one."""

import tomllib

import pytest
from msgspec.structs import replace
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.cli.firmware_bus import _sent_frames
from decmesh.cli.firmware_template import choose_template
from decmesh.scenario.load import load

CABLES = 'bus.per = "cable"'


@pytest.mark.parametrize(
    ("modules", "keys", "per", "note"),
    [
        (5, "", None, ""),
        (6, "", "cable", CABLES),
        (6, "election.enabled = false", None, ""),
        (6, "run.tick_ms = 2", None, ""),
        (4, 'bus = { kind = "can", background_load = 0.55 }', "cable", CABLES),
        (7, 'bus.kind = "can-fd"', "cable", CABLES),
        (6, 'bus = { kind = "can", per = "robot" }', "robot", "--set bus.per=cable"),
        (4, 'bus = { kind = "can", bit_rate = 125000 }', None, "faster bus"),
    ],
)
def test_an_overload_is_cured_or_reported(modules, keys, per, note, tmp_path, capsys):
    robot = tmp_path / "mine.toml"
    robot.write_text(f'extends = "chain"\nbody.modules = {modules}\n{keys}\n')
    template = choose_template("network", None, str(robot), tmp_path)
    assert tomllib.loads(template.scenario_text)["bus"].get("per") == per
    printed = capsys.readouterr().err
    assert note in printed
    assert ("overload" in printed) == bool(note)


@pytest.mark.parametrize(
    ("modules", "bus", "params", "copies"),
    [
        (3, {}, {}, 1),
        (3, {}, {"forward": 0}, 0),
        (3, {"broadcast": True}, {}, 2),
        (4, {}, {}, 0),
        (4, {}, {"forward": 1}, 3),
        (4, {"kind": "can-fd"}, {}, 3),
    ],
)
def test_forwarded_copies_count_as_load(modules, bus, params, copies):
    """Boards above a posture's origin forward it. Only a broadcast passes its addressee."""
    scenario = load("chain", [f"body.modules={modules}", "bus.kind=can", "socket=[]"])
    boards = tuple(replace(board, params=tuple(params.items())) for board in scenario.boards)
    frames = list(_sent_frames(replace(scenario, boards=boards), replace(scenario.bus, **bus)))
    votes, postures = modules, modules - 1
    assert len(frames) == votes + postures + copies


def test_a_rejected_command_describes_no_scenario(tmp_path):
    options = "--template=network", "--scenario=chain", "--set=body.modules=8"
    result = CliRunner().invoke(app, ["firmware", str(tmp_path / "board"), *options])
    assert result.exit_code == 2
    assert "--set" in result.output
    assert "bus.per" not in result.output
