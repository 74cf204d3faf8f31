"""The templates bridge missing readings and missing messages."""

import json
import re

import pytest

from module_agent.step.templates import write_template
from tests.commands import ONLY_TICKS, decmesh
from tests.module_agent.step.projects import needs_compiler, project  # noqa: F401

# ruff: noqa: F811 - the fixture is imported

pytestmark = [pytest.mark.slow, needs_compiler]


def run_with_gap(folder, joint, sensor, at_s=0.95, *, follows=False):
    """Return the exit code and the summary of a run in which a sensor is off for 5 ms."""
    gap = f'joint="{joint}", sensor="{sensor}", fault="off", duration_s=0.005'
    event = f'event=[{{at_s={at_s}, do="sensor", {gap}}}]'
    options = "--twin", "--no-mcap", "--duration", "2", "--set", event, "--out", folder / "run"
    done = decmesh("run", folder / "robot.toml", *options, *(() if follows else ONLY_TICKS))
    return done.returncode, json.loads((folder / "run/summary.json").read_text())


@pytest.mark.parametrize(("joint", "sensor"), [("hip", "imu"), ("knee", "encoder")])
def test_one_leg_keeps_finite_torques(project, joint, sensor):
    code, summary = run_with_gap(project, joint, sensor, follows=True)
    assert (code, summary["degraded"], summary["verdicts"]) == (0, [], [])


@pytest.mark.parametrize("template", ["minimal", "network"])
def test_a_board_keeps_voting_in_a_gap(tmp_path, template):
    write_template(template, tmp_path)
    code, summary = run_with_gap(tmp_path, "knee", "encoder", at_s=0.998)
    assert (code, summary["degraded"], summary["verdicts"]) == (0, [], [])


@pytest.mark.parametrize(
    ("joint", "sensor"), [("left_hip", "imu"), ("right_hip", "roll"), ("left_knee", "encoder")]
)
def test_two_legs_keep_finite_torques(tmp_path, joint, sensor):
    pytest.importorskip("mujoco")
    assert decmesh("firmware", tmp_path, "--template", "minimal", "--legs", "2").returncode == 0
    code, summary = run_with_gap(tmp_path, joint, sensor, at_s=0.998)
    assert (code, summary["degraded"], summary["verdicts"]) == (0, [], [])


@pytest.mark.parametrize("template", ["minimal", "network"])
def test_a_board_that_restarts_during_a_cut_drives_its_joint(tmp_path, template):
    write_template(template, tmp_path)
    cut = '{at_s=0.9, do="cut", link="knee-hip"}'
    restart = '{at_s=1, do="unplug", joint="knee", duration_s=0.02}'
    settings = "board.*.imu=true", "board.*.initial_deg=0.5", f"event=[{cut}, {restart}]"
    options = "--twin", "--no-mcap", "--no-follow-up", "--duration", "4", "--json"
    done = decmesh("run", "robot.toml", *options, *(f"--set={s}" for s in settings), cwd=tmp_path)
    assert json.loads(done.stdout)["ending"] == "complete"


def test_a_failed_limit_names_the_gap_in_which_firmware_stopped_voting(project):
    source, robot = project / "board.c", project / "robot.toml"
    pause = "if (!isfinite(raw->joint_rad)) { out->enabled = 0; return; } now = *raw;"
    source.write_text(re.sub(r"now = isfinite.*", pause, source.read_text()))
    gap = '{at_s=0.05, do="sensor", joint="hip", sensor="encoder", fault="off", duration_s=0.04}'
    offset = '{at_s=0.02, do="sensor", joint="knee", fault="offset", offset_deg=0.1}'
    settings = f"event=[{offset}, {gap}]", "require=['leaderless_ms < 30']", "run.duration_s=1"
    done = decmesh("test", robot, "--json", *(f"--set={s}" for s in settings), cwd=project)
    cause = json.loads(done.stdout)["checks"][1]["message"].partition("no board led")[2]
    assert "hip sensors" in cause
    assert "knee" not in cause


def test_a_board_without_the_check_is_reported_with_its_first_non_finite_torque(project):
    source = project / "board.c"
    unchecked, count = re.subn(r"now = isfinite.*", "now = *raw;", source.read_text())
    assert count == 1
    source.write_text(unchecked)
    _, summary = run_with_gap(project, "hip", "imu")
    messages = [each["message"] for each in summary["verdicts"]]
    assert any(re.match(r"hip .*non-finite.*first.* 0\.95", each) for each in messages), messages
