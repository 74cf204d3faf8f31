"""A plain run of a JSON program decides its open fault; a gate waits until the motion settles."""

import json
from pathlib import Path

import pytest

from decmesh.recording.reading import read_recording
from decmesh.verdict.records.follow_up import stored_judging
from tests.commands import decmesh
from tests.module_agent.custom.programs import ON_KNEE, project

pytestmark = pytest.mark.slow
CUT = "event=[{at_s=0.1, do='cut', link='knee-hip', duration_s=0.01}]"
UNPLUG = "event=[{at_s=0.11, do='unplug', joint='ankle'}]"
EARLY_NOTE = "the follow-up ended after 20 s, because JSON programs are slow"


def judged(folder: Path, *options: str) -> tuple[str, str, float]:
    """Return the status, output and follow-up of a run whose sway is level after 20 s."""
    settings = "run.tick_ms=5", "board.*.initial_deg=0.2", "board.hip.passive.friction_nm=0.05"
    command = "run", project(folder, ON_KNEE), "--twin", "--no-mcap", "--out", folder / "run"
    process = decmesh(*command, *(f"--set={each}" for each in settings), *options, cwd=folder)
    status = json.loads((folder / "run" / "summary.json").read_bytes())["status"]
    follow_up = stored_judging(read_recording(folder / "run").facts).follow_up
    return status, " ".join((process.stdout + process.stderr).split()), follow_up.simulated_s


def test_a_plain_run_passes_after_the_first_stage_and_names_its_limit(tmp_path: Path) -> None:
    status, output, followed_s = judged(tmp_path, f"--set={CUT}")
    assert (status, followed_s) == ("pass", 20.0)
    assert EARLY_NOTE in output
    assert "--strict or a requirement" in output
    assert "PASS: the robot stood; this covers only 20 s beyond the run" in output


@pytest.mark.parametrize("gate", ["--require=fell==0", "--junit=results.xml"])
def test_a_gate_follows_the_same_run_further(tmp_path: Path, gate: str) -> None:
    status, output, followed_s = judged(tmp_path, f"--set={CUT}", gate)
    assert status == "pass"
    assert followed_s > 20.0
    assert EARLY_NOTE not in output
    assert "this covers only" not in output


def test_a_plain_run_finds_the_fall_that_its_open_fault_causes(tmp_path: Path) -> None:
    status, output, _ = judged(tmp_path, f"--set={UNPLUG}")
    assert status == "fail"
    assert "after the end of the run" in output
