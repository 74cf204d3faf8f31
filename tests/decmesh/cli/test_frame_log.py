"""`decmesh log --frames` on finished recordings, and its choice of a running robot."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from decmesh.cli import running_recording
from decmesh.failure import FailedError
from decmesh.launch import rigs
from decmesh.scenario.load import load
from plant_server.spool.spool import SpoolWriter
from protocol.process.exit_codes import ExitCode
from tests.commands import TIMEOUT_S, decmesh
from tests.decmesh.spools import native_spool, run_to_spool
from tests.recorded import write_mcap

pytestmark = pytest.mark.slow

RELEASED = Path(__file__).parents[2] / "compatibility/recordings"
RULE = """
from pathlib import Path
from decmesh import Candidate, Vote

Path(__file__).with_name("executed").touch()

class Rule:
    def __init__(self, config):
        self.board = config.index

    def vote(self, now):
        return Vote(Candidate(0.5, 2), enabled=self.board == 2, payload=(self.board, 1.25))
"""


def write_spool(spool, path):
    path.parent.mkdir(exist_ok=True)
    with SpoolWriter(path, spool.scenario, spool.facts) as writer:
        for record in spool.ticks:
            writer.append(record, None)


@pytest.fixture(scope="module")
def recording(tmp_path_factory):
    path = tmp_path_factory.mktemp("frames") / "run.mcap"
    faults = "link.loss=0.2", "link.jitter_ms=1", "election.rounds=6"
    write_mcap(native_spool("paper", "run.duration_s=2", "run.tick_ms=0.5", *faults), path)
    return path


def test_text_and_json_describe_the_same_frames(recording):
    options = "log", recording, "--frames", "--joint", "hip", "--start", "0.1s", "--end", "120ms"
    frames = json.loads(decmesh(*options, "--json").stdout)["frames"]
    assert [frame["tick"] for frame in frames] == sorted([*range(200, 240)] * 2)
    assert {frame["status"] for frame in frames} == {"delivered", "late", "lost"}
    for line, frame in zip(decmesh(*options).stdout.splitlines(), frames, strict=True):
        time_s, _, sender, _, receiver, status, *_ = line.split()
        assert float(time_s) == frame["time_s"] == pytest.approx(frame["tick"] * 0.0005)
        assert (sender, receiver, status) == (frame["sender"], frame["receiver"], frame["status"])
        assert f"round {frame['vote']['round']}: {frame['vote']['candidate']} " in line
        assert status != "late" or f" by {frame['late_ticks'] / 2:g} ms" in line


@pytest.mark.parametrize(("start", "has_warm_up"), [([], True), (["--start", "0s"], False)])
def test_any_start_omits_the_warm_up(recording, start, has_warm_up):
    result = decmesh("log", recording, "--frames", "--json", "--end", "1ms", *start)
    assert (json.loads(result.stdout)["frames"][0]["tick"] < 0) == has_warm_up


def test_an_empty_selection_is_valid_json_with_a_note(recording):
    result = decmesh("log", recording, "--frames", "--json", "--start", "1min")
    assert (result.returncode, json.loads(result.stdout)) == (ExitCode.OK, {"frames": []})
    assert "no link frames" in result.stderr


@pytest.mark.parametrize("options", [(), ("--json",)])
def test_reading_ends_with_the_reader_of_the_output(recording, tmp_path, options):
    """The end of the file is damaged, so a command that reads on reports an error."""
    damaged = tmp_path / "run.mcap"
    damaged.write_bytes(recording.read_bytes()[: recording.stat().st_size // 2])
    command = [sys.executable, "-m", "decmesh", "log", damaged, "--frames", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert b"ankle" in process.stdout.readline() + process.stdout.readline()
        process.stdout.close()
        assert (process.wait(TIMEOUT_S), process.stderr.read()) == (ExitCode.OK, b"")
    assert decmesh("log", damaged, "--frames", *options).returncode == ExitCode.BAD_INPUT


@pytest.mark.parametrize("name", ["b96ceff/realtime", "f50a14a/realtime.spool"])
def test_a_realtime_run_is_rejected_in_one_line(name):
    result = decmesh("log", RELEASED / name, "--frames", "--json")
    assert (result.returncode, result.stdout) == (ExitCode.BAD_INPUT, "")
    (line,) = result.stderr.splitlines()
    assert "realtime run" in line


def test_a_custom_rule_is_not_executed_and_its_payload_is_shown(tmp_path):
    (tmp_path / "marking_rule.py").write_text(RULE)
    (file := tmp_path / "robot.toml").write_text('extends = "paper"\n')
    settings = ["election.protocol=marking_rule:Rule", "run.duration_s=0.02"]
    spool = run_to_spool(load(str(file), settings))
    write_spool(spool, tmp_path / "run.spool")
    write_mcap(spool, tmp_path / "run.mcap")
    (tmp_path / "executed").unlink()
    for name in ("run.spool", "run.mcap"):
        printed = decmesh("log", name, "--frames", "--start", "1ms", cwd=tmp_path).stdout
        assert printed.splitlines()[1].endswith("round 1: hip 0.5 rad, payload 1 1.25")
    assert not (tmp_path / "executed").exists()


@pytest.fixture
def running(tmp_path, monkeypatch):
    """The folders of the robots that count as running. The working folder is empty."""
    folders = []
    monkeypatch.setattr(rigs, "running", lambda: [{"run": os.fspath(run)} for run in folders])
    monkeypatch.setattr(running_recording, "WRITE_WITHIN_S", 0.0)
    (tmp_path / "here").mkdir()
    monkeypatch.chdir(tmp_path / "here")
    return folders


def test_the_default_is_the_latest_run_or_else_the_only_running_robot(running, tmp_path, capsys):
    spool = native_spool("paper", "run.duration_s=0.02")
    for name in ("first", "second"):
        write_spool(spool, tmp_path / name / "run.spool")
    running.append(tmp_path / "first")
    assert running_recording.current_recording(None).name == str(tmp_path / "first/run.spool")
    running.append(tmp_path / "second")
    with pytest.raises(FailedError, match=r"first.*second"):
        running_recording.current_recording(None)
    write_spool(spool, Path("local/run.spool"))
    assert running_recording.current_recording(None).name == "local/run.spool"
    assert str(tmp_path / "second") in capsys.readouterr().err


def test_a_robot_that_has_no_tick_yet_is_not_called_invalid(running, tmp_path):
    write_spool(native_spool()._replace(ticks=[]), tmp_path / "run/run.spool")
    running.append(tmp_path / "run")
    with pytest.raises(FailedError, match="has not completed a tick"):
        running_recording.current_recording(tmp_path / "run")
