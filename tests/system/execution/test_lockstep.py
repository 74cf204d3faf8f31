"""Tests that processes over Zenoh and the in-process run are bit-identical (S19, S20)."""

import json
import multiprocessing
from collections.abc import Callable
from pathlib import Path

import pytest

from decmesh.recording.trajectory import trajectory
from decmesh.scenario.load import load
from tests.commands import decmesh
from tests.decmesh.reference_runs import run_twin
from tests.recorded import read_run
from tests.system.rig import TIMEOUT_S, Rig, eventually, output_of, twin_digest


def burn() -> None:
    while True:
        pass


@pytest.mark.parametrize(
    "variant",
    [
        pytest.param("election.enabled=true", marks=pytest.mark.core),
        "election.enabled=false",
        "run.link_frame=compact",
    ],
)
def test_processes_and_twin_are_bit_identical(tmp_path: Path, variant: str) -> None:
    settings = ("run.duration_s=0.6", variant)
    options = [word for setting in settings for word in ("--set", setting)]
    result = decmesh("run", "paper", *options, "--out", str(tmp_path / "run"))
    assert result.returncode == 0, result.stderr
    summary = json.loads((tmp_path / "run" / "summary.json").read_text())
    assert summary["mode"] == "processes"
    assert summary["ticks"] == 600
    assert summary["state_sha256"] == twin_digest(*settings)


def test_a_loaded_machine_changes_nothing(tmp_path: Path) -> None:
    """Slow processes are waited for, so timing has no effect."""
    hogs = [multiprocessing.get_context("spawn").Process(target=burn) for _ in range(2)]
    for hog in hogs:
        hog.start()
    try:
        settings = ("run.duration_s=0.3",)
        result = decmesh("run", "paper", "--set", *settings, "--out", str(tmp_path / "run"))
    finally:
        for hog in hogs:
            hog.kill()
            hog.join()
    assert result.returncode == 0, result.stderr
    run = read_run(tmp_path / "run")
    assert run is not None
    assert run.state_sha256 == twin_digest(*settings)


@pytest.mark.core
def test_processes_can_be_started_in_any_order(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    """The hip starts first, then the plant, then the others. Each logs which peers it waits for."""
    rig = make_rig("run.duration_s=0.2")
    hip = rig.board("hip")
    eventually(
        lambda: "hip: waiting for the plant of rig 'robot' at tcp/127.0.0.1:" in output_of(hip)
    )
    eventually(lambda: "connection refused" in output_of(hip))
    assert "secret" not in output_of(hip), "there is no plant that could have rejected it"
    plant = rig.plant("--spool", str(tmp_path / "run.spool"))
    eventually(lambda: "plant: waiting for ankle, knee" in output_of(plant))
    eventually(lambda: "hip: enrolled; waiting for knee" in output_of(hip))
    ankle = rig.board("ankle")
    knee = rig.board("knee")
    assert [process.wait(TIMEOUT_S) for process in (plant, ankle, knee, hip)] == [0, 0, 0, 0]
    run = read_run(tmp_path)
    assert run is not None
    assert run.state_sha256 == twin_digest("run.duration_s=0.2")


def test_five_segment_robot_matches_the_twin(tmp_path: Path) -> None:
    """No code assumes the three segments of the paper's body."""
    entries = []
    for i in range(5):
        top = "imu = true" if i == 4 else ""
        entries.append(
            f'[[board]]\njoint = "j{i}"\ncontrols = "joint-angle"\ninitial_deg = {3 - i}\n{top}\n'
            f"lumped_delay_ms = 4\n"
            f"[board.servo]\nkp_nm_rad = 60\nkd_nm_s_rad = 1\ngravity_weight = 0.5\n"
            f'[board.link]\nname = "l{i}"\nmass_kg = 4\nlength_m = 0.2\ncom_m = 0.1\n'
        )
    file = tmp_path / "five.toml"
    file.write_text("[run]\nduration_s = 0.2\n[election]\nrounds = 4\n" + "\n".join(entries))
    # These gains hold the body for only 3 s.
    result = decmesh("run", str(file), "--no-follow-up", "--out", str(tmp_path / "run"))
    assert result.returncode == 0, result.stderr
    summary = json.loads((tmp_path / "run" / "summary.json").read_text())
    scenario = load(str(file))
    twin = trajectory(scenario, *run_twin(scenario))
    assert summary["state_sha256"] == twin.state_sha256
