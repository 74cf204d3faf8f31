"""A kept board's choice of plants, its restarts within a run, and the end of its process."""

import os
import signal
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace

import pytest
import typer

from decmesh.cli import kept_board, programs
from decmesh.launch import rigs, waiting
from decmesh.launch.control_client import LiveError
from protocol.process.rig_folder import describe_rig, locked_rig_file
from protocol.wire.wiring import Rig


@pytest.fixture
def register(tmp_path, monkeypatch):
    """A function that adds a rig file to an empty rig folder."""
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    monkeypatch.setattr(kept_board, "IDLE_POLL_S", 0)
    monkeypatch.setattr(kept_board, "VACANCY_POLL_S", 0)
    monkeypatch.setattr(kept_board, "PLANT_START_WITHIN_S", 1000)
    with ExitStack() as files:

        def add(port, *, age_s=0, by_hand=True):
            entry = describe_rig(Rig("robot", "127.0.0.1", port, 1), "paper", None)
            entry["by_hand"] = by_hand
            path = rigs.folder() / f"{port}.json"
            files.enter_context(locked_rig_file(path, entry))
            os.utime(path, (0, time.time() - age_s))
            return entry

        yield add


def status(state="absent", *, plugging=False):
    knee = SimpleNamespace(joint="knee", state=state, plugging=plugging)
    return SimpleNamespace(boards=[knee], joints=["knee"])


def served_ports(monkeypatch, replies, count=1):
    monkeypatch.setattr(kept_board, "robot_status", lambda rig: replies[rig["base_port"]].pop(0))
    plants = waiting.NewRobots(None, by_hand_only=True)
    return [kept_board._wait_for_vacancy("knee", plants)["base_port"] for _ in range(count)]


def test_the_oldest_plant_is_served_first_even_if_it_replies_later(register, monkeypatch):
    register(2000)
    register(3000, age_s=500)
    assert served_ports(monkeypatch, {2000: [status()], 3000: [None, status()]}, 2) == [3000, 2000]


def test_launched_full_and_silent_robots_are_passed_over(register, monkeypatch):
    lines = []
    monkeypatch.setattr(kept_board, "log", lines.append)
    register(2000, age_s=4000, by_hand=False)
    register(3000, age_s=3000)
    register(4000, age_s=2000)
    register(5000)
    replies = {3000: [status("running")], 4000: [None, None], 5000: [None, status()]}
    assert served_ports(monkeypatch, replies) == [5000]
    full, silent = lines
    assert "3000" in full
    assert "--rig 4000" in silent


@pytest.mark.parametrize("selector", ["3000", "127.0.0.1:3000", "robot@localhost:3000"])
def test_a_port_or_an_address_selects_a_plant(register, selector):
    _, entry = register(2000), register(3000)
    assert waiting.NewRobots(selector, by_hand_only=True).unseen() == [entry]


@pytest.mark.usefixtures("register")
def test_a_plant_on_another_machine_is_rejected(monkeypatch):
    monkeypatch.setattr(waiting, "address_problem", lambda _host: "not local")
    with pytest.raises(LiveError, match="--keep-running"):
        waiting.NewRobots("127.0.0.1:3000", by_hand_only=True)


def test_a_failing_board_starts_once_for_each_plug(register, monkeypatch):
    idle, due = status(), status(plugging=True)
    replies, replies_left = [idle, due, due, None, due, idle, due, due, due], []

    def reply(_entry):
        if len(replies) == 1:
            (rigs.folder() / "2000.json").unlink()
        return replies.pop(0)

    def fail(_command, _entry):
        replies_left.append(len(replies))
        return 1

    monkeypatch.setattr(kept_board, "robot_status", reply)
    monkeypatch.setattr(kept_board, "_run_board", fail)
    kept_board._serve("knee", register(2000), [])
    assert replies_left == [9, 7, 2]


def test_a_board_that_ignores_the_stop_is_killed(monkeypatch):
    monkeypatch.setattr(kept_board, "BOARD_EXIT_WITHIN_S", 0.01)
    command = ["/bin/sh", "-c", "trap '' TERM; echo; exec sleep 600"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as board:
        board.stdout.readline()
        assert kept_board._stop(board) == -signal.SIGKILL


@pytest.mark.parametrize(
    ("flag", "options"),
    [
        ("--scenario", {"joint": "knee", "scenario": "paper"}),
        ("--set", {"joint": "knee", "settings": ["run.seed=2"]}),
        ("--lifeline", {"joint": "knee", "lifeline": True}),
        ("--configuration", {"configuration": Path("knee.json")}),
    ],
)
def test_options_for_a_single_run_are_rejected(flag, options):
    with pytest.raises(typer.BadParameter, match=f"omit {flag}$"):
        programs.board(keep_running=True, **options)


def test_a_reply_on_the_port_of_a_plant_that_has_gone_is_ignored(register, monkeypatch):
    entry = register(2000)
    monkeypatch.setattr(kept_board, "robot_status", lambda _entry: status())
    assert kept_board._status(entry) == status()
    (rigs.folder() / "2000.json").unlink()
    assert kept_board._status(entry) is None


def test_a_board_is_stopped_when_its_plant_has_gone(register):
    entry = register(2000)
    (rigs.folder() / "2000.json").unlink()
    assert kept_board._run_board(["/bin/sleep", "20"], entry) == -signal.SIGTERM


def test_a_board_gets_the_port_of_its_plant_and_the_users_options(register, monkeypatch):
    def serve(_joint, _entry, command):
        assert command[-4:] == ["board", "knee", "--rig=2000", "--module=head"]
        raise InterruptedError

    register(2000)
    monkeypatch.setattr(kept_board, "robot_status", lambda _entry: status())
    monkeypatch.setattr(kept_board, "_serve", serve)
    with pytest.raises(InterruptedError):
        kept_board.keep_board_running("knee", None, ["--module=head"])
