"""The files that a user hands on contain neither the home folder nor a password."""

import json
import os
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import psutil
import pytest
from mcap.reader import make_reader

from decmesh.recording.judged_spool import has_judged_spool
from plant_server.spool.chunks import read_chunks
from plant_server.spool.spool import chunk_records, read_spool
from protocol.process.exit_codes import ExitCode
from tests.system.rig import eventually

pytestmark = pytest.mark.slow

USER = "j.doe"
DECMESH = (sys.executable, "-m", "decmesh")
PROJECT = {
    "law.py": """
from pathlib import Path

class Law:
    def __init__(self, config):
        self.gain = float(Path(__file__).with_name("gain.txt").read_text())

    def torque_nm(self, seen):
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + self.gain * seen.error_rad + 20 * seen.rate_rad_s)

class Broken(Law):
    def torque_nm(self, seen):
        return float(Path(__file__).with_name("absent.txt").read_text())
""",
    "hip_board.py": (Path(__file__).parents[3] / "deploy/boards/hip_board.py").read_text(),
    "gain.txt": "60",
    "servo.c": """
#include "decmesh_servo.h"

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  (void)config;
  return -(seen->gravity_nm_rad * seen->sway_rad + seen->kp_nm_rad * seen->error_rad +
           seen->kd_nm_s_rad * seen->rate_rad_s);
}
""",
    "agent.py": """
import json, sys

for line in sys.stdin:
    seen, reply = json.loads(line), {}
    if seen["type"] == "tick":
        if sys.argv[1:]:
            open(__file__ + ".absent")
        load, gains = seen["supported"], seen["gains"]
        pd_nm = gains["kp_nm_rad"] * seen["error_rad"] + gains["kd_nm_s_rad"] * seen["rate_rad_s"]
        reply = {"torque_nm": -(load["mass_kg"] * 9.81 * load["x_m"] + pd_nm)}
    print(json.dumps(reply), flush=True)
""",
    "trace.csv": "time_s,delay_ms,loss\n0,1,0\n0.05,2,0\n",
    "python.toml": """
extends = "paper"
run = { duration_s = 0.2, tick_ms = 5 }
board.hip.controller = "law:Law"
""",
    "robot.toml": """
extends = "python.toml"
board.ankle.controller = "servo.c:torque_nm"
board.knee = { controller = "program:Program", params = { command = "python3 agent.py" } }
""",
    "broken.toml": """
extends = "python.toml"
board.hip.controller = "law:Broken"
board.knee = { controller = "program:Program", params = { command = "python3 agent.py fail" } }
""",
    "external.toml": """
extends = "paper"
board.hip.command = ["{python}", "{here}/hip_board.py", "{board}"]
""",
}


@pytest.fixture
def project(tmp_path, monkeypatch):
    folder = tmp_path / "home" / USER / "robot"
    folder.mkdir(parents=True)
    for name, text in PROJECT.items():
        (folder / name).write_text(text)
    monkeypatch.chdir(folder)
    monkeypatch.setenv("HOME", str(folder.parent))
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path / "runtime"))
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[3]), prepend=os.pathsep)
    (tmp_path / "runtime").mkdir(mode=0o700)
    return folder


def decmesh(line):
    words = map(os.path.expanduser, shlex.split(line))
    return subprocess.run([*DECMESH, *words], capture_output=True, text=True, check=False)


def content(file):
    """Return the content of a file, with that of a recording decompressed."""
    with file.open("rb") as stream:
        if file.suffix == ".spool":
            return repr([list(chunk_records(chunk)) for chunk in read_chunks(stream)]).encode()
        if file.suffix != ".mcap":
            return stream.read()
        reader = make_reader(stream)
        messages = [message.data for *_, message in reader.iter_messages()]
        others = [*reader.iter_metadata(), *reader.iter_attachments()]
        return b"".join(messages) + repr(others).encode()


def files_with(text, folder):
    files = [file for file in folder.rglob("*") if file.is_file()]
    assert files
    return [str(file) for file in files if text.encode() in content(file)]


COMMANDS = {
    "processes": [
        "run robot.toml --link-trace trace.csv --out OUT/run --junit OUT/junit.xml",
        "report OUT/run",
        "export OUT/run",
        "save OUT/run",
    ],
    "errors": ["run broken.toml --twin --no-mcap --report --out OUT/run --junit OUT/junit.xml"],
    "test": ["test robot.toml --workers 1 --out OUT/test --junit OUT/junit.xml"],
    "failed test": ["test broken.toml --workers 1 --out OUT/test --junit OUT/junit.xml"],
    "study": ["study robot.toml --vary run.seed=1,2 --workers 1 --out OUT/study"],
    "stress": ["stress robot.toml --runs 18 --only table --workers 1 --out OUT/stress"],
    "explain": ["run broken.toml --twin --out OUT/run", "explain OUT/run --runs 3 --controllers ."],
    "typed paths": [
        "test ~/robot/broken.toml --workers 1 --out ~/robot/OUT/test --junit OUT/test.xml",
        "run ~/robot/broken.toml --twin --report --out ~/robot/OUT/run --junit OUT/run.xml",
        "study ~/robot/broken.toml --seeds 2 --workers 1 --out ~/robot/OUT/s --junit OUT/s.xml",
        "stress ~/robot/broken.toml --workers 1 --out ~/robot/OUT/stress --junit OUT/stress.xml",
        "explain ~/robot/broken.toml --runs 3 --out ~/robot/OUT/explained.toml",
    ],
    "deploy": ["deploy python.toml --to OUT/hosts"],
}


@pytest.mark.parametrize("lines", COMMANDS.values(), ids=COMMANDS)
def test_no_output_names_the_home_folder(project, lines):
    for line in lines:
        done = decmesh(line)
        assert done.returncode not in (1, ExitCode.BAD_INPUT), done.stderr
    assert files_with(USER, project / "OUT") == []


def test_a_moved_run_finds_its_code(project, tmp_path):
    assert decmesh("run robot.toml --twin --out first").returncode == ExitCode.OK
    moved = (project / "first").rename(tmp_path / "moved")
    earlier = tmp_path / "earlier.json"
    earlier.write_text((moved / "scenario.json").read_text().replace("{home}", str(project.parent)))
    assert decmesh(f"replay {moved} --controllers .").returncode == ExitCode.OK
    assert decmesh(f"save {moved} --out saved.toml").returncode == ExitCode.OK
    expected = json.loads((moved / "summary.json").read_text())["state_sha256"]
    for source in (moved / "scenario.json", earlier, "saved.toml"):
        assert json.loads(decmesh(f"run {source} --twin --json").stdout)["state_sha256"] == expected


@pytest.mark.parametrize("stop", [signal.SIGINT, signal.SIGKILL])
def test_no_password_outlives_a_run(project, tmp_path, stop):
    config, runtime = project / "out/hip.board.json", tmp_path / "runtime"
    with psutil.Popen([*DECMESH, "run", "external.toml", "--pace=1", "--out=out"]) as launcher:
        try:
            assert decmesh("status --wait --timeout 30").returncode == ExitCode.OK
            session = json.loads(Path(json.loads(config.read_text())["session"]).read_text())
            children = launcher.children()
        finally:
            launcher.send_signal(stop)
    psutil.wait_procs(children, timeout=10)
    password = session["transport"]["auth"]["usrpwd"]["password"]
    assert files_with(password, project) == files_with(USER, project) == []
    assert [
        file
        for file in runtime.rglob("*")
        if file.suffix in (".json", ".secret") and password in file.read_text()
    ] == []


@pytest.mark.parametrize("mode", ["--twin", "--pace=1"])
def test_a_killed_strict_run_keeps_its_options(project, mode):
    spool = project / "out/run.spool"
    options = [mode, "--duration=600", "--strict", "--allow=chatter", "--out=out"]

    def has_ticks():
        try:
            return any(record.tick > 0 for record in read_spool(spool).ticks)
        except OSError, ValueError:
            return False

    with psutil.Popen(
        [*DECMESH, "run", "paper", "--set=board.hip.controller=law:Law", *options]
    ) as launcher:
        try:
            eventually(has_ticks)
            children = launcher.children()
        finally:
            launcher.kill()
    psutil.wait_procs(children, timeout=10)
    assert read_spool(spool).facts["judging"] == {
        "strict": True,
        "allow": ["chatter"],
        "pending": True,
        "follows": True,
        "is_gate": True,
    }
    assert not has_judged_spool(project / "out")
    assert "without --strict" not in decmesh("recover out").stderr
    assert json.loads((project / "out/summary.json").read_text())["status"] != "pass"
