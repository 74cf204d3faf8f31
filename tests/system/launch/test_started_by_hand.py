"""Commands on a plant that was started without a launcher."""

import json
import os

import pytest

from decmesh.launch import rigs
from decmesh.scenario.load import load
from plant_server.spool.spool import read_spool
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import LinkChange
from tests.commands import decmesh
from tests.ports import in_rig_folder_only
from tests.system.rig import TIMEOUT_S, Rig, eventually, output_of, status_of


@pytest.fixture
def by_hand(tmp_path, monkeypatch):
    """A robot with free ports and an empty rig folder."""
    scenario = load("paper", [f"rig.base_port={20_000 + os.getpid() % 20_000}"])
    with in_rig_folder_only(rigs.claim(scenario, tmp_path)) as placed:
        monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path / "runtime"))
        rig = Rig(tmp_path, placed)
        yield rig
        for process in rig.processes:
            process.kill()
            process.wait()


def test_a_paused_plant_is_found_stopped_and_replayed(by_hand, tmp_path):
    plant = by_hand.plant("--spool", str(tmp_path / "run.spool"), "--hold")
    boards = [by_hand.board(joint) for joint in by_hand.scenario.joints]
    eventually(lambda: status_of(by_hand.scenario.rig.base_port)["held"])
    assert "paused" in decmesh("status").stdout
    reply = json.loads(decmesh("loss", "20%", "--for", "5ms", "--json").stdout)
    assert (reply["tick"], reply["until_tick"]) == (1, 6)
    assert decmesh("step", "20").returncode == 0
    eventually(lambda: status_of(tmp_path)["tick"] == 20)
    assert decmesh("stop").returncode == 0
    assert plant.wait(TIMEOUT_S) == ExitCode.STOPPED, output_of(plant)
    for board in boards:
        board.wait(TIMEOUT_S)
    assert not list(rigs.folder().glob("*.json"))
    changes = [
        (record.tick, event.changes)
        for record in read_spool(tmp_path / "run.spool").ticks
        for event in record.events
        if isinstance(event, LinkChange)
    ]
    assert changes == [(1, {"loss": 0.2}), (6, {"loss": 0.0})]
    assert decmesh("recover", str(tmp_path)).returncode == 0
    summary = json.loads((tmp_path / "summary.json").read_bytes())
    assert (summary["ending"], summary["ticks"]) == ("stopped", 20)
    assert decmesh("replay", str(tmp_path)).stdout == "identical: 20 ticks\n"


def test_a_plant_that_waits_for_its_boards_can_be_stopped(by_hand):
    plant = by_hand.plant()
    eventually(lambda: "waiting for" in output_of(plant))
    assert decmesh("stop").returncode == 0
    assert plant.wait(TIMEOUT_S) == ExitCode.STOPPED
