"""A repeat and its saved scenario have the selected hardware errors, and differ in nothing else."""

from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

import decmesh
from decmesh.recording.reading import read_recording
from decmesh.scenario.load import load
from decmesh.scenario.reading import read_scenario
from decmesh.tolerance.explanation.factors import Factors
from decmesh.tolerance.explanation.failed_run import from_file, from_recording
from decmesh.verdict.analysis import RunAnalysis
from module_agent.assembly import SANDBOXED

ERRORS = """
extends = "paper"
run.duration_s = 0.05
board."*".clock.jitter_ms = 0.1
board.ankle.clock.skew_ppm = -30
board.knee.clock.overrun_at_s = [0.012, 0.010, 0.011, 0.03]
board.knee.sensors = {encoder_offset_deg = 0.3, encoder_bits = 14}
board.hip.sensors = {imu_bias_deg = 0.2, imu_rate_bias_deg_s = -0.1, imu_force_bias_m_s2 = 0.01}
"""
TWO_LEGS = """
body.legs = 2
body.board.left_ankle.clock.skew_ppm = 0
body.board.right_knee.sensors.encoder_offset_deg = -0.7
"""


@pytest.mark.slow
@pytest.mark.parametrize("is_recorded", [False, True], ids=["file", "recording"])
@pytest.mark.parametrize("legs", ["", TWO_LEGS], ids=["planar", "two-legs"])
def test_any_subset_can_be_saved(tmp_path: Path, legs: str, *, is_recorded: bool) -> None:
    if legs:
        pytest.importorskip("mujoco")
    file, saved, random = tmp_path / "robot.toml", tmp_path / "saved.toml", Random(1)
    file.write_text(ERRORS + legs)
    follow_up = False if legs else None  # That of two legs is slow.
    run = replace(from_file(read_scenario(str(file))), follows=not legs)
    if is_recorded:
        decmesh.run(file, follow_up=follow_up).save(tmp_path / "run")
        run = from_recording(RunAnalysis(read_recording(tmp_path / "run")), SANDBOXED)
    factors = run.factors
    assert len(factors.errors) > 10 if legs else len(factors.errors) == 10
    for share in (0.0, 0.3, 0.7, 1.0):
        selection = tuple(factor for factor in factors.errors if random.random() < share)
        saved.write_text(run.file_text(selection, tmp_path))
        scenario = load(str(saved))
        left = Factors({}, scenario)
        assert list(map(left.table, left.errors)) == list(map(factors.table, selection))
        kept = factors.kept_errors(selection)
        assert scenario.boards == factors.hardware.in_scenario(run.scenario, kept).boards
        if share == 0.3:
            outcome = run.repeat(selection)
            assert outcome is not None
            assert outcome.state_sha256 == decmesh.run(saved).ticks.state_sha256
