"""`--hot-plug`: the end of a board's process is an injected unplug. Also the restart of a plant."""

import json
import os
import re
import signal
from pathlib import Path

import pytest

from decmesh.recording.reading import read_recording
from decmesh.verdict.analysis import RunAnalysis
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.system.lan import COARSE_REALTIME, IMMOVABLE, REALTIME
from tests.system.rig import TIMEOUT_S, eventually, full_speed, output_of, status_of

BRAKED = "unattended.how=braked"
JOINTS = "ankle", "knee", "hip"
CANNOT_FALL = [f"--set={setting}" for setting in IMMOVABLE]


@pytest.fixture
def make_rig(make_rig, tmp_path, monkeypatch):
    """Reserve ports, then hide that reservation and the robots of other tests.

    Every robot of the test must use those ports. On others, it would race with the hidden robots.
    """

    def make(*settings):
        rig = make_rig(*settings)
        monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
        monkeypatch.chdir(tmp_path)
        return rig

    return make


def start(rig, *options):
    plant = rig.start("decmesh", "plant", str(rig.file), "--out=out", *options)
    boards = {joint: rig.start("decmesh", "board", joint) for joint in JOINTS}
    eventually(lambda: "the run begins" in output_of(plant))
    return plant, boards


def control(rig, *words):
    result = decmesh(*words, "--rig", rig.address)
    assert result.returncode == ExitCode.OK, result.stderr


def reach(rig, tick):
    eventually(lambda: status_of(rig.address)["tick"] >= tick)


def summary():
    return json.loads(Path("out/summary.json").read_text())


def test_killed_boards_are_unplugs_that_save_exactly(make_rig):
    rig = make_rig(BRAKED, "run.duration_s=1")
    plant, boards = start(rig, "--hot-plug", "--pace=0.01")
    reach(rig, 10)
    for joint in ("knee", "hip"):
        boards[joint].send_signal(signal.SIGSTOP)
    eventually(lambda: status_of(rig.address)["late"])
    boards["knee"].kill()
    boards["hip"].kill()
    eventually(lambda: output_of(plant).count("was unplugged") == 2)
    control(rig, "pause")
    knee, hip = (rig.start("decmesh", "board", joint) for joint in ("knee", "hip"))
    eventually(lambda: all("enrolled" in output_of(board) for board in (knee, hip)))
    control(rig, "resume")
    eventually(lambda: output_of(plant).count("is back") == 2)
    reach(rig, status_of(rig.address)["tick"] + 2)  # The new knee needs a frame from above.
    hip.terminate()  # It never returns.
    eventually(lambda: output_of(plant).count("was unplugged") == 3)
    full_speed(rig.address, plant)
    assert plant.wait(TIMEOUT_S) == ExitCode.OK, output_of(plant)
    assert summary()["deaths"] == []
    analysis = RunAnalysis(read_recording(Path("out")))
    assert analysis.follow_up.simulated_s == 20
    assert sorted(fault.board for fault in analysis.fault_log.applied) == [1, 2, 2]
    assert decmesh("replay", "out").returncode == ExitCode.OK
    assert decmesh("save", "out", "--out=saved.toml").returncode == ExitCode.OK
    assert "not exact" not in Path("saved.toml").read_text()
    port = f"--set=rig.base_port={rig.scenario.rig.base_port}"
    repeated = decmesh("run", "saved.toml", port, "--out=again")
    assert repeated.returncode == ExitCode.OK, repeated.stderr
    again = json.loads(Path("again/summary.json").read_text())
    assert again["state_sha256"] == summary()["state_sha256"]
    assert decmesh("replay", "again").returncode == ExitCode.OK


def test_a_fall_after_a_hot_unplug_fails_and_is_explained(make_rig):
    rig = make_rig("run.duration_s=5")
    plant, boards = start(rig, "--hot-plug", "--pace=0.01")
    reach(rig, 10)
    boards["knee"].kill()
    full_speed(rig.address, plant)
    assert plant.wait(TIMEOUT_S) == ExitCode.FELL
    assert "knee" in decmesh("explain", "out").stdout


def test_without_the_option_the_verdict_names_it(make_rig):
    rig = make_rig(BRAKED, "run.duration_s=0.5")
    plant, boards = start(rig, "--pace=0.01")
    boards["hip"].kill()
    full_speed(rig.address, plant)
    assert plant.wait(TIMEOUT_S) == ExitCode.PEER_LOST
    assert "--hot-plug" in output_of(plant).partition("FAIL")[2]


@pytest.mark.usefixtures("_long_lease")
def test_a_launched_realtime_board_can_be_killed_and_plugged_in(make_rig):
    rig = make_rig(*COARSE_REALTIME, *IMMOVABLE, BRAKED, "run.duration_s=1000")
    run = rig.start("decmesh", "run", str(rig.file), "--hot-plug", "--out=out")
    assert decmesh("status", "--wait").returncode == ExitCode.OK
    reach(rig, 1)
    os.kill(int(re.search(r"hip \(pid (\d+)", output_of(run))[1]), signal.SIGKILL)
    eventually(lambda: "hip was unplugged" in output_of(run))
    control(rig, "plug", "hip")
    reach(rig, max(status_of(rig.address)["tick"], 0) + 10)
    control(rig, "stop")
    run.wait(TIMEOUT_S)
    assert summary()["deaths"] == []
    assert 2 in [
        fault.board for fault in RunAnalysis(read_recording(Path("out"))).fault_log.applied
    ]


def test_an_in_process_run_is_rejected():
    result = decmesh("run", "paper", "--twin", "--hot-plug")
    assert result.returncode == ExitCode.BAD_INPUT
    assert "--hot-plug" in result.stderr


def test_the_boards_of_a_killed_plant_join_the_next_and_exit_if_none_comes(make_rig):
    rig = make_rig()
    plant, boards = start(rig, "--pace=0.05")
    plant.kill()
    for board in boards.values():
        eventually(lambda board=board: "waiting 5 s for another" in output_of(board))
        board.send_signal(signal.SIGSTOP)  # The next plant may need longer than that to start.
    plant = rig.start("decmesh", "plant", str(rig.file), "--out=next", "--hot-plug", "--pace=0.05")
    eventually(lambda: "waiting for" in output_of(plant))
    for board in boards.values():
        board.send_signal(signal.SIGCONT)
    eventually(lambda: "the run begins" in output_of(plant))
    reach(rig, 1)
    plant.kill()
    assert [board.wait(TIMEOUT_S) for board in boards.values()] == [ExitCode.PEER_LOST] * 3


def run_with_ending_hip(folder, end, tick, *options):
    """Run for 300 ticks, with a hip that evaluates `end` from a tick on; return the summary too."""
    (folder / "ending.py").write_text(
        "import os\n"
        "class Servo:\n"
        "    def __init__(self, config): ...\n"
        "    def torque_nm(self, seen):\n"
        f"        return {end} if seen.tick >= {tick} else 0.0\n"
    )
    settings = BRAKED, "controller.hip=ending:Servo", "run.duration_s=0.3"
    options = *options, *(f"--set={setting}" for setting in settings)
    done = decmesh("run", "paper", "--out=out", *options, cwd=folder)
    return done, json.loads((folder / "out/summary.json").read_text())


@pytest.mark.parametrize(
    ("end", "has_crashed"),
    [("os._exit(3)", True), ("os.abort()", True), ("os.kill(os.getpid(), 9)", False)],
)
def test_a_crash_of_a_launched_board_is_no_unplug(tmp_path, end, has_crashed):
    done, result = run_with_ending_hip(tmp_path, end, 5, "--hot-plug", "--pace=0.1")
    assert [death["joint"] for death in result["deaths"]] == ["hip"] * has_crashed
    assert done.returncode == (ExitCode.PEER_LOST if has_crashed else ExitCode.OK)
    assert "add --hot-plug" not in " ".join(done.stdout.split())
    assert ("hip crashed with signal 6" in done.stderr) == (end == "os.abort()")
    assert json.loads(decmesh("replay", "out", "--json", cwd=tmp_path).stdout)["identical"]


@pytest.mark.parametrize("tick", [100, 295, 299])
def test_a_crash_in_lockstep_is_the_same_as_without_the_option(tmp_path_factory, tick):
    """Unpaced, the remaining ticks take less time than the launcher's report of the crash."""
    (done, result), (_, expected) = (
        run_with_ending_hip(tmp_path_factory.mktemp("run"), "os.abort()", tick, *options)
        for options in ([*CANNOT_FALL, "--hot-plug"], CANNOT_FALL)
    )
    assert done.returncode == ExitCode.PEER_LOST
    assert [(death["joint"], death["tick"]) for death in result["deaths"]] == [("hip", tick)]
    assert result["deaths"] == expected["deaths"]
    assert result["state_sha256"] == expected["state_sha256"]


@pytest.mark.usefixtures("_long_lease")
@pytest.mark.parametrize("tick", [100, 270, 280, 290])
def test_a_crash_in_realtime_never_stays_an_unplug(tmp_path, tick):
    """On a slow host, the run can end before the plant sees the board leave."""
    options = "--hot-plug", *CANNOT_FALL, *(f"--set={setting}" for setting in REALTIME)
    done, result = run_with_ending_hip(tmp_path, "os.abort()", tick, *options)
    has_left = re.search(r"hip (was unplugged|died) at", done.stderr) is not None
    assert [death["joint"] for death in result["deaths"]] == ["hip"] * has_left
    assert json.loads(decmesh("replay", "out", "--json", cwd=tmp_path).stdout)["differences"] == []
