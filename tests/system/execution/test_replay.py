"""Tests that multi-process runs replay bit for bit, however they were disturbed or ended."""

import json
import os
import re
import resource
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from random import Random

import pytest

from decmesh.launch.control_client import ControlClient, LiveError
from decmesh.recording.reading import read_recording
from plant_server.session.record import COMPLETE, CUT_OFF, STOPPED
from plant_server.session.termination import exit_code, losses
from plant_server.spool.spool import read_spool
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import (
    Command,
    LinkChange,
    LinkRepair,
    Push,
    ReferenceChange,
    SensorFault,
    Tilt,
    Translation,
    Unplug,
    Wrench,
    tag_of,
)
from protocol.robot.stimuli import Prts, RaisedCosine
from protocol.wire.wiring import rig_of
from tests.commands import decmesh
from tests.decmesh.checker import check
from tests.decmesh.spools import SHORT
from tests.recorded import first_difference, read_spool_of
from tests.system.rig import TIMEOUT_S, Process, Rig, eventually, has_started, has_ticks

JOINTS = ("ankle", "knee", "hip")


def settings(name: str) -> list[str]:
    return [word for setting in SHORT[name] for word in ("--set", setting)]


@pytest.mark.parametrize("name", [pytest.param("storm", marks=pytest.mark.core), "two-arms"])
def test_s20_processes_and_twin_have_the_same_logical_hash(tmp_path: Path, name: str) -> None:
    """Both runs end amid their faults. Only those of `two-arms` exceed the sole before that."""
    code = {"storm": ExitCode.INCONCLUSIVE, "two-arms": ExitCode.VIOLATED}[name]
    digests = set()
    for mode in ([], ["--twin"]):
        folder = str(tmp_path / f"run{len(mode)}")
        options = *settings(name), *mode, "--no-follow-up", "--out", folder, "--json"
        result = decmesh("run", name, *options)
        assert result.returncode == code, result.stderr
        digests.add(json.loads(result.stdout)["logical_sha256"])
        check(read_spool_of(Path(folder)))
        replay = decmesh("replay", folder)
        assert replay.stdout.startswith("identical: "), replay.stderr
    assert len(digests) == 1
    assert not (tmp_path / "run0" / "run.spool").exists()


def test_multi_process_recording_has_send_and_arrival_times(tmp_path: Path) -> None:
    """All processes share one clock, so a frame's arrival time follows its sending time."""
    result = decmesh("run", "paper", *settings("paper"), "--out", str(tmp_path / "run"))
    assert result.returncode == ExitCode.OK, result.stderr
    recording = read_recording(tmp_path / "run")
    assert recording.clocks_shared
    assert set(recording.processes) == {"plant", *JOINTS}
    for frames in recording.links.values():
        assert frames.sent.all()
        assert (frames.arrived_ns[:-1] >= frames.sent_ns[:-1] - 1000).all()
        assert frames.arrived_ns[:-1].all()
        assert frames.arrived_ns[-1] == 0, "the last frame is never consumed"
    assert (recording.taken_up_ns >= recording.opened_ns[:, None] - 1000).all()
    assert (recording.answered_ns <= recording.closed_ns[:, None]).all()
    assert (recording.decided_ns <= recording.answered_ns).all()


class Disturber:
    """Applies random commands, kills and freezes to a running robot."""

    def __init__(self, rig: Rig, seed: int) -> None:
        self.rig = rig
        self.rng = Random(seed)
        self.boards: dict[str, Process | None] = {joint: rig.board(joint) for joint in JOINTS}

    def act(self, client: ControlClient, plant: Process) -> None:
        """Perform all actions in random order, with a short pause after each."""
        actions = [self.kill] * 2 + [self.start] * 3 + [self.freeze, self.unplug]
        actions += [self.send_command] * 6
        client.command(Push(2, 5.0, 30))
        client.command(Tilt(0.01, Prts(80, 0.25, 1, 0.01, 0)))
        for action in self.rng.sample(actions, len(actions)):
            if plant.poll() is not None:
                return  # Without boards, the run ends quickly.
            action(client)
            time.sleep(self.rng.uniform(0.0, 0.1))

    def send_command(self, client: ControlClient) -> None:
        """Send a random command. One that cannot take effect is rejected and has no effect."""
        with suppress(LiveError):
            client.command(self.random_command())

    def random_command(self) -> Command:
        rng = self.rng
        pair = rng.choice(((0, 1), (1, 0), (1, 2), (2, 1)))
        changes = rng.choice(({"cut": 1.0}, {"loss": 0.4}, {"delay_ticks": 3.0}))
        return rng.choice(
            (
                LinkChange(rng.choice(((), (pair,))), changes),
                LinkRepair(()),
                Push(rng.randrange(3), rng.uniform(-10.0, 10.0), 30),
                Wrench(2, 0.3, rng.uniform(-9.0, 9.0), 5.0, 1.0, RaisedCosine(0.05, 0.0)),
                Tilt(rng.uniform(-0.01, 0.01), Prts(80, 0.01, 1, 0.005, rng.randrange(80))),
                Translation(rng.uniform(-0.01, 0.01), RaisedCosine(0.3, 0.1)),
                ReferenceChange(rng.randrange(3), rng.uniform(-0.02, 0.02)),
                SensorFault(rng.randrange(3), "encoder", "garbage", 0.0, 20),
            )
        )

    def pick_board(self) -> tuple[str, Process]:
        """Pick a running board, first restarting the others if fewer than two are running."""
        if sum(board is not None for board in self.boards.values()) < 2:
            self.start(None)
        running = [(joint, board) for joint, board in self.boards.items() if board is not None]
        return self.rng.choice(running)

    def kill(self, _client: ControlClient) -> None:
        """Kill a board at an arbitrary point in its tick."""
        joint, board = self.pick_board()
        os.kill(board.pid, signal.SIGKILL)
        board.wait()
        self.boards[joint] = None

    def start(self, _client: ControlClient | None) -> None:
        """Start the missing boards without a plug command."""
        for joint, board in self.boards.items():
            if board is None:
                self.boards[joint] = self.rig.board(joint)

    def freeze(self, _client: ControlClient) -> None:
        """Stop a board for longer than the plant's timeout. It may enrol again."""
        _, board = self.pick_board()
        board.send_signal(signal.SIGSTOP)
        time.sleep(0.5)
        board.send_signal(signal.SIGCONT)

    def unplug(self, client: ControlClient) -> None:
        """Send the unplug command, then kill the process."""
        joint, board = self.pick_board()
        with suppress(LiveError):
            client.command(Unplug(JOINTS.index(joint)))
        board.kill()
        board.wait()
        self.boards[joint] = None


@pytest.mark.parametrize("seed", [1])
def test_randomly_disturbed_robot_replays(make_rig: Callable[..., Rig], seed: int) -> None:
    """Commands, kills, freezes and manual starts at random times all replay bit for bit."""
    rig = make_rig("run.duration_s=20", "unattended.how=braked")
    spool = rig.folder / "run.spool"
    plant = rig.plant("--progress", "--patience", "300ms", "--spool", str(spool))
    disturber = Disturber(rig, seed)
    eventually(lambda: has_started(plant))
    with ControlClient(rig_of(rig.scenario)) as client:
        disturber.act(client, plant)
    plant.send_signal(signal.SIGINT)
    code = plant.wait(TIMEOUT_S)
    recorded = read_spool(spool)
    assert recorded.outcome is not None
    assert recorded.outcome.ending in (STOPPED, COMPLETE), "without boards, the run may complete"
    lost = losses(
        ((record.tick, event) for record in recorded.ticks for event in record.events), JOINTS
    )
    assert code == exit_code(recorded.outcome.ending, lost)
    tags = {tag_of(event) for record in recorded.ticks for event in record.events}
    assert tags >= {"admitted", "push", "tilt", "energy_lost_j"}
    assert tags & {"gone", "gone_midway"}
    assert first_difference(recorded) is None
    check(recorded)


def test_recording_of_a_killed_plant_is_recovered(
    make_rig: Callable[..., Rig],
) -> None:
    rig = make_rig("run.duration_s=600")
    spool = rig.folder / "run.spool"
    plant = rig.plant("--spool", str(spool))
    for joint in JOINTS:
        rig.board(joint)
    eventually(lambda: has_ticks(spool, 301))
    os.kill(plant.pid, signal.SIGKILL)
    plant.wait()
    result = decmesh("recover", str(rig.folder), "--json")
    facts = json.loads(result.stdout)
    assert facts["ticks"] >= 290
    assert not facts["complete"]
    stored = read_spool_of(rig.folder / "run.mcap")
    assert stored.ticks == read_spool(spool).ticks
    replay = decmesh("replay", str(rig.folder))
    expected = f"identical: {facts['ticks']} ticks; the recording is incomplete\n"
    assert replay.stdout == expected


def file_size_limit(file_bytes: int) -> Callable[[], None]:
    """Return a function that limits file size in a child process, to imitate a small disk."""

    def limit() -> None:
        resource.setrlimit(resource.RLIMIT_FSIZE, (file_bytes, file_bytes))

    return limit


def run_with_file_limit(folder: Path, file_bytes: int) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "decmesh", "run", "paper", "--set", "run.duration_s=2"]
    return subprocess.run(
        [*command, "--twin", "--json", "--out", str(folder)],
        capture_output=True,
        text=True,
        check=False,
        timeout=120,
        preexec_fn=file_size_limit(file_bytes),
    )


def test_without_space_for_run_mcap_the_run_succeeds_and_keeps_its_spool(tmp_path: Path) -> None:
    """A 2 s run takes 0.6 MB as a spool and 1.5 MB as MCAP."""
    folder = tmp_path / "run"
    result = run_with_file_limit(folder, 1_000_000)
    assert result.returncode == ExitCode.OK
    assert json.loads(result.stdout)["ticks"] == 2000
    (line,) = result.stderr.splitlines()
    assert line.startswith(f"cannot write to {folder}: File too large")
    assert f"decmesh recover {folder}" in line
    assert {path.name for path in folder.iterdir()} == {
        ".decmesh-files",
        "run.spool",
        "scenario.json",
        "summary.json",
    }
    recovered = decmesh("recover", str(folder))
    assert recovered.stdout == f"{folder / 'run.mcap'}: 2000 ticks\n"


def test_without_space_for_the_spool_the_results_cover_the_recorded_ticks(tmp_path: Path) -> None:
    folder = tmp_path / "run"
    result = run_with_file_limit(folder, 400_000)
    assert result.returncode == ExitCode.NO_OUTPUT
    first, last = result.stderr.splitlines()
    # On a fast machine, the run finishes before the first write fails.
    assert first.startswith(("recording stopped at tick ", "recording is incomplete: "))
    assert last.startswith(f"cannot write to {folder}: File too large")
    assert f"decmesh recover {folder}" in last
    summary = json.loads(result.stdout)
    assert summary == json.loads((folder / "summary.json").read_text())
    assert summary["ending"] == CUT_OFF
    assert 100 < summary["ticks"] < 2000
    recovered = decmesh("recover", str(folder), "--out", str(tmp_path / "elsewhere"))
    ticks = read_spool_of(folder).ticks[-1].tick + 1
    expected = (
        f"{tmp_path / 'elsewhere' / 'run.mcap'}: {ticks} ticks; the recording is incomplete\n"
    )
    assert recovered.stdout == expected
    assert summary["ticks"] == ticks - 1, "where the last recorded tick led to is not known"


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    """Mount a 0.5 MB file system, or skip if that is not permitted."""
    disk = tmp_path / "disk"
    disk.mkdir()
    command = ["mount", "-t", "tmpfs", "-o", "size=500k", "tmpfs", str(disk)]
    mounted = subprocess.run(command, capture_output=True, text=True, check=False)
    if mounted.returncode != 0:
        pytest.skip(f"no disk may be mounted here: {mounted.stderr.strip()}")
    yield disk
    subprocess.run(["umount", str(disk)], check=True)


def test_full_disk_disturbs_no_board_and_the_spool_is_recovered_elsewhere(
    small_disk: Path, tmp_path: Path
) -> None:
    folder = small_disk / "run"
    length = ("--set", "run.duration_s=3")
    result = decmesh("run", "paper", *length, "--out", str(folder), "--json")
    assert result.returncode == ExitCode.NO_OUTPUT
    assert "512.0 kB is free" in result.stderr.splitlines()[0]
    # On a busy machine, other lines may report waiting.
    first, last = (line for line in result.stderr.splitlines() if "No space left" in line)
    assert re.match("plant: recording .*: No space left on device", first), (
        "only the plant is affected"
    )
    assert last.startswith(f"cannot write to {folder}: No space left on device")
    assert f"decmesh recover {folder}" in last
    ticks = json.loads(result.stdout)["ticks"]
    assert ticks > 500
    stored = read_spool_of(folder)
    recovered = decmesh("recover", str(folder), "--out", str(tmp_path / "elsewhere"))
    assert recovered.returncode == ExitCode.OK, recovered.stderr
    assert read_spool_of(tmp_path / "elsewhere" / "run.mcap").ticks == stored.ticks
    replayed = decmesh("replay", str(tmp_path / "elsewhere"))
    assert replayed.stdout == f"identical: {ticks + 1} ticks; the recording is incomplete\n"
