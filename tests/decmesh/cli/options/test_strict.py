"""Warnings and failed runs reach the output and the exit code of every command."""

import csv
import json

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

pytestmark = pytest.mark.slow

SHORT = ("--set", "run.duration_s=0.15")
"""Too short for a hip without torque to collapse."""
RAISING_SERVO = """
class Servo:
    def __init__(self, config):
        self.broken = config.gains.kd_nm_s_rad < 10

    def torque_nm(self, seen):
        if self.broken:
            raise ValueError("too little damping")
        return 0.0
"""
KD = "board.hip.servo.kd_nm_s_rad"


def raising_scenario(folder, base="paper"):
    (folder / "raising.py").write_text(RAISING_SERVO)
    (folder / "s.toml").write_text(f'extends = "{base}"\n[controller]\nhip = "raising:Servo"\n')
    return str(folder / "s.toml")


@pytest.mark.parametrize(
    ("command", "options", "code"),
    [
        (("run", "paper", "--twin"), ("--strict",), ExitCode.OK),
        (("run", "paper", "--twin"), ("--set", "link.delay_ms=2"), ExitCode.OK),
        (("run", "paper", "--twin"), ("--set", "link.delay_ms=2", "--strict"), ExitCode.WARNED),
        (
            ("study", "paper"),
            ("--vary", "link.delay_ms=0,2", "--measure=agreed", "--strict"),
            ExitCode.WARNED,
        ),
    ],
)
def test_strict_turns_a_warning_into_an_exit_code(tmp_path, command, options, code):
    assert decmesh(*command, *SHORT, *options, cwd=tmp_path).returncode == code


def test_a_fault_keeps_its_exit_code_and_is_printed_once(tmp_path):
    options = ("--twin", "--strict", *SHORT, "--set", f"{KD}=5")
    process = decmesh("run", raising_scenario(tmp_path), *options, cwd=tmp_path)
    assert process.returncode == ExitCode.FAULTED
    figures, _, verdict = process.stdout.partition("Verdict")
    assert (figures + process.stderr).count("hip failed at") == 1
    assert "FAIL: hip failed at" in verdict


def test_a_study_marks_a_controller_fault_and_excludes_it(tmp_path):
    options = ("--vary", f"{KD}=5,20", "--measure", "energy_j", "--json", "--out", "out", *SHORT)
    process = decmesh("study", raising_scenario(tmp_path), *options, cwd=tmp_path)
    failed, healthy = json.loads(process.stdout)["groups"]
    assert (failed["complete"], failed["failed"], failed["spreads"]["energy_j"]) == (0, 1, None)
    assert (healthy["complete"], healthy["failed"]) == (1, 0)
    assert "too little damping" in process.stderr
    row = next(csv.DictReader((tmp_path / "out/runs.csv").read_text().splitlines()))
    assert row["ending"] == "failed"
    assert "controller-fault" in row["verdicts"]
    assert "too little damping" in row["failure"]


def test_an_optimisation_of_failing_runs_has_no_result(tmp_path):
    options = ("--vary", f"{KD}=1:9", "--optimise", "energy_j", "--samples", "5", *SHORT)
    process = decmesh(
        "study", raising_scenario(tmp_path), *options, "--json", "--out", "out", cwd=tmp_path
    )
    assert process.returncode == ExitCode.FAULTED
    assert json.loads(process.stdout)["best"] is None
    assert not (tmp_path / "out/best.toml").exists()
