"""JSON programs in whole commands: processes, recordings, journals and consensus measurements."""

import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

import decmesh as api
from decmesh.scenario.load import load
from plant_server.spool.spool import recorded_scenario
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import canonical
from tests.commands import decmesh
from tests.decmesh.studies.without_figures import without_figures
from tests.module_agent.custom.programs import AS_RULE, COMMAND, ON_KNEE, project, running_in
from tests.system.rig import eventually

pytestmark = pytest.mark.slow


@pytest.fixture
def _in_unrelated_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Like `_in_empty_folder`, but the test's files stay outside the working folder."""
    (folder := tmp_path / "unrelated").mkdir()
    monkeypatch.chdir(folder)


def state_hash(folder: Path) -> str:
    return json.loads((folder / "summary.json").read_bytes())["state_sha256"]


@pytest.mark.processes
def test_processes_move_the_robot_as_an_in_process_run_does(tmp_path: Path):
    file, faults = project(tmp_path, ON_KNEE + AS_RULE), {"link.loss": 0.2}
    in_processes = api.run(file, set=faults, processes=True, follow_up=False)
    assert not in_processes.summary["faults"]
    assert in_processes.ticks.state_sha256 == api.run(file, set=faults).ticks.state_sha256
    eventually(lambda: not running_in(tmp_path))


def test_a_recording_starts_its_program_only_from_a_trusted_scenario(tmp_path: Path):
    file, run, mark = project(tmp_path / "project"), tmp_path / "run", tmp_path / "started"
    (file.parent / "start.sh").write_text(f"touch '{mark}'; exec '{sys.executable}' -IS agent.py")
    file.write_text(file.read_text().replace(COMMAND, f"sh '{file.parent}/start.sh'"))
    assert decmesh("run", file, "--twin", "--out", run).returncode == ExitCode.OK
    mark.unlink()
    assert "not verified" in decmesh("replay", run, cwd=file.parent).stdout
    assert decmesh("save", run).returncode == ExitCode.OK
    api.load(run)._analysis.measure("astray_deg")  # It simulates the recorded scenario.
    untrusted = project(tmp_path / "other").parent
    assert decmesh("replay", run, "--controllers", untrusted).returncode != ExitCode.OK
    assert not mark.exists()
    replay = decmesh("replay", run, "--controllers", file.parent)
    assert (replay.returncode, mark.exists()) == (ExitCode.OK, True)
    assert "not verified" not in replay.stdout
    decmesh("run", run / "saved.toml", "--twin", "--out", tmp_path / "again", cwd=untrusted)
    assert state_hash(tmp_path / "again") == state_hash(run)


def test_a_forged_recording_cannot_supply_a_folder(tmp_path: Path):
    scenario = recorded_scenario(canonical(load(str(project(tmp_path)))))
    assert [*scenario.rig.sources.values()] == ["program"]


@pytest.mark.usefixtures("_in_unrelated_folder")
def test_an_edit_repeats_the_runs_of_a_journal(tmp_path: Path):
    """The command names only a wrapper, and the project moves with its journal."""
    file = project(tmp_path / "a", ON_KNEE.replace(COMMAND, "sh start"))
    (file.parent / "start").write_text(f"exec '{sys.executable}' lib/agent.py")
    (file.parent / "lib").mkdir()
    (file.parent / "agent.py").rename(file.parent / "lib/agent.py")

    def repeats_run(folder: Path) -> bool:
        journal = folder / "out/runs.jsonl"
        before = journal.read_text() if journal.exists() else ""
        options = "--vary", "board.knee.params.kp=300", "--workers", "1", "--out", folder / "out"
        result = without_figures("study", folder / "robot.toml", *options, "--measure=energy_j")
        assert result.exit_code == ExitCode.OK, result.stderr
        return journal.read_text() != before

    (file.parent / "gains").write_text("300")
    (file.parent / "agent.log").write_text("first")
    assert repeats_run(file.parent)
    copy = shutil.copytree(file.parent, tmp_path / "b")
    (copy / "agent.log").write_text("second")
    assert not repeats_run(copy)
    (copy / "gains").write_text("-300")
    assert repeats_run(copy)
    with (copy / "lib/agent.py").open("a") as source:
        source.write("# An edit.\n")
    assert repeats_run(copy)


@pytest.mark.usefixtures("_in_unrelated_folder")
def test_the_own_run_of_a_test_is_never_reused(tmp_path: Path):
    """No journal watches the edited file, which is outside the program's folder."""
    file = project(tmp_path / "a", ON_KNEE.replace(COMMAND, "sh -c '. ../start'"))
    (tmp_path / "start").write_text(f"exec '{sys.executable}' -IS agent.py")
    assert decmesh("test", file, "--out", tmp_path / "out").returncode == ExitCode.OK
    (tmp_path / "start").write_text("exit 3")
    assert "exited with code 3" in decmesh("test", file, "--out", tmp_path / "out").stdout


def test_measure_consensus_takes_a_command_with_arguments(tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    project(tmp_path / "my lib")
    protocols = [
        "max-consensus",
        "program:Program/command={python} 'my lib/agent.py'/unused=1",
        """program:Program/command="{python} 'my lib/agent.py' a,b/c=d\"""",
    ]
    table = api.measure_consensus(
        boards=3, graph="line", loss=0.3, epochs=30, protocol=protocols, workers=1
    )
    assert [row["protocol"] for row in table] == protocols
    assert len({(row["agreed_epochs"], row["enabled_1"]) for row in table}) == 1


OWNER = """
import pathlib, sys
from protocol.process.line_process import LineProcess
process = LineProcess(["sh", "start.sh"], pathlib.Path(sys.argv[1]))
print(process.exchange(b"", 60.0), flush=True)
sys.stdin.read()
"""


@pytest.mark.skipif(sys.platform != "linux", reason="needs a subreaper")
@pytest.mark.parametrize("ending", ["exit", "kill", "kill group"])
def test_no_descendant_outlives_the_owner(tmp_path: Path, ending):
    """The descendants ignore their input and SIGTERM, and one is a daemon in its own session."""
    (tmp_path / "start.sh").write_text(
        "trap '' TERM HUP\n(setsid sleep 600 &)\nsleep 600 &\necho started\nwhile :; do :; done\n"
    )
    argv, pipe = [sys.executable, "-W", "error", "-c", OWNER, tmp_path], subprocess.PIPE
    with subprocess.Popen(argv, stdin=pipe, stdout=pipe, stderr=pipe, process_group=0) as owner:
        assert b"started" in owner.stdout.readline()
        assert len(running_in(tmp_path)) == 3
        if ending != "exit":
            os.kill(owner.pid if ending == "kill" else -owner.pid, signal.SIGKILL)
        assert owner.communicate()[1] == b""
    eventually(lambda: not running_in(tmp_path))


@pytest.mark.processes
def test_a_run_names_a_program_that_hangs_and_ends_it_with_the_launcher(tmp_path: Path):
    hang = ', fails_at = "tick", failure = "while True: pass" }'
    file = project(tmp_path / "project", ON_KNEE.replace(" }", hang))
    argv = [sys.executable, "-m", "decmesh", "run", file, "--twin", "--out", tmp_path / "run"]
    with subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as launcher:
        line = next(line for line in launcher.stderr if b"tick 0" in line)
        launcher.kill()
    assert b"knee: stuck in tick 0, in the program '{python} -IS agent.py'" in line
    eventually(lambda: not running_in(file.parent))
