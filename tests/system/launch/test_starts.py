"""Starts of whole commands: several at once, on a taken port, and after a failure."""

import json
import os
import re
import socket
from concurrent.futures import ThreadPoolExecutor

import psutil
import pytest

from decmesh.launch.processes import LaunchWatch, Processes
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import StoppedError, signals_deferred
from tests.commands import decmesh
from tests.system.rig import TIMEOUT_S, eventually, output_of

SHORT = "--set=run.duration_s=0.02"
MOVED = "is in use; this robot uses"


def test_runs_with_separate_runtime_folders_all_get_ports(tmp_path):
    port = f"--set=rig.base_port={24_000 + os.getpid() % 20 * 128}"

    def run(job):
        (folder := tmp_path / str(job)).mkdir()
        env = {**os.environ, "XDG_RUNTIME_DIR": str(folder), "TMPDIR": str(folder)}
        return decmesh("run", "paper", SHORT, port, cwd=folder, env=env)

    assert run(0).returncode == ExitCode.OK  # The first command also starts the fork server.
    with ThreadPoolExecutor(3) as pool:
        for result in pool.map(run, (1, 2, 3)):
            assert result.returncode == ExitCode.OK, result.stderr


@pytest.mark.parametrize("is_stated", [False, True])
def test_only_a_move_off_a_stated_port_is_reported(make_rig, tmp_path, is_stated):
    make_rig()  # It or another robot now has the default port.
    stated = ["--set=rig.base_port=17700"] if is_stated else []
    result = decmesh("run", "paper", SHORT, *stated, "--out", tmp_path / "out")
    assert result.returncode == ExitCode.OK, result.stderr
    port = json.loads((tmp_path / "out/scenario.json").read_text())["rig"]["base_port"]
    assert (f"{MOVED} {port}\n" in result.stderr) == (is_stated and port != 17_700)


@pytest.mark.parametrize(
    ("command", "setting", "code"),
    [
        ("run", 'board.hip.command=["./not-built"]', ExitCode.BAD_INPUT),
        ("paper", 'board.hip.command=["./not-built"]', ExitCode.BAD_INPUT),
        ("run", 'board.hip.command=["false"]', ExitCode.PEER_LOST),
    ],
)
def test_a_failed_start_leaves_its_folder_empty_and_is_the_latest_run(
    tmp_path, command, setting, code
):
    scenario = ["paper"] if command == "run" else []
    result = decmesh(command, *scenario, "--set", setting, "--out=out", cwd=tmp_path)
    assert result.returncode == code, result.stderr
    assert not list((tmp_path / "out").iterdir())
    assert "latest run: out " in decmesh("replay", cwd=tmp_path).stderr


def test_a_taken_and_an_unreached_endpoint_are_named(tmp_path):
    file = tmp_path / "own.json5"
    command = "run", "paper", SHORT, "--zenoh-config", file, "--out", tmp_path / "out", "--strict"
    with socket.create_server(("127.0.0.1", 0)) as other:
        endpoint = f"tcp/127.0.0.1:{other.getsockname()[1]}"
        file.write_text(json.dumps({"listen": {"endpoints": [endpoint]}}))
        taken = decmesh(*command)
    assert taken.returncode == ExitCode.NO_NETWORK
    assert f"{endpoint} is in use" in taken.stderr
    assert "rig.base_port" not in taken.stderr

    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        endpoint = f"tcp/127.0.0.1:{closed.getsockname()[1]}"
        file.write_text(json.dumps({"connect": {"endpoints": [endpoint]}}))
        unreached = decmesh(*command)
    assert unreached.returncode == ExitCode.OK, unreached.stderr
    assert f"never connected to {endpoint};" in unreached.stderr


def test_an_unknown_joint_gets_the_list_and_a_stopped_start_frees_the_folder(
    make_rig, tmp_path, monkeypatch
):
    rig, out = make_rig(), tmp_path / "out"
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    plant = rig.start("decmesh", "plant", str(rig.file), "--out", str(out))
    eventually(lambda: "waiting for" in output_of(plant))
    elbow = rig.start("decmesh", "board", "elbow")
    eventually(lambda: "joints are ankle, knee, hip; waiting" in output_of(elbow))
    (out / "notes.txt").touch()
    plant.terminate()
    assert plant.wait(TIMEOUT_S) == ExitCode.STOPPED
    assert [path.name for path in out.iterdir()] == ["notes.txt"]


def test_a_stop_between_two_starts_leaves_no_process(make_rig, tmp_path, monkeypatch):
    pids, lines = [], []

    def stop_at_third(pid, *_):
        pids.append(pid)
        if len(pids) == 3:
            signals_deferred.stop()

    monkeypatch.setattr("decmesh.launch.processes.pin_to_core", stop_at_third)
    launcher = Processes(make_rig().scenario, tmp_path, LaunchWatch(print, lines.append))
    with pytest.raises(StoppedError), launcher:
        pass
    assert len(pids) == 3
    assert not launcher.children.by_name
    eventually(lambda: not any(map(psutil.pid_exists, pids)))


def test_the_printed_speed_excludes_plugging_and_the_stored_one_includes_it(tmp_path):
    events = '[{at_s=0.005, do="unplug", joint="hip"}, {at_s=0.01, do="plug", joint="hip"}]'
    result = decmesh("run", "paper", SHORT, f"--set=event={events}", "--out", tmp_path / "out")
    printed = re.search(r"([\d,]+) ticks/s not counting board restarts", result.stdout)
    summary = json.loads((tmp_path / "out/summary.json").read_text())
    assert summary["ticks_per_s"] == pytest.approx(summary["ticks"] / summary["wall_s"])
    assert int(printed[1].replace(",", "")) >= round(summary["ticks_per_s"])
    assert decmesh("replay", tmp_path / "out").returncode == ExitCode.OK
