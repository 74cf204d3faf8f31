"""Repeats leave a run's outputs as that run wrote them, and undo the work of no other writer."""

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from decmesh import run
from decmesh.isolation.run_outputs import RunOutputs, restored
from decmesh.scenario.load import load
from decmesh.scenario.user_code.named_paths import named_paths
from tests.commands import decmesh
from tests.decmesh.emulation import needs_linux

pytestmark = [pytest.mark.slow, needs_linux("forks")]
TICKS = 200
RUN_LOG = f"{TICKS - 1}\n"
SCENARIO = 'extends = "paper"\nrun = { duration_s = 1, tick_ms = 5 }\n'
LAW = """
import ctypes, os, time

def write(path, text):
    libc = ctypes.CDLL(None)  # Like a native library, it passes Python's file functions.
    descriptor = libc.creat(os.fsencode(path), 0o644)
    os.write(descriptor, f"{{text}}\\n".encode())
    os.close(descriptor)

class Law:
    def __init__(self, config, log={log!r}):
        self.log = log

    def torque_nm(self, seen):
        if seen.tick % 100 == 99:
            write(self.log, seen.tick)
            {action}
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s)
"""
PROGRAM = """
import json, os, sys, time

for line in sys.stdin:
    message, reply = json.loads(line), {}
    if message["type"] == "tick":
        load, angle_rad = message["supported"], message["controlled"]["rad"]
        weight_nm = load["mass_kg"] * 9.81 * load["x_m"]
        reply = {"torque_nm": -(weight_nm + 60 * angle_rad + 20 * message["rate_rad_s"])}
        if (tick := message["tick"]) % 100 == 99:
            with open(sys.argv[1], "w") as log:
                print(tick, file=log)
            time.sleep(0.1 if "--slow" in sys.argv else 0)
    print(json.dumps(reply), flush=True)
if tick >= 200:  # A buffered log is written after the end of the input.
    time.sleep(0.1)
    with open(sys.argv[1], "w") as log:
        print(tick, file=log)
"""


@pytest.fixture(autouse=True)
def log(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    monkeypatch.setenv("DECMESH_CACHE", str(tmp_path / "cache"))
    return tmp_path.resolve() / "hip.log"


def write_law(log, action="pass"):
    Path("law.py").write_text(LAW.format(log=str(log), action=action))
    Path("robot.toml").write_text(f'{SCENARIO}board.hip.controller = "law:Law"\n')


def write_program(arguments):
    Path("agent.py").write_text(PROGRAM)
    table = f'controller = "program:Program"\nparams.command = "{{python}} agent.py {arguments}"'
    Path("robot.toml").write_text(f"{SCENARIO}[board.hip]\n{table}\n")


def command(*arguments):
    done = decmesh(arguments[0], "robot.toml", *arguments[1:], cwd=Path.cwd())
    assert done.returncode == 0, done.stdout + done.stderr


def plain_run():
    command("run", "--twin", "--no-mcap", "--out", "out")
    assert json.loads(Path("out/summary.json").read_text())["status"] == "pass"


def api_run():
    run("robot.toml")


@pytest.mark.parametrize("start", [plain_run, api_run])
def test_a_native_log_is_restored_and_an_edited_input_is_not(log, start):
    (gains := log.with_name("gains.txt")).write_text("first\n")
    write_law(log, f"seen.tick > {TICKS} and write({str(gains)!r}, 'edited')")
    start()
    assert (log.read_text(), gains.read_text()) == (RUN_LOG, "edited\n")


def test_an_input_of_python_keeps_edits_during_both_the_run_and_the_repeat(log):
    (gains := log.with_name("gains.txt")).touch()
    write_law(log, f"open({str(gains)!r}).close(); write({str(gains)!r}, seen.tick)")
    plain_run()
    assert (log.read_text(), int(gains.read_text()) > TICKS) == (RUN_LOG, True)


def test_a_class_without_a_file_has_its_log_restored(log):
    exec(LAW.format(log=str(log), action="pass"), cell := {"__name__": "__main__"})  # noqa: S102
    Path("robot.toml").write_text(SCENARIO)
    run("robot.toml", set={"board.hip.controller": cell["Law"]})
    assert log.read_text() == RUN_LOG


@pytest.mark.parametrize("gate", ["run --twin --no-mcap --strict", "test --workers 1", "explain"])
def test_a_gate_restores_the_log_of_a_program(log, gate):
    write_program("../hip.log")
    command(*gate.split())
    assert log.read_text() == RUN_LOG


def test_the_trials_of_a_claim_leave_the_log_of_the_own_run(log):
    write_law(log)
    with Path("robot.toml").open("a") as file:
        file.write('tolerate.unplug = "5s"\n')  # A false claim needs few trials.
    done = decmesh("test", "robot.toml", "--workers", "2", cwd=Path.cwd())
    assert (done.returncode, "unplug" in done.stdout, log.read_text()) == (24, True, RUN_LOG)


@pytest.mark.parametrize(
    "arguments",
    [
        ["-m", "decmesh", "run", "robot.toml", "--twin", "--no-mcap", "--strict"],
        ["-m", "decmesh", "test", "robot.toml", "--workers", "1"],
        ["-c", "import decmesh; decmesh.run('robot.toml', follow_up=True)"],
    ],
    ids=["run", "test", "api"],
)
def test_ctrl_c_during_the_follow_up_restores_the_log(log, arguments):
    write_program(f"{log} --slow")
    with subprocess.Popen([sys.executable, *arguments], start_new_session=True) as process:
        while not (log.exists() and int(log.read_text() or 0) > TICKS):
            assert process.poll() is None
            time.sleep(0.02)
        os.killpg(process.pid, signal.SIGINT)
    time.sleep(0.3)  # A program that was still running would now have written.
    assert (process.returncode != 0, log.read_text()) == (True, RUN_LOG)


def test_stress_keeps_a_native_log_in_the_working_folder():
    write_law("hip.log")
    Path("hip.log").write_text("earlier")
    command("stress", "--rows", "cut knee-hip", "--runs", "4", "--workers", "1")
    assert Path("hip.log").read_text() == "earlier"


def test_stress_judges_the_code_as_it_runs_in_the_real_folder():
    write_law("hip.log", "assert os.path.islink('.hidden')")  # It holds only in a scratch copy.
    Path(".hidden").mkdir()
    done = decmesh("stress", "robot.toml", "--rows", "cut knee-hip", "--runs", "4", cwd=Path.cwd())
    assert (done.returncode, "AssertionError" in done.stdout + done.stderr) == (24, True)


def test_the_results_of_a_run_that_starts_meanwhile_stay(log):
    log.write_text("first")
    with restored([log]), RunOutputs([log]).own_run():
        log.write_text("first, second")
    assert log.read_text() == "first, second"


def test_the_results_of_a_run_that_is_still_active_stay(log):
    log.write_text("first")
    other = f"with RunOutputs([Path({str(log)!r})]).own_run(): input('\\n')"
    code = f"from decmesh.isolation.run_outputs import Path, RunOutputs\n{other}"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", code], **pipes) as process:
        process.stdout.readline()
        with restored([log]):
            log.write_text("first, second")
        process.communicate(b"\n")
    assert log.read_text() == "first, second"


def test_the_cache_keeps_the_replaced_version(log, tmp_path):
    log.write_text("run")
    with restored([log]):
        log.write_text("repeat")
    kept = [file.read_text() for file in tmp_path.glob("cache/**/replaced.log")]
    assert (log.read_text(), kept) == ("run", ["repeat"])


def test_a_database_with_an_open_journal_is_not_restored(log):
    log.write_text("run")
    with restored([log]):
        log.write_text("repeat")
        log.with_name("hip.log-wal").touch()
    assert log.read_text() == "repeat"


def test_only_paths_that_leave_a_scratch_copy_are_named(log):
    write_law("../a.csv", "'.logs/b', '~/c.h5', 'logs/d.csv', './e.csv', '/dev/stdout'")
    paths = named_paths(load("robot.toml", [f'board.hip.params.log="{log}"']))
    assert [path.name for path in paths] == ["hip.log", "a.csv", "b", "c.h5"]
