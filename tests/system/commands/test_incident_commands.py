"""Commands for a board's cables and for all boards, with real processes."""

import json

import pytest

import decmesh as api
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.recorded import read_run
from tests.system.rig import SLOWLY, TIMEOUT_S, Launched, eventually, twin_digest

pytestmark = [pytest.mark.processes, pytest.mark.slow]


def test_a_bus_off_and_a_power_failure_are_saved_and_replayed(tmp_path):
    run = Launched(tmp_path / "run", *SLOWLY)
    try:
        with api.connect(run.folder) as robot:
            eventually(lambda: robot.status()["tick"] > 0)
            assert robot.command("cut knee --for 5ms").count("until tick") == 2
            reply = json.loads(run.command("unplug", "all", "--for", "5ms", "--json").stdout)
            spans = [(entry["tick"], entry["until_tick"]) for entry in reply["boards"]]
            assert spans == [(reply["tick"] + i, reply["tick"] + i + 5) for i in range(3)]
            eventually(lambda: robot.status()["tick"] > reply["until_tick"])
            robot.command("unplug knee")
            assert "skipped: hip" in robot.command("plug all")
            assert [board["incarnation"] for board in robot.status()["boards"]] == [2, 3, 2]
            robot.command("stop")
        run.launcher.wait(TIMEOUT_S)
    finally:
        run.kill()
    assert decmesh("replay", run.folder).returncode == ExitCode.OK
    saved = tmp_path / "saved.toml"
    assert decmesh("save", run.folder, "--out", saved).returncode == ExitCode.OK
    assert twin_digest(source=str(saved)) == read_run(run.folder).state_sha256


def test_a_plant_at_full_speed_without_boards_still_answers(tmp_path):
    """Without boards, a tick takes microseconds. Short ticks keep the end of the run far away."""
    run = Launched(tmp_path / "run", "--set", "run.tick_ms=0.1")
    try:
        with api.connect(run.folder) as robot:
            robot.command("unplug all")
            eventually(lambda: not any(board["incarnation"] for board in robot.status()["boards"]))
            robot.command("plug all")
            assert [board["incarnation"] for board in robot.status()["boards"]] == [2, 2, 2]
    finally:
        run.kill()
