"""`import`, `new`, `check` and `tune` with two legs."""

import json
from functools import partial
from pathlib import Path

import pytest
from typer.testing import CliRunner

from decmesh.cli import tuning
from decmesh.cli.application import app
from decmesh.failure import FailedError
from decmesh.prediction.loop.parts import with_parts
from decmesh.scenario.load import load
from decmesh.tuning import sideways_gains, standing
from decmesh.tuning import tune as search
from protocol.process.exit_codes import ExitCode
from tests.decmesh.bodies.robot_import import bipeds

pytest.importorskip("mujoco")

UNSTABLE_LEG = "board.right_knee.servo.kd_s=2"


@pytest.fixture(autouse=True)
def _short_runs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tuning, "Verification", partial(standing.Verification, max_s=2.0))
    monkeypatch.setattr(tuning, "tune_gains", partial(search.tune_gains, budget=40_000))
    monkeypatch.setattr(search, "VERIFY_MIN_S", 2.0)
    monkeypatch.setattr(search, "VERIFY_MAX_S", 2.0)


def decmesh(*argv):
    return CliRunner().invoke(app, list(argv))


@pytest.mark.slow
def test_a_new_body_stands_on_two_legs_with_its_parts():
    result = decmesh("new", "--legs", "2", "--others", "rigid", "--parts", "typical", "--json")
    assert (result.exit_code, json.loads(result.stdout)["stands"]) == (ExitCode.OK, True)
    robot = load("body.toml")
    assert len(robot.boards) == 6
    assert robot == with_parts(robot, "typical")
    assert load("body.toml", ["body.legs=1"]).joints == ["ankle", "knee", "hip"]


@pytest.mark.slow
@pytest.mark.parametrize(("trunk_left_m", "code"), [(0.0, ExitCode.OK), (0.4, ExitCode.FELL)])
def test_an_import_is_verified_in_3d(trunk_left_m, code, monkeypatch):
    """A trunk beside the feet does not affect the planar robot."""
    if code == ExitCode.OK:  # Only a robot that falls needs these verdicts, to try other gains.
        monkeypatch.setattr(tuning, "verify_parts", lambda *_: {})
    text = bipeds.mjcf().replace('pos="0 0 0.25"', f'pos="0 {trunk_left_m} 0.25"')
    Path("robot.xml").write_text(text)
    result = decmesh("import", "robot.xml", "--legs", "2", "--json")
    assert (result.exit_code, json.loads(result.stdout)["stands"]) == (code, code == ExitCode.OK)
    assert load("robot.toml").body is not None


@pytest.mark.parametrize(
    ("argv", "option"),
    [(["--legs", "2", "--joints", "ankle,hip"], "--joints"), (["--others", "rigid"], "--legs 2")],
)
def test_options_that_do_not_suit_the_legs_are_rejected(argv, option):
    with pytest.raises(FailedError, match=option) as error:
        CliRunner().invoke(app, ["new", *argv], catch_exceptions=False)
    assert error.value.code == ExitCode.BAD_INPUT


@pytest.mark.slow
def test_check_analyses_the_planar_robot_and_reports_its_scope():
    one, two = (
        json.loads(decmesh("check", "biped", "--json", "--set", f"body.legs={legs}").stdout)
        for legs in (1, 2)
    )
    assert one["loop"].pop("sideways") is None
    assert two["loop"].pop("sideways")["stable"] is True
    assert one["loop"].pop("unconfirmed") is None
    assert "no trial run" in two["loop"].pop("unconfirmed")
    for report in (one, two):
        del report["loop"]["redundancy"]  # It names the links of each leg.
    assert one["loop"] == two["loop"]
    assert "--legs 2" in one["scope"]
    assert "planar" in two["scope"]
    assert "biped: not stable;" in decmesh("check", "biped", "--set", UNSTABLE_LEG).stdout


@pytest.mark.slow
def test_tuning_keeps_both_legs(monkeypatch):
    """The robot is verified only with its own parts."""
    monkeypatch.setattr(search, "verify_parts", lambda *_: {})
    monkeypatch.setattr(sideways_gains, "with_parts", lambda scenario, _parts: scenario)
    result = decmesh("tune", "biped", "--set", "board.knee.servo.kd_s=0.6", "--json")
    assert (result.exit_code, json.loads(result.stdout)["stands"]) == (ExitCode.OK, True)
    tuned = load("biped-tuned.toml")
    assert tuned.body == load("biped").body
    assert tuned.boards[1].servo == tuned.boards[4].servo
    assert tuned.boards[1].servo.kd_nm_s_rad < 0.6
