"""`decmesh plant` records and analyses a robot whose boards the user starts."""

import json
import re
import subprocess
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import pytest

from decmesh.launch import rigs
from plant_server.spool.spool import read_spool
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.docs.documents import CHAPTERS, text_of
from tests.screen import Screen, decmesh_screen
from tests.system.rig import (
    TIMEOUT_S,
    Process,
    Rig,
    alive,
    children_of,
    eventually,
    output_of,
    status_of,
    twin_digest,
)


@pytest.fixture
def rig(make_rig: Callable[..., Rig], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Rig:
    """Reserve ports, and hide the robots and runs of other tests."""
    reserved = make_rig("rig.base_port=17732")
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    return reserved


def port_option(rig: Rig) -> str:
    return f"--set=rig.base_port={rig.scenario.rig.base_port}"


def start_plant(rig: Rig, *options: str, stdin: int = subprocess.DEVNULL) -> Process:
    return rig.start("decmesh", "plant", port_option(rig), *options, stdin=stdin)


def start_boards(rig: Rig) -> list[Process]:
    return [rig.start("decmesh", "board", joint) for joint in rig.scenario.joints]


@pytest.mark.core
def test_the_documented_recipe_measures_a_killed_and_restarted_board(
    rig: Rig, tmp_path: Path
) -> None:
    guide = text_of(CHAPTERS / "start.md")
    first, *others = re.findall(r"^decmesh ((?:plant|board) .*)", guide, re.MULTILINE)
    with ExitStack() as stack:

        def terminal(command: str) -> Screen:
            return stack.enter_context(decmesh_screen(command, columns=100, cwd=tmp_path))

        def run_for(ticks: int) -> None:
            end = max(status_of(rig.address)["tick"], 0) + ticks
            control(f"step {ticks}")
            plant.wait_until(lambda: status_of(rig.address)["tick"] >= end)

        def control(command: str) -> None:
            assert decmesh(*command.split(), "--rig", rig.address).returncode == ExitCode.OK

        # Steps place the outage, so that a shorter run cannot end before the restart.
        plant = terminal(f"{first} {port_option(rig)} --duration 2 --hold")
        ankle, knee, hip = map(terminal, others)
        plant.wait_for("the run begins")
        plant.wait_until(lambda: status_of(rig.address)["tick"] == 0)
        run_for(300)
        hip.press_ctrl_c()
        plant.wait_for("hip was unplugged")
        assert hip.finish() == ExitCode.STOPPED
        run_for(500)
        hip = terminal(others[-1])
        hip.wait_for("enrolled")
        control("resume")
        assert plant.finish() == ExitCode.OK, plant.text
        for board in (ankle, knee, hip):
            board.wait_for("run over")
        for pattern in (
            "loss 5 %",
            r"Rounds (median|at most) \d",
            r"Latency (median|at most) \d.* ms to agreement",
            r"Leaders exactly one",
            r" s hip.* unplugged",
            r"all agree \d+ ms after its return",
            r"Verdict PASS",
            r"run\.mcap",
        ):
            assert re.search(pattern, plant.text), plant.text
        replay = terminal("replay")
        assert replay.finish() == ExitCode.OK
        assert "identical" in replay.text


def test_requirements_are_checked_in_a_folder_that_cannot_be_written(
    rig: Rig, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    Path("runs").touch()  # Permissions would not stop root.
    Path("gate.toml").write_text('extends = "paper"\nrequire = ["leader_p99_ms < 1"]\n')
    plant = start_plant(rig, "gate.toml", "--duration=0.2", "--junit=junit.xml")
    start_boards(rig)
    assert plant.wait(TIMEOUT_S) == ExitCode.VIOLATED, output_of(plant)
    (file,) = tmp_path.glob("decmesh-run-*/summary.json")
    assert f"recording to {file.parent}" in output_of(plant)
    assert json.loads(file.read_text())["state_sha256"] == twin_digest("run.duration_s=0.2")
    assert "<failure" in Path("junit.xml").read_text()


def test_the_end_of_input_saves_the_run_and_keeps_the_spool(rig: Rig) -> None:
    plant = start_plant(rig, "--lifeline", "--spool=a/b.raw", "--pace=0.05", stdin=subprocess.PIPE)
    start_boards(rig)
    eventually(lambda: status_of(rig.address)["tick"] > 20)
    assert plant.stdin is not None
    plant.stdin.close()
    assert plant.wait(TIMEOUT_S) == ExitCode.STOPPED
    assert len(list(Path().glob("runs/*/run.mcap"))) == 1
    recorded = Path("a/b.raw").read_bytes()
    assert start_plant(rig, "--spool=a/b.raw").wait(TIMEOUT_S) == ExitCode.NO_OUTPUT
    assert Path("a/b.raw").read_bytes() == recorded


@pytest.mark.interpreters
def test_a_killed_command_leaves_no_process(rig: Rig) -> None:
    plant, boards = start_plant(rig, "--pace=0.05"), start_boards(rig)
    eventually(lambda: "the run begins" in output_of(plant))
    (child,) = children_of(plant.pid)
    plant.kill()
    eventually(lambda: not alive(child) and all(board.poll() is not None for board in boards))
    assert not rigs.running()


def test_a_chosen_port_that_is_in_use_is_an_error(rig: Rig) -> None:
    first = start_plant(rig)
    eventually(lambda: "waiting for" in output_of(first))
    second = start_plant(rig)
    assert second.wait(TIMEOUT_S) == ExitCode.NO_NETWORK
    assert str(rig.scenario.rig.base_port) in output_of(second)


@pytest.mark.slow
def test_no_mcap_keeps_the_spool_with_its_judgement(rig: Rig, tmp_path: Path) -> None:
    plant = start_plant(rig, "--duration=0.1", "--no-mcap", "--allow=lost-event", "--out=out")
    start_boards(rig)
    assert plant.wait(TIMEOUT_S) == ExitCode.OK
    assert not (tmp_path / "out/run.mcap").exists()
    assert read_spool(tmp_path / "out/run.spool").facts["judging"]["allow"] == ["lost-event"]
