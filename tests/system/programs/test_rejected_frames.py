"""A run that a rejected frame blocks names it, and an unplug ends a wrapped program."""

import json
import sys
from pathlib import Path

import pytest
from msgspec.structs import replace

import decmesh as api
from decmesh.launch.programs import program_command
from tests.commands import decmesh
from tests.system.rig import eventually, output_of, status_of, twin_digest

pytestmark = [pytest.mark.processes, pytest.mark.slow]

FAULTY_HIP = ["{python}", str(Path(__file__).parents[1] / "faulty_hip.py"), "{board}"]
TEXTS = {
    "bool": "the plant rejected the torque frame of hip (malformed): enabled = True; expected int",
    "size": "the plant rejected the torque frame of hip (size): size = ",
    "run": "the plant rejected the torque frame of hip (run): run_id = 7; expected ",
    "sign": "knee rejected the link frame of hip (range): urgency = -0.5; expected 0 to 1000000",
    "incarnation": "hip (incarnation): incarnation = 7; expected the one on the roster (1)",
}


def own_check(folder, error):
    settings = {"run.duration_s": 1, "run.tick_ms": 5, "board.hip.command": [*FAULTY_HIP, error]}
    return api.test("paper", set=settings, out=folder).checks[0]


@pytest.mark.parametrize("error", ["bool", "size", "sign"])
def test_a_permanent_rejection_fails_the_test(tmp_path, error):
    check = own_check(tmp_path, error)
    assert check.status == "fail"
    assert TEXTS[error] in check.message


@pytest.mark.usefixtures("_short_follow_up")
def test_a_slow_board_passes_after_stray_bytes(tmp_path):
    assert own_check(tmp_path, "stray").status == "pass"


@pytest.mark.parametrize("error", ["run", "incarnation"])
def test_plant_and_status_name_the_frame_of_a_board_started_by_hand(make_rig, error):
    """The scenario does not name the program, so the knee runs its ticks in C."""
    rig = make_rig()
    plant, knee = rig.plant(), rig.board("knee")
    rig.board("ankle")
    declared = make_rig(f"board.hip.command={json.dumps([*FAULTY_HIP, error])}").scenario
    placed = replace(rig.scenario, rig=replace(rig.scenario.rig, commands=declared.rig.commands))
    _, _, *arguments = program_command(placed, "hip", file=rig.file)
    rig.start("tests.system.faulty_hip", *arguments)
    eventually(lambda: TEXTS[error] in output_of(plant))
    (line,) = status_of(rig.address)["to_do"]
    assert TEXTS[error] in line
    assert f"({error})" in decmesh("status", "--rig", rig.address).stdout
    if error == "incarnation":
        eventually(lambda: "incarnation = 7" in output_of(knee))
    assert plant.poll() is None


def test_unplug_replaces_a_program_behind_a_start_script(tmp_path):
    script = f'{sys.executable} -m deploy.boards.hip_board "$0"; echo ended'
    replug = '[{do="unplug", joint="hip", at_s=0.05, duration_s=0.05}]'
    settings = ["run.duration_s=0.3", "unattended.how=braked", f"event={replug}"]
    command = f"board.hip.command={json.dumps(['sh', '-c', script, '{board}'])}"
    options = [word for setting in (*settings, command) for word in ("--set", setting)]
    done = decmesh("run", "paper", "--json", "--out", str(tmp_path / "run"), *options)
    assert "lost-event" not in done.stdout
    assert "left" not in done.stderr
    assert json.loads(done.stdout)["state_sha256"] == twin_digest(*settings)
