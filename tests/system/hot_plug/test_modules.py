"""Modules as processes: started by the launcher, by `decmesh plug` and by hand."""

import json

import pytest

from protocol.process.exit_codes import ExitCode, rejection_code
from protocol.wire.enrolment import EnrolmentVerdict
from tests.commands import decmesh
from tests.system.lan import IMMOVABLE, REALTIME
from tests.system.rig import TIMEOUT_S, Launched, eventually, output_of, status_of

EVENTS = (
    'event=[{at_s=0.05,do="plug",joint="neck",module="head"},'
    '{at_s=0.15,do="unplug",joint="neck"},{at_s=0.25,do="plug",joint="neck"}]'
)


def test_processes_and_the_in_process_run_agree(tmp_path):
    hashes = []
    for name, mode in (("processes", []), ("twin", ["--twin"])):
        settings = ["--set", EVENTS, "--set", "run.duration_s=0.4", "--out", str(tmp_path / name)]
        assert decmesh("run", "add-module", *mode, *settings).returncode == 0
        summary = json.loads((tmp_path / name / "summary.json").read_text())
        assert [plug["module"] for plug in summary["plugs"]] == ["head", "head"]
        hashes.append((summary["state_sha256"], summary["logical_sha256"]))
    assert hashes[0] == hashes[1]


def test_a_module_that_needs_more_rounds_is_rejected(make_rig):
    rig = make_rig("event=[]", "election.rounds=2", "run.duration_s=1000", source="add-module")
    plant = rig.plant("--pace", "0.05")
    for joint in ("ankle", "knee", "hip"):
        rig.board(joint)
    too_far = rig.board("neck", "--module", "head")
    assert too_far.wait(TIMEOUT_S) == rejection_code(EnrolmentVerdict.UNSUITABLE_MODULE)
    assert "election.rounds" in output_of(too_far)
    rejected = decmesh("plug", "neck", "--module", "head", "--rig", rig.address)
    assert rejected.returncode == ExitCode.REJECTED
    assert "election.rounds" in rejected.stderr
    assert decmesh("stop", "--rig", rig.address).returncode == 0
    plant.wait(TIMEOUT_S)


def test_a_module_started_by_hand_joins_and_replays(make_rig, tmp_path):
    rig = make_rig("event=[]", "run.duration_s=1000", source="add-module")
    spool = tmp_path / "run.spool"
    plant = rig.plant("--spool", str(spool), "--pace", "0.05")
    for joint in ("ankle", "knee", "hip"):
        rig.board(joint)
    eventually(lambda: "the run begins" in output_of(plant))
    rig.board("neck", "--module", "head")
    eventually(lambda: status_of(rig.address)["boards"][3]["state"] == "running")
    assert status_of(rig.address)["boards"][3]["module"] == "head"
    assert decmesh("stop", "--rig", rig.address).returncode == 0
    plant.wait(TIMEOUT_S)
    assert decmesh("replay", str(spool)).returncode == 0


@pytest.mark.usefixtures("_long_lease")
def test_realtime_plugs_that_are_faster_than_a_process_keep_their_order(tmp_path):
    mast = '{controls="joint-angle",link={name="mast",mass_kg=2.0,length_m=0.4,com_m=0.3}}'
    events = (
        'event=[{at_s=0.01,do="plug",joint="neck",module="head"},'
        '{at_s=0.02,do="unplug",joint="neck"},'
        f'{{at_s=0.03,do="plug",joint="neck",module={mast}}}]'
    )
    settings = [events, 'socket=[{name="neck",segment="trunk"}]', "election.rounds=3"]
    options = [
        word for setting in (*settings, *REALTIME, *IMMOVABLE) for word in ("--set", setting)
    ]
    robot = Launched(tmp_path / "run", *options)
    try:
        eventually(lambda: (neck := robot.board("neck")).module == "mast" and neck.incarnation)
        unplugged = robot.command("unplug", "neck")
        assert unplugged.returncode == 0
        assert "end the process" not in unplugged.stdout + unplugged.stderr
        eventually(lambda: robot.board("neck").module is None)
        assert robot.command("stop").returncode == 0
        robot.launcher.wait(TIMEOUT_S)
    finally:
        robot.kill()
    plugs = json.loads((tmp_path / "run" / "summary.json").read_text())["plugs"]
    assert list(dict.fromkeys(plug["module"] for plug in plugs if plug["module"])) == [
        "head",
        "mast",
    ]
