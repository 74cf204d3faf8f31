"""Third-party robots stand after import, with gains derived from their bodies."""

import re
from math import degrees
from pathlib import Path

import pytest
from typer.testing import CliRunner

from decmesh.bodies.robot_import.choice import detect_chain
from decmesh.bodies.robot_import.model import read
from decmesh.bodies.robot_import.scenario import scenario, standing_robot
from decmesh.cli.application import app
from decmesh.cli.import_robot import import_robot
from decmesh.failure import FailedError
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from plant_server.session.record import COMPLETE
from protocol.process.exit_codes import ExitCode
from tests.decmesh.bodies.robot_import.models import (
    HOPPER,
    HUMANOID,
    JVRC,
    WALKER,
    path_of,
    text_of,
)


@pytest.mark.slow
@pytest.mark.parametrize("name", [HOPPER, WALKER, HUMANOID, JVRC])
def test_imported_robot_stands_up(name: str, tmp_path: Path) -> None:
    chain, _ = detect_chain(read(text_of(name)))
    path = tmp_path / "robot.toml"
    path.write_text(scenario(standing_robot(chain), name, []), encoding="utf-8")
    # The humanoid's hip spring is preloaded by 8 N m, which the integral must first take up.
    resolved = load(str(path), ["run.duration_s=25"] if name == HUMANOID else [])
    assert {board.servo.heard for board in resolved.boards} == {"gains"}
    run = simulated(resolved)
    assert run.ending == COMPLETE
    for board, controlled_rad in zip(resolved.boards, run.controlled_rad[-1], strict=True):
        assert abs(degrees(controlled_rad - board.reference_rad)) < 0.5


@pytest.mark.slow
@pytest.mark.usefixtures("unsimulated_gains")
def test_rounding_noise_is_written_as_zero() -> None:
    chain, _ = detect_chain(read(text_of(HOPPER)))
    segments = [
        segment._replace(com_forward_m=offset_m)
        for segment, offset_m in zip(chain.segments, (-1e-20, 2e-6, -0.0), strict=True)
    ]
    text = scenario(standing_robot(chain._replace(segments=tuple(segments))), HOPPER, [])
    assert re.findall("com_forward_m = (.*)", text) == ["0.0", "2e-06", "0.0"]


@pytest.mark.slow
def test_the_command_writes_a_scenario(tmp_path: Path) -> None:
    argv = ["import", str(path_of(HOPPER)), "--out", str(tmp_path / "robot.toml")]
    result = CliRunner().invoke(app, argv)
    assert result.exit_code == ExitCode.OK, result.output
    assert "rootx, rootz, rooty" in result.output
    assert f"decmesh run {tmp_path}" in result.output
    assert load(str(tmp_path / "robot.toml")).joints == ["foot_joint", "leg_joint", "thigh_joint"]
    assert load(str(tmp_path / "robot.toml")).failsafe.operational


@pytest.mark.parametrize("name", ["bad.xml", "missing.urdf"])
def test_invalid_or_missing_robot_file_is_bad_input(name: str, tmp_path: Path) -> None:
    (tmp_path / "bad.xml").write_text("<mujoco>\n<worldbody>", encoding="utf-8")
    with pytest.raises(FailedError) as failed:
        import_robot(tmp_path / name)
    assert failed.value.code == ExitCode.BAD_INPUT
    assert name in str(failed.value)
    assert "\n" not in str(failed.value)
