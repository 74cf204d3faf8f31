"""Boards that are started by hand: finding their plant, `status --wait` and unplugging."""

import json
import re
from pathlib import Path

import pytest

from decmesh.launch import waiting
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.system.lan import COARSE_REALTIME, IMMOVABLE
from tests.system.rig import TIMEOUT_S, eventually, output_of, status_of

ENDLESS = "run.duration_s=1000", "unattended.how=braked"
SLOW = "--pace", "0.05"
JOINTS = "ankle", "knee", "hip"


def wait(rig):
    result = decmesh("status", "--wait", "--json", "--rig", rig.address)
    assert result.returncode == ExitCode.OK, result.stderr
    return json.loads(result.stdout)


def test_a_board_waits_beside_a_full_robot_and_ignores_an_edit(make_rig, tmp_path, monkeypatch):
    full, rig = make_rig(*ENDLESS), make_rig(*ENDLESS, "run.seed=2")
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    full.plant("--hold")
    for joint in JOINTS:
        full.board(joint)
    assert waiting.wait_until_running(full.address, TIMEOUT_S)[1]["begun"]  # Before the plant.
    port = rig.scenario.rig.base_port
    status = rig.start("decmesh", "status", "--wait", f"--rig={port}")
    ankle = rig.start("decmesh", "board", "ankle", f"--rig={port}")
    eventually(lambda: "waiting for a plant" in output_of(ankle))

    monkeypatch.setattr(waiting, "VACANCY_WITHIN_S", 0.0)
    assert waiting.wait_for_plant("knee", None, print)["base_port"] == full.scenario.rig.base_port
    monkeypatch.setattr(waiting, "VACANCY_WITHIN_S", TIMEOUT_S)
    plants = []
    entry = waiting.wait_for_plant(
        "knee", None, lambda _: plants or plants.append(rig.plant(*SLOW))
    )
    assert entry["base_port"] == port

    rig.file.write_text("edited")
    assert status.poll() is None
    boards = [ankle, *(rig.start("decmesh", "board", joint) for joint in JOINTS[1:])]
    assert status.wait(TIMEOUT_S) == ExitCode.OK
    assert all("admitted and running" in output_of(board) for board in boards)
    decmesh("stop", "--rig", rig.address)
    plants[0].wait(TIMEOUT_S)
    assert not Path(entry["board_options"][1]).parent.exists()


def test_a_timeout_names_the_missing_boards(make_rig):
    rig = make_rig("event=[]", source="add-module")
    rig.plant()
    hip = rig.board("hip")
    eventually(lambda: re.search(r"waiting for knee \(\S+ connection refused\)\n", output_of(hip)))
    result = decmesh("status", "--wait", "--timeout=2s", "--rig", rig.address)
    assert result.returncode == ExitCode.PEER_LOST
    assert result.stderr.endswith("ankle, knee\n")


@pytest.mark.parametrize("mode", ["lockstep", "realtime", "datagram"])
def test_an_unplugged_board_stays_out_until_it_is_plugged_or_replaced(make_rig, tmp_path, mode):
    realtime = () if mode == "lockstep" else COARSE_REALTIME
    transport = ["rig.transport=datagram"] if mode == "datagram" else []
    rig = make_rig(*realtime, *transport, *IMMOVABLE, *ENDLESS)
    spool = tmp_path / "run.spool"
    plant = rig.plant("--spool", str(spool), *(() if realtime else SLOW))
    _, knee, _ = map(rig.board, JOINTS)
    wait(rig)

    def unplug():
        assert decmesh("unplug", "knee", "--rig", rig.address).returncode == ExitCode.OK
        eventually(lambda: status_of(rig.address)["boards"][1]["state"] == "absent")
        tick = status_of(rig.address)["tick"]
        eventually(lambda: status_of(rig.address)["tick"] > tick + 10)
        assert status_of(rig.address)["boards"][1]["state"] == "absent"

    unplug()
    assert "decmesh plug knee" in output_of(knee)
    assert not json.loads(decmesh("plug", "knee", "--json", "--rig", rig.address).stdout)["to_do"]
    tick = wait(rig)["tick"]
    eventually(lambda: status_of(rig.address)["tick"] > tick + 30)  # Counters are sent in rotation.
    board = status_of(rig.address)["boards"][1]
    assert board["incarnation"] >= 2
    assert realtime or board["counters"]["refused_tick"] <= 4, "two old frames per link"
    unplug()
    knee.terminate()
    knee.wait(TIMEOUT_S)
    knee = rig.board("knee")
    wait(rig)
    unplug()
    decmesh("stop", "--rig", rig.address)
    plant.wait(TIMEOUT_S)
    assert knee.wait(TIMEOUT_S) == ExitCode.OK
    assert "died" not in output_of(plant)
    assert decmesh("replay", str(spool)).returncode == ExitCode.OK


def test_a_scheduled_outage_gives_the_same_run_as_in_process(make_rig, tmp_path):
    outage = 'event=[{at_s=0.05, do="unplug", joint="knee", duration_s=0.05}]'
    rig = make_rig("run.duration_s=0.3", outage)
    spool = tmp_path / "hand" / "run.spool"
    processes = [rig.plant("--spool", str(spool)), *map(rig.board, JOINTS)]
    assert [process.wait(TIMEOUT_S) for process in processes] == [ExitCode.OK] * 4
    decmesh("recover", str(spool.parent))
    decmesh("run", str(rig.file), "--twin", "--out", str(tmp_path / "twin"))
    hand, twin = (
        json.loads((tmp_path / run / "summary.json").read_text()) for run in ("hand", "twin")
    )
    assert hand["state_sha256"] == twin["state_sha256"]


def test_an_unplugged_module_exits(make_rig):
    rig = make_rig("event=[]", *ENDLESS, source="add-module")
    rig.plant(*SLOW)
    for joint in JOINTS:
        rig.board(joint)
    wait(rig)
    neck = rig.board("neck", "--module", "head")
    eventually(lambda: "admitted" in output_of(neck))
    decmesh("unplug", "neck", "--rig", rig.address)
    assert neck.wait(TIMEOUT_S) == ExitCode.OK
    assert "decmesh board neck" in output_of(neck)
