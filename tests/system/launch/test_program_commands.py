"""A robot of `decmesh plant` and `decmesh board`, in which no board is given the scenario."""

from collections.abc import Callable
from pathlib import Path

import pytest

from plant_server.spool.spool import read_spool
from protocol.process.exit_codes import ExitCode
from tests.system.rig import CRAWL, TIMEOUT_S, Rig, eventually, full_speed, output_of, status_of


def test_boards_find_the_plant_and_a_killed_one_can_be_restarted(
    make_rig: Callable[..., Rig], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    rig = make_rig()
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))  # Hides the robots of other tests.
    monkeypatch.chdir(tmp_path)
    spool = tmp_path / "run.spool"
    ankle = rig.start("decmesh", "board", "ankle")
    eventually(lambda: "waiting for a plant" in output_of(ankle))
    settings = f"--set=rig.base_port={rig.scenario.rig.base_port}", "--set=unattended.how=braked"
    options = "--duration=1", "--loss=5%", f"--spool={spool}", *settings, *CRAWL
    plant = rig.start("decmesh", "plant", "paper", *options)
    knee, hip = (rig.start("decmesh", "board", joint) for joint in ("knee", "hip"))
    eventually(lambda: status_of(rig.address)["tick"] > 0)
    hip.kill()
    eventually(lambda: "hip died" in output_of(plant))
    hip = rig.start("decmesh", "board", "hip")
    eventually(lambda: "hip is back" in output_of(plant))
    full_speed(rig.address, plant)
    assert plant.wait(TIMEOUT_S) == ExitCode.PEER_LOST
    assert [board.wait(TIMEOUT_S) for board in (ankle, knee, hip)] == [ExitCode.OK] * 3
    assert read_spool(spool).ticks[-1].tick == 999


def test_the_final_output_names_an_abandoned_event_and_unchecked_warnings(
    make_rig: Callable[..., Rig],
) -> None:
    plug = 'event=[{at_s=0.05, do="plug", joint="neck", module="head"}]'
    rig = make_rig("run.duration_s=0.1", plug, source="add-module")
    plant = rig.plant("--plug-within", "100ms")
    for joint in ("ankle", "knee", "hip"):
        rig.board(joint)
    assert plant.wait(TIMEOUT_S) == ExitCode.OK
    warnings, abandoned, result = output_of(plant).splitlines()[-3:]
    assert "warnings are not checked" in warnings
    assert "decmesh run SCENARIO --by-hand" in warnings, "the temporary spool is deleted"
    assert "abandoned: neck could not be plugged" in abandoned
    assert result.endswith("but 1 event was abandoned")
