"""Controllers and command lines written for earlier releases keep working."""

import json
from pathlib import Path

import pytest
import typer

from decmesh.cli.control import faults
from protocol.robot.sensors import Readings
from protocol.wire.frames import Observation
from tests.commands import decmesh
from tests.compatibility.surface import python
from tests.decmesh.statuses import robot_status

PROGRAMS = Path(__file__).parent / "programs"


@pytest.mark.slow
def test_old_controllers_give_the_result_of_02fa7b8(tmp_path):
    process = decmesh(
        "run", str(PROGRAMS / "old_controllers.toml"), "--twin", "--out", str(tmp_path)
    )
    assert process.returncode == 0, process.stderr
    summary = json.loads((tmp_path / "summary.json").read_bytes())
    assert summary["energy_j"] == pytest.approx(
        {"positive": 33.09915981980471, "absolute": 54.32865694680636, "net": 11.869662692803061},
        rel=1e-9,
    )


def test_an_observation_has_the_sensor_attributes_of_wire_1():
    observation = Observation(1, 1, 0, Readings(*range(9)), b"", ())
    assert [getattr(observation, name) for name in Readings._fields[:7]] == list(range(7))


@pytest.mark.slow
def test_a_deployed_board_can_import_the_controller_interface(tmp_path):
    assert decmesh("deploy", "paper", "--to", str(tmp_path / "robot")).returncode == 0
    code = (
        "import sys; sys.modules.update(deploy=None, plant_server=None, numpy=None);"
        "import decmesh; print(decmesh.ServoInput.__name__, decmesh.__file__)"
    )
    host = tmp_path / "robot/hip"
    assert python("-c", code, cwd=host) == f"ServoInput {host}/decmesh/__init__.py\n"


@pytest.mark.parametrize(
    ("fault", "alias", "amount"),
    [
        ("slow", {"period": "30ms"}, 30.0),
        ("delayed", {"delay": "0.05s"}, 50.0),
        ("intermittent", {"probability": "0.25"}, 0.25),
    ],
)
def test_old_sensor_flags_set_the_amount(monkeypatch, fault, alias, amount):
    status, sent = robot_status(), []
    monkeypatch.setattr(faults, "send_command", lambda make, *_, **__: sent.append(make(status)))
    faults.sensor("knee", fault, **alias)
    assert [command.amount for command in sent] == [amount]
    with pytest.raises(typer.BadParameter, match="does not apply"):
        faults.sensor("knee", "stuck", **alias)
    with pytest.raises(typer.BadParameter, match="only one"):
        faults.sensor("knee", fault, amount="1", **alias)
