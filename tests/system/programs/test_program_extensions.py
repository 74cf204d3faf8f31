"""The processes of an external program restart for each further stage of the follow-up."""

import re
import time
from pathlib import Path

import psutil
import pytest

import decmesh as api
from decmesh.acceptance import process_run
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.verdict.rules import durations
from protocol.process.stop_signals import StoppedError
from tests.system.external_boards import BUILT_IN
from tests.system.programs.test_rejected_frames import FAULTY_HIP, TEXTS

pytestmark = [pytest.mark.processes, pytest.mark.slow]

SHORT = {"run.duration_s": 1, "run.tick_ms": 5}
UNSTABLE = {"board.*.initial_deg": 0.0, "board.ankle.initial_deg": -1.0}
UNSTABLE |= {"board.ankle.servo.ki_per_s": 2.7, "allow": ["sole-exceeded"]}


@pytest.fixture
def runs(monkeypatch):
    """The trajectories of the finished runs in processes, before they are cut."""
    found, run_stage = [], process_run.run_stage

    def watched(scenario, folder, *options):
        code = run_stage(scenario, folder, *options)
        found.append(collect(RecordSource(Path(folder))).trajectory)
        return code

    monkeypatch.setattr(process_run, "run_stage", watched)
    return found


@pytest.fixture
def short_stages(monkeypatch):
    """Stages that end in the ticks 400, 600, 1000, 1800 and 3400. None shows a settled sway."""
    monkeypatch.setattr(durations, "FOLLOW_UP_S", 1.0)
    monkeypatch.setattr(durations, "TAIL_S", 1.0)


def assert_all_ended(output):
    pids = [int(pid) for pid in re.findall(r"\(pid (\d+)\)", output)]
    assert pids
    assert len(pids) % 4 == 0
    assert not any(map(psutil.pid_exists, pids))


def test_a_growing_sway_fails_as_in_process_and_the_boards_then_end(tmp_path, runs, capfd):
    (expected,) = api.test("paper", set=SHORT | UNSTABLE, out=tmp_path / "a", workers=1).checks
    settings = SHORT | UNSTABLE | {"board.hip.command": BUILT_IN}
    result = api.test("paper", set=settings, out=tmp_path / "b")
    (check,) = result.checks
    assert (check.status, check.reasons) == ("fail", expected.reasons)
    assert "40 s longer" in check.message
    assert [run.ticks for run in runs] == [run.scenario.run.ticks for run in runs]
    assert [run.ticks * run.tick_s for run in runs] == pytest.approx([21, 41])
    assert "restarted for 41 s" in " ".join(result.notes)
    output = capfd.readouterr().err
    assert "stopped" not in output
    assert_all_ended(output)


@pytest.mark.usefixtures("short_stages")
@pytest.mark.parametrize("error", ["exit", "sign"])
def test_an_error_in_the_added_time_leaves_the_verdict(tmp_path, runs, error):
    settings = SHORT | {"board.hip.command": [*FAULTY_HIP, f"{error}@700"]}
    result = api.test("paper", set=settings, out=tmp_path)
    assert result.status == "pass"
    assert "hip failed at 3.5" in " ".join(result.notes)
    assert error == "exit" or TEXTS[error] in " ".join(result.notes)
    assert [run.ticks for run in runs[:2]] == [400, 600]
    assert "restarted for 3 s, then 5 s" in " ".join(result.notes)


@pytest.mark.usefixtures("short_stages")
@pytest.mark.parametrize("is_time_limit", [True, False])
def test_a_stop_in_the_added_time_ends_the_processes(tmp_path, monkeypatch, capfd, is_time_limit):
    counted, monotonic = [], time.monotonic

    class Clock:
        @staticmethod
        def monotonic():
            if sum(counted) > 1000 and not is_time_limit:
                raise StoppedError
            return monotonic() + 1e6 * (sum(counted) > 1000)

    monkeypatch.setattr(process_run, "count_ticks", counted.append)
    monkeypatch.setattr(process_run, "time", Clock)
    settings = SHORT | {"board.hip.command": BUILT_IN}
    if is_time_limit:
        result = api.test("paper", set=settings, time_s=1e5, out=tmp_path)
        assert result.status == "inconclusive"
        assert "time limit" in result.checks[0].message
    else:
        with pytest.raises(StoppedError):
            api.test("paper", set=settings, time_s=1e5, out=tmp_path)
    assert_all_ended(capfd.readouterr().err)
