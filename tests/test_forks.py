"""Tests that the suite's fork servers are used, and only in place of an equivalent process."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.launch.programs import built_in_command
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import canonical
from tests.forks import ForkedProcess, popen

pytestmark = [pytest.mark.processes, pytest.mark.skipif(sys.platform != "linux", reason="Linux")]

TWIN = "decmesh.launch.twin_process"
PIPES = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def command(module, *arguments, settings=()):
    file = Path("scenario.json")
    file.write_bytes(canonical(load("paper", list(settings))))
    return built_in_command(module, *arguments, scenario=file)


def result_of(process):
    with process.stdin, process.stdout, process.stderr:
        return process.stdout.read(), process.stderr.read(), process.wait()


@pytest.mark.parametrize("arguments", [("module_agent", "toe"), ("plant_server", "--pace=x")])
def test_a_fork_has_the_output_and_exit_code_of_a_new_interpreter(arguments):
    argv = command(*arguments)
    fork = popen(argv, **PIPES)
    _, errors, code = result = result_of(fork)
    assert isinstance(fork, ForkedProcess)
    assert errors
    assert code != ExitCode.OK
    assert result == result_of(subprocess.Popen(argv, **PIPES))


@pytest.mark.parametrize(("options", "count"), [((), 4), (("--twin",), 1)])
def test_the_children_of_a_real_launcher_are_forks(options, count, monkeypatch):
    """A new option or variable of the launcher would otherwise slow down the suite unnoticed."""
    started = []

    def listed_popen(*arguments, **keywords):
        started.append(popen(*arguments, **keywords))
        return started[-1]

    monkeypatch.setattr("decmesh.child_processes.children.subprocess.Popen", listed_popen)
    result = CliRunner().invoke(app, ["run", "paper", "--duration", "5ms", *options])
    assert result.exit_code == ExitCode.OK, result.output
    assert [type(process) for process in started] == [ForkedProcess] * count


def test_a_fork_has_its_own_session_and_reports_the_signal_that_kills_it():
    argv = command(TWIN, "--spool=run.spool", settings=["run.duration_s=3600"])
    fork = popen(argv, **PIPES, start_new_session=True)
    fork.send_signal(signal.SIGSTOP)
    try:
        assert os.getsid(fork.pid) == fork.pid
        assert Path(psutil.Process(fork.pid).cwd()) == Path.cwd()
        with pytest.raises(subprocess.TimeoutExpired):
            fork.wait(0.01)
    finally:
        fork.kill()
    assert result_of(fork) == (b"", b"", -signal.SIGKILL)
    assert not psutil.pid_exists(fork.pid)


@pytest.mark.parametrize(
    "reason",
    [
        "realtime",
        "flag",
        "variable",
        "file",
        pytest.param("marker", marks=pytest.mark.interpreters),
    ],
)
def test_a_new_interpreter_starts_where_a_fork_could_differ(reason, monkeypatch):
    argv = command("module_agent", "toe", settings=["run.mode=realtime"] * (reason == "realtime"))
    if reason == "flag":
        argv.insert(1, "-B")
    elif reason == "variable":
        monkeypatch.setenv("PYTHONPATH", str(Path.cwd()))
    elif reason == "file":
        Path("random.py").touch()
    process = popen(argv, **PIPES)
    result_of(process)
    assert isinstance(process, subprocess.Popen)
