"""Tests of watching and commanding a running robot: `connect`, `log --frames` and a subscriber."""

import ast
import json
import os
import signal
import subprocess
import sys
from collections import defaultdict
from contextlib import contextmanager

import pytest

import decmesh as api
from protocol.process.exit_codes import ExitCode
from protocol.wire.frames import LinkFrame
from tests.commands import decmesh
from tests.docs.documents import CHAPTERS, blocks
from tests.system.background import start_decmesh
from tests.system.rig import CRAWL, SLOWLY, TIMEOUT_S, eventually, twin_digest

pytestmark = [pytest.mark.processes, pytest.mark.slow]

SMALLEST = '["{python}", "deploy/boards/smallest_board.py", "{board}"]'


@contextmanager
def started(folder, *options):
    """Start the paper's robot without waiting for it. Its launcher runs in the parent folder."""
    command = ["run", "paper", "--out", folder.name, *options]
    with start_decmesh(*command, cwd=folder.parent, stdout=subprocess.DEVNULL) as launcher:
        try:
            yield launcher
        finally:
            launcher.kill()


def logged_frames(*arguments, cwd=None):
    result = decmesh("log", "--frames", "--json", *arguments, cwd=cwd)
    assert result.returncode == ExitCode.OK, result.stderr
    return json.loads(result.stdout)["frames"]


def reply(robot, line):
    return json.loads(robot.command(f"{line} --json"))


def step(robot, ticks):
    """Step a paused robot, and return the tick before which it is paused again."""
    tick = reply(robot, f"step {ticks}")["held_at_tick"]
    eventually(lambda: robot.status()["tick"] == tick)
    return tick


def rejection(robot, line):
    with pytest.raises(api.FailedError) as raised:
        robot.command(line)
    return raised.value.code, str(raised.value)


def manual_program(page, marker):
    (text,) = (b.text for b in blocks(CHAPTERS / page) if b.kind == "python" and marker in b.text)
    return text


def test_a_script_commands_a_robot_and_the_log_shows_its_frames_while_it_runs(tmp_path, capsys):
    folder = tmp_path / "run"
    options = *SLOWLY, "--duration", "10min", "--set", "unattended.how=braked"
    with started(folder, *options) as launcher, api.connect(folder, timeout_s=TIMEOUT_S) as robot:
        eventually(lambda: robot.status()["tick"] > 0)
        assert "paused" in robot.command("pause")
        cut = reply(robot, "decmesh cut knee-hip --one-way --for 5ms")
        tick = step(robot, 20)
        assert robot.status() == json.loads(decmesh("status", "--json", "--rig", folder).stdout)

        eventually(lambda: logged_frames(folder)[-1]["tick"] == tick - 1)
        live = logged_frames(cwd=tmp_path)
        lost = [frame for frame in live if frame["status"] == "lost"]
        assert {(f["sender"], f["receiver"], f["cause"]) for f in lost} == {("knee", "hip", "cut")}
        assert len(lost) == cut["until_tick"] - cut["tick"] == 5

        for line in ("push -5N", "load 1kg", "sensor knee stuck --for 5ms", "motor knee weak"):
            assert "takes effect" in robot.command(line)
        robot.command("unplug hip")
        step(robot, 10)
        assert [fault["joint"] for fault in robot.status()["motor_faults"]] == ["knee"]
        robot.command("resume")
        with api.connect(str(folder), timeout_s=TIMEOUT_S) as second:
            assert second.status()["boards"][2]["state"] == "absent"
        assert "closed" in rejection(second, "pause")[1]

        assert rejection(robot, "unplug hip")[0] == ExitCode.REJECTED
        for line, value in {
            "cut knee-elbow": "elbow",
            "step many": "many",
            "run paper": "run",
            "cable-loss 5%": "--namespaces",
            "pause --rig 127.0.0.1:1": "127.0.0.1:1",
        }.items():
            code, message = rejection(robot, line)
            assert (code, value in message) == (ExitCode.BAD_INPUT, True), message
        assert not robot.status()["held"]

        robot.command("stop")
        assert launcher.wait(TIMEOUT_S) == ExitCode.STOPPED
        assert rejection(robot, "pause")[0] == ExitCode.PEER_LOST
    assert capsys.readouterr().out == ""
    settled = [frame for frame in live if frame["status"] != "pending"]
    assert logged_frames(folder)[: len(settled)] == settled


def test_the_script_of_the_manual_cuts_a_link(tmp_path, monkeypatch, capsys):
    """Other tests run robots too, so the script is directed to this one."""
    folder, connect = tmp_path / "run", api.connect
    monkeypatch.setattr(api, "connect", lambda: connect(folder, timeout_s=TIMEOUT_S))
    with started(folder, *SLOWLY, "--duration", "10min") as launcher:
        exec(manual_program("reference/python.md", "decmesh.connect"), {})  # noqa: S102 - the manual
        assert launcher.wait(TIMEOUT_S) == ExitCode.STOPPED
    effect, sides = capsys.readouterr().out.splitlines()
    assert ("takes effect" in effect, sides) == (True, "[['ankle', 'knee'], ['hip']]")
    assert "cut" in {frame["cause"] for frame in logged_frames(folder)}


def test_connect_names_the_robot_that_did_not_start(tmp_path):
    with pytest.raises(api.FailedError, match="timeout after 0 s") as raised:
        api.connect(tmp_path, timeout_s=0)
    assert raised.value.code == ExitCode.PEER_LOST


def test_frames_between_external_programs_have_a_status_and_a_note(tmp_path):
    settings = f"board.knee.command={SMALLEST}", f"board.hip.command={SMALLEST}"
    options = [word for setting in settings for word in ("--set", setting)]
    decmesh("run", "paper", "--duration", "50ms", "--out", tmp_path / "run", *options)
    result = decmesh("log", tmp_path / "run", "--frames", "--json", "--end", "40ms")
    frames = json.loads(result.stdout)["frames"]
    unknown = {(f["sender"], f["receiver"]) for f in frames if f["size_bytes"] is None}
    assert unknown == {("knee", "hip"), ("hip", "knee")}
    assert len([frame for frame in frames if frame["tick"] >= 0]) == 4 * 40
    assert all("external" in line for line in result.stderr.splitlines())
    assert len(result.stderr.splitlines()) == 2


def test_the_subscriber_of_the_manual_sees_every_frame_and_keeps_the_hash(tmp_path):
    folder, printed = tmp_path / "run", tmp_path / "frames.txt"
    settings = "run.duration_s=1", "link.loss=0.1"
    options = [word for setting in settings for word in ("--set", setting)]
    (tmp_path / "watch.py").write_text(manual_program("reference/networks.md", "SimpleQueue"))

    def received():
        fields = defaultdict(list)
        for line in printed.read_text().split("\n")[:-1]:
            key, _, values = line.partition(" ")
            fields[key.removeprefix("dec/v3/robot/")].append(values)
        return fields

    with (
        started(folder, *CRAWL, *options) as launcher,
        printed.open("w") as output,
        api.connect(folder, timeout_s=TIMEOUT_S) as robot,
    ):
        command = [sys.executable, "watch.py", "--rig", folder]
        watcher = subprocess.Popen(command, cwd=tmp_path, stdout=output, start_new_session=True)
        try:
            joints = "ankle", "knee", "hip"
            keys = {"ankle/link/knee", "knee/link/ankle", "knee/link/hip", "hip/link/knee"}
            keys |= {f"{joint}/torque" for joint in joints}
            keys |= {f"plant/{joint}/observation" for joint in joints}
            eventually(lambda: keys <= received().keys())
            first_tick = robot.status()["tick"] + 1
            robot.command("pace 1000")
            assert launcher.wait(TIMEOUT_S) == ExitCode.OK
            eventually(lambda: all(", 999, " in received()[key][-1] for key in keys))
        finally:
            os.killpg(watcher.pid, signal.SIGKILL)  # It may be waiting for the next robot.
            watcher.wait()
    sent = {key: [*map(ast.literal_eval, received()[key])] for key in keys}
    for key in keys:
        ticks = [fields[2] for fields in sent[key] if fields[2] >= first_tick]
        assert ticks == [*range(first_tick, 1000)], key
    on_wire = {
        (key, frame.tick): (frame.epoch, frame.round, joints[frame.candidate], frame.urgency)
        for key in keys
        if "/link/" in key
        for frame in (LinkFrame(*fields) for fields in sent[key])
    }
    for frame in logged_frames(folder, "--start", f"{max(first_tick, 1)}ms"):
        vote = tuple(frame["vote"][key] for key in ("epoch", "round", "candidate", "urgency_rad"))
        assert vote == on_wire[f"{frame['sender']}/link/{frame['receiver']}", frame["tick"]]
    summary = json.loads((folder / "summary.json").read_text())
    assert summary["state_sha256"] == twin_digest(*settings)
