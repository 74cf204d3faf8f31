"""Modules as processes: started by the launcher, by `decmesh plug` and by hand."""

import json

from protocol.process.exit_codes import ExitCode, rejection_code
from protocol.wire.enrolment import EnrolmentVerdict
from tests.commands import decmesh
from tests.system.rig import TIMEOUT_S, eventually, output_of, status_of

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
