"""Tests that invalid boards and inputs are rejected in one line, with a specific exit code."""

import json
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from msgspec.structs import replace

from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode, rejection_code
from protocol.robot.scenario import Scenario, canonical
from protocol.wire.enrolment import EnrolmentVerdict
from protocol.wire.frames import VERSION
from tests.commands import decmesh
from tests.system.rig import TIMEOUT_S, Rig, eventually, output_of


def write_scenario(rig: Rig, scenario: Scenario) -> str:
    """Write a scenario to a new file in the rig's folder, and return its path."""
    path = rig.folder / f"other{len(list(rig.folder.iterdir()))}.json"
    path.write_bytes(canonical(scenario))
    return str(path)


def test_mismatched_boards_are_rejected_with_the_reason(make_rig: Callable[..., Rig]) -> None:
    rig = make_rig("run.duration_s=0.05")
    plant = rig.plant()
    eventually(lambda: "waiting for" in output_of(plant))

    other_run = replace(rig.scenario.run, seed=99)
    file = write_scenario(rig, replace(rig.scenario, run=other_run))
    mismatched = rig.start("module_agent", "knee", "--scenario", file)
    assert mismatched.wait(TIMEOUT_S) == rejection_code(EnrolmentVerdict.OTHER_SCENARIO)
    assert "refused: the board was started with scenario" in output_of(mismatched)

    other_rig = replace(rig.scenario.rig, name="another")
    file = write_scenario(rig, replace(rig.scenario, rig=other_rig))
    mismatched = rig.start("module_agent", "knee", "--scenario", file)
    assert mismatched.wait(TIMEOUT_S) == rejection_code(EnrolmentVerdict.WRONG_RIG)
    assert "refused: the board belongs to rig 'another', the plant to rig 'robot'" in output_of(
        mismatched
    )

    unknown = rig.board("elbow")
    assert unknown.wait(TIMEOUT_S) == rejection_code(EnrolmentVerdict.UNKNOWN_JOINT)
    assert output_of(unknown) == "elbow: unknown joint; the body has ankle, knee, hip\n"

    boards = [rig.board(joint) for joint in rig.scenario.joints]
    assert [process.wait(TIMEOUT_S) for process in (plant, *boards)] == [0, 0, 0, 0]


OTHER_VERSION_SCRIPT = """
import sys
import protocol.wire.frames
protocol.wire.frames.VERSION += 1
from module_agent.__main__ import main
sys.exit(main())
"""


def test_board_of_another_version_is_rejected_with_both_versions(
    make_rig: Callable[..., Rig],
) -> None:
    """The board is the built-in one with a different version number."""
    rig = make_rig()
    plant = rig.plant()
    eventually(lambda: "waiting for" in output_of(plant))
    command = [sys.executable, "-c", OTHER_VERSION_SCRIPT, "knee", "--scenario", str(rig.file)]
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)
    assert result.returncode == rejection_code(EnrolmentVerdict.WRONG_VERSION)
    line = f"knee: refused: the board uses version {VERSION + 1}, the plant version {VERSION}\n"
    assert result.stderr == line


def test_second_board_for_a_joint_is_rejected(make_rig: Callable[..., Rig]) -> None:
    """The second board's port is in use too, but it reports the plant's reason."""
    rig = make_rig()
    plant = rig.plant()
    knee = rig.board("knee")
    eventually(lambda: "waiting for ankle, hip" in output_of(plant))
    assert knee.poll() is None
    second = rig.board("knee")
    assert second.wait(TIMEOUT_S) == rejection_code(EnrolmentVerdict.JOINT_TAKEN)
    assert "refused: knee has a board already, boot" in output_of(second)
    assert knee.poll() is None


def test_port_in_use_is_reported_in_one_line(make_rig: Callable[..., Rig]) -> None:
    rig = make_rig()
    first = rig.plant()
    eventually(lambda: "waiting for" in output_of(first))
    second = rig.plant()
    assert second.wait(TIMEOUT_S) == ExitCode.NO_NETWORK
    assert len(output_of(second).splitlines()) == 1
    assert "is in use" in output_of(second)


def test_decmesh_finds_other_ports_when_its_own_are_taken(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    rig = make_rig()
    plant = rig.plant()
    eventually(lambda: "waiting for" in output_of(plant))
    port = rig.scenario.rig.base_port
    settings = ["--set", f"rig.base_port={port}", "--set", "run.duration_s=0.05"]
    result = decmesh("run", "paper", *settings, "--out", str(tmp_path / "run"))
    assert result.returncode == 0, result.stderr


def test_unusable_output_folder_is_reported_in_one_line(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("not a folder")
    result = decmesh("run", "paper", "--out", str(tmp_path / "file" / "run"))
    assert result.returncode == ExitCode.NO_OUTPUT
    assert len(result.stderr.splitlines()) == 1
    assert "--out" in result.stderr

    result = decmesh("run", "paper", "--out", str(tmp_path))
    assert result.returncode == ExitCode.NO_OUTPUT
    assert "is not empty" in result.stderr
    assert (tmp_path / "file").read_text() == "not a folder"


def test_a_bad_scenario_starts_nothing(tmp_path: Path) -> None:
    settings = ["--set", "run.duration_s=-1", "--set", "board.1.joint=ankle"]
    result = decmesh("run", "paper", *settings, "--out", str(tmp_path / "run"))
    assert result.returncode == ExitCode.BAD_INPUT
    assert [line.split(": ")[0] for line in result.stderr.splitlines()] == [
        "--set run.duration_s",
        "--set board.1.joint",
    ]
    assert not (tmp_path / "run").exists()


@pytest.mark.parametrize("module", ["plant_server", "module_agent"])
def test_processes_started_by_hand_check_their_scenario_first(
    make_rig: Callable[..., Rig], module: str
) -> None:
    rig = make_rig()
    joint = ["knee"] if module == "module_agent" else []
    process = rig.start(module, *joint, "--scenario", "paper", "--set", "run.tick_ms=0")
    assert process.wait(TIMEOUT_S) == ExitCode.BAD_INPUT
    assert "run.tick_ms: 0 is too small; use at least 0.1" in output_of(process)


def test_manually_started_plant_rejects_too_long_integration_steps(tmp_path: Path) -> None:
    """This includes resolved scenarios, which are not validated anywhere else."""
    stable = load("paper", ["run.substeps=7", "board.1.passive.damping_nm_s_rad=2000"])
    file = tmp_path / "scenario.json"
    file.write_bytes(canonical(replace(stable, run=replace(stable.run, substeps=1))))
    command = [sys.executable, "-m", "plant_server", "--scenario", str(file)]
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)
    assert result.returncode == ExitCode.BAD_INPUT
    assert "board.1.passive.damping_nm_s_rad: 2000 moves the knee" in result.stderr
    assert "run.substeps=7 " in result.stderr


@pytest.mark.parametrize(
    ("setting", "ending", "code"),
    [
        ("board.0.servo.torque_limit_nm=1", "fell", ExitCode.FELL),
        ("board.2.link.mass_kg=1e-5", "diverged", ExitCode.DIVERGED),
    ],
)
def test_fall_and_divergence_are_regular_results(
    tmp_path: Path, setting: str, ending: str, code: ExitCode
) -> None:
    """Each has its own termination reason and exit code, in both modes, and replays identically."""
    digests = set()
    for mode in ([], ["--twin"]):
        folder = tmp_path / f"run{len(mode)}"
        settings = ["--set", setting, "--set", "run.duration_s=5"]
        result = decmesh("run", "paper", *mode, *settings, "--out", str(folder))
        assert result.returncode == code
        assert f"{ending} at" in result.stderr
        assert "Traceback" not in result.stderr
        summary = json.loads((folder / "summary.json").read_text())
        assert summary["ending"] == ending
        digests.add(summary["state_sha256"])
        assert decmesh("replay", str(folder)).stdout == f"identical: {summary['ticks']} ticks\n"
    assert len(digests) == 1


def test_digest_depends_on_the_seed_but_not_on_the_port() -> None:
    assert load("paper").digest == load("paper", ["rig.base_port=20000"]).digest
    assert load("paper").digest != load("paper", ["run.seed=2"]).digest


def test_a_different_secret_is_named_by_board_and_client(
    make_rig: Callable[..., Rig], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    rig = make_rig()
    plant = rig.plant()
    eventually(lambda: "waiting for" in output_of(plant))
    with monkeypatch.context() as patch:
        patch.setenv("XDG_RUNTIME_DIR", str(tmp_path / "other"))
        knee = rig.board("knee")
        result = decmesh("status", "--rig", rig.address)
    assert result.returncode == ExitCode.PEER_LOST
    assert "XDG_RUNTIME_DIR" in result.stderr
    eventually(lambda: "XDG_RUNTIME_DIR" in output_of(knee))
    eventually(lambda: "XDG_RUNTIME_DIR" in output_of(plant))
    rig.board("hip")
    eventually(lambda: "waiting for ankle, knee\n" in output_of(plant))
    assert output_of(plant).count("different secret") == 1
