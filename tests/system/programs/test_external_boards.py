"""Tests of external board programs in real processes, and of replaying their recordings."""

import json
from pathlib import Path

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.recorded import read_spool_of
from tests.system.external_boards import BUILT_IN, SMALLEST, replayed, run
from tests.system.lan import IMMOVABLE
from tests.system.rig import twin_digest

pytestmark = [pytest.mark.processes, pytest.mark.slow]


def test_smallest_board_takes_part_and_replays_from_its_recorded_output(tmp_path: Path) -> None:
    """The body and the neighbours are verified bit for bit from the external board's recorded
    output.
    """
    folder = tmp_path / "run"
    run(folder, "paper", {2: SMALLEST}, "run.duration_s=0.3")
    code, facts = replayed(folder)
    assert facts["identical"], facts
    (external,) = facts["foreign"]
    assert external["joint"] == "hip"
    assert not external["proved"]
    assert "torque_nm of the torque frame of hip" in external["why"]
    assert code == ExitCode.PARTLY_PROVED


def test_external_board_with_identical_output_is_fully_verified(tmp_path: Path) -> None:
    """This holds under link faults, and when the board is unplugged and plugged in again."""
    folder = tmp_path / "run"
    replug = '[{do="unplug", joint="knee", at_s=0.1}, {do="plug", joint="knee", at_s=0.2}]'
    settings = ["run.duration_s=0.4", f"event={replug}"]
    run(folder, "lossy", {1: BUILT_IN}, *settings)
    code, facts = replayed(folder)
    assert (code, facts["identical"]) == (ExitCode.OK, True), facts
    summary = json.loads((folder / "summary.json").read_text())
    assert summary["state_sha256"] == twin_digest(*settings, source="lossy")


def test_external_boards_on_two_legs_match_the_built_in_ones(tmp_path):
    pytest.importorskip("mujoco")
    folder = tmp_path / "run"
    replug = '[{do="unplug", joint="left_knee", at_s=0.05, duration_s=0.05}]'
    settings = ["run.duration_s=0.21", "link.loss=0.1", f"event={replug}"]
    joints = ["left_knee", "right_ankle", "right_hip", "right_hip_roll"]
    run(folder, "biped", dict.fromkeys(joints, BUILT_IN), *settings)
    code, facts = replayed(folder)
    assert (code, [board["joint"] for board in facts["foreign"]]) == (ExitCode.OK, joints), facts
    summary = json.loads((folder / "summary.json").read_text())
    assert summary["state_sha256"] == twin_digest(*settings, source="biped")


@pytest.mark.usefixtures("_long_lease")
def test_external_board_in_realtime_replays_from_its_recorded_output(tmp_path: Path) -> None:
    folder = tmp_path / "run"
    run(folder, "paper", {2: BUILT_IN}, "run.duration_s=0.5", "run.mode=realtime", *IMMOVABLE)
    spool = read_spool_of(folder)
    assert spool.realtime
    code, facts = replayed(folder)
    assert not facts["differences"], facts
    assert code == ExitCode.PARTLY_PROVED


def test_program_output_is_prefixed_with_its_joint(tmp_path: Path) -> None:
    result = decmesh(
        "run", "paper", "--out", str(tmp_path / "run"), "--set",
        'board.0.command=["sh", "-c", "echo it is broken >&2; exit 3"]',
    )  # fmt: skip
    assert result.returncode == ExitCode.PEER_LOST
    assert "ankle: it is broken" in result.stderr
    assert "ankle ended with code 3" in result.stderr


@pytest.mark.usefixtures("_long_lease")
def test_a_board_without_traces_gets_no_realtime_statistics(tmp_path):
    run(
        tmp_path / "run",
        "paper",
        {2: SMALLEST},
        "run.duration_s=1",
        "run.mode=realtime",
        *IMMOVABLE,
    )
    boards = json.loads((tmp_path / "run" / "summary.json").read_text())["realtime"]["boards"]
    hip, knee = boards["hip"], boards["knee"]
    assert hip["epochs_decided"] is hip["epochs_missed"] is hip["missed_share"] is None
    assert hip["torque_age_ms"]["p50"] is knee["neighbour_age_ms"]["hip"]["p50"] is None
    assert knee["torque_age_ms"]["p50"] is not None


def test_a_board_that_ignores_the_features_of_the_scenario_is_rejected(tmp_path: Path) -> None:
    settings = [f"board.2.command={json.dumps(SMALLEST)}", "bus.kind=uart", "election=quorum"]
    options = [word for setting in settings for word in ("--set", setting)]
    result = decmesh("run", "paper", "--out", str(tmp_path / "run"), *options)
    assert result.returncode == ExitCode.PEER_LOST
    assert "bus (" in result.stderr
    assert "quorum (" in result.stderr
