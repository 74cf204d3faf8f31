"""No command reports a pass if it is interrupted before its evidence is complete."""

import json
import re
import shlex
from pathlib import Path
from typing import NamedTuple

import pytest

from decmesh import load
from decmesh.cli.study_runner import open_study
from decmesh.studies.study.row_judgement import STATUS, study_status
from protocol.process.exit_codes import ExitCode
from protocol.process.shell import quote_path
from protocol.process.stop_signals import StoppedError
from tests.commands import decmesh
from tests.decmesh.emulation import needs_linux
from tests.interruptions import interrupting

ROBOT = """
extends = "paper"
run.duration_s = 3
event = [{at_s = 2.8, do = "loss", loss = 0.01, duration_s = 0.01}]
"""
"""It passes, but only after a follow-up."""
CLAIM = 'extends = "paper"\nrun.duration_s = 3\nrun.tick_ms = 5\ntolerate.loss = "1%"\n'
KILLED_LATER = """
import os

class Law:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        if seen.tick == 1500:
            os.kill(os.getpid(), 9)
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s)
"""
FOLLOW_UP = "decmesh.verdict.repeats.repeater.simulate_follow_up"
RESULT = "decmesh.sweep.journal.Journal.write"
BATCH = "decmesh.studies.study.run.Study.run"
LAUNCH = "decmesh.cli.recorded_run.run_scenario"
VERIFICATION = "decmesh.tuning.standing.Verification.__init__"
REPLAY = "decmesh.recording.replay.verification.regenerate"
CLAUSE = "decmesh.conformance.suite.ConformanceSuite._check"
STUDY = "study robot.toml --workers 1 --strict --measure energy_j --vary board.hip.link.mass_kg="
SEARCH = f"{STUDY}30:31 --optimise energy_j --samples 20"
ROOT = Path(__file__).parents[2]
URDF = ROOT / "deploy/examples/small.urdf"
RECORDING = ROOT / "tests/compatibility/recordings/40ebc62/elections"
IN_TEXT = r"^Verdict:? +INCONCLUSIVE"
IN_JSON = r'^  "status": "inconclusive"'
NOTHING = r"\A\Z"


class Case(NamedTuple):
    command: str
    function: str
    call: int
    """The call of the function before which Ctrl-C arrives, from 1."""
    output: str
    """A pattern that the standard output must contain."""


CASES = {
    "study-follow-up": Case(f"{STUDY}30,31", FOLLOW_UP, 2, IN_TEXT),
    "study-failure": Case(f"{STUDY}300,30", RESULT, 2, r"^Verdict: FAIL"),
    "optimise-between-batches": Case(SEARCH, BATCH, 2, IN_TEXT),
    "run-follow-up": Case("run robot.toml --twin --strict", FOLLOW_UP, 1, NOTHING),
    "paper": Case("paper --twin --set run.duration_s=0.3", LAUNCH, 2, IN_TEXT),
    "test-follow-up": Case("test robot.toml --workers 1 --json", FOLLOW_UP, 1, IN_JSON),
    "test-claim": Case("test claim.toml --workers 1", RESULT, 4, r"^INCONCLUSIVE:"),
    "stress": Case("stress claim.toml --workers 1 --tolerate loss=1%", RESULT, 4, "unconfirmed"),
    "explain-follow-up": Case("explain robot.toml", FOLLOW_UP, 1, NOTHING),
    "new": Case("new --out new.toml", VERIFICATION, 1, NOTHING),
    "import": Case(f"import {quote_path(URDF)} --out new.toml", VERIFICATION, 1, NOTHING),
    "tune": Case("tune robot.toml", "decmesh.tuning.lookahead.Lookahead.evaluate", 2, NOTHING),
    "replay": Case(f"replay {quote_path(RECORDING)}", REPLAY, 1, NOTHING),
    "conform": Case("conform true --joint hip --json", CLAUSE, 1, NOTHING),
    "check": Case("check paper --json", "decmesh.prediction.stability._margins", 1, NOTHING),
    "doctor": Case("doctor", "decmesh.cli.doctor_checks.clock", 1, NOTHING),
}


@needs_linux("the fork server")
@pytest.mark.slow
@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_an_interrupted_command_does_not_pass(case, tmp_path):
    (tmp_path / "robot.toml").write_text(ROBOT)
    (tmp_path / "claim.toml").write_text(CLAIM)
    environment = interrupting(case.function, case.call)
    done = decmesh(*shlex.split(case.command), cwd=tmp_path, env=environment)
    assert done.returncode == ExitCode.STOPPED, done.stderr
    assert "Traceback" not in done.stderr
    assert re.search(case.output, done.stdout, re.MULTILINE), done.stdout


@needs_linux("the fork server")
@pytest.mark.slow
def test_a_run_that_is_stopped_in_its_follow_up_is_recovered_with_its_options(tmp_path):
    command = "run paper --twin --strict --set run.duration_s=1 --loss 20% --out out"
    done = decmesh(*command.split(), cwd=tmp_path, env=interrupting(FOLLOW_UP, 1))
    summary = tmp_path / "out/summary.json"
    assert (done.returncode, summary.exists()) == (ExitCode.STOPPED, False)
    decmesh("recover", "out", cwd=tmp_path)
    assert json.loads(summary.read_text())["status"] == "fail"


def summary_in(folder):
    return json.loads((folder / "summary.json").read_text())


@needs_linux("the fork server")
@pytest.mark.slow
@pytest.mark.parametrize(
    ("robot", "recovered"),
    [
        ("paper", "pass"),
        ("paper --set board.*.initial_deg=0.1 --set board.ankle.servo.ki_per_s=4", "fail"),
        ("computed-torque", "inconclusive"),
    ],
)
def test_a_stopped_strict_run_is_inconclusive_until_it_is_followed_up(robot, recovered, tmp_path):
    command = f"run {robot} --twin --strict --duration 1 --out out"
    done = decmesh(*command.split(), cwd=tmp_path, env=interrupting(FOLLOW_UP, 1))
    assert (done.returncode, load(tmp_path / "out").status) == (ExitCode.STOPPED, "inconclusive")
    decmesh("recover", "out", cwd=tmp_path)
    assert summary_in(tmp_path / "out")["status"] == load(tmp_path / "out").status == recovered


@needs_linux("forks")
@pytest.mark.slow
def test_a_killed_follow_up_leaves_run_and_recording_inconclusive(tmp_path):
    (tmp_path / "law.py").write_text(KILLED_LATER)
    command = "run paper --twin --strict --duration 1 --set board.hip.controller=law:Law --out out"
    assert decmesh(*command.split(), cwd=tmp_path).returncode == ExitCode.INCONCLUSIVE
    assert summary_in(tmp_path / "out")["status"] == load(tmp_path / "out").status == "inconclusive"


def test_a_stop_outside_a_run_leaves_a_study_incomplete(tmp_path):
    with open_study("paper", [], tmp_path, "study", runs=1, workers=1) as study:
        raise StoppedError
    assert not study.complete


@pytest.mark.parametrize(
    ("runs", "stopped", "optimising", "expected"),
    [
        (["pass"], False, False, "pass"),
        (["pass"], False, True, "pass"),
        (["fail"], False, True, "fail"),
        (["pass"], True, False, "inconclusive"),
        (["pass", "fail"], True, False, "fail"),
        (["pass", "fail"], True, True, "inconclusive"),
    ],
)
def test_only_a_failure_decides_a_stopped_study(runs, stopped, optimising, expected):
    rows = [{STATUS: status} for status in runs]
    assert study_status(rows, stopped=stopped, optimising=optimising) == expected
