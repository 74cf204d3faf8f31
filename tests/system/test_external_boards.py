"""Boards that are other people's programs, in real processes, and what their recordings prove."""

import json
from pathlib import Path
from typing import Any

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.recorded import read_spool_of
from tests.system.rig import twin_digest

pytestmark = [pytest.mark.processes, pytest.mark.slow]

SMALLEST = ["{python}", "deploy/boards/smallest_board.py", "{board}"]
OURS = ["{python}", "-m", "module_agent", "{joint}", "--scenario", "{scenario}"]


def run(folder: Path, scenario: str, commands: dict[int, list[str]], *settings: str) -> str:
    """Run a scenario with these programs; what was said on the way."""
    programs = [f"board.{board}.command={json.dumps(words)}" for board, words in commands.items()]
    words = [word for one in (*programs, *settings) for word in ("--set", one)]
    done = decmesh("run", scenario, "--json", "--out", str(folder), *words)
    assert done.returncode == ExitCode.OK, done.stderr
    return done.stderr


def replayed(folder: Path) -> tuple[int, dict[str, Any]]:
    done = decmesh("replay", "--json", str(folder))
    facts: dict[str, Any] = json.loads(done.stdout)
    return done.returncode, facts


def test_the_smallest_board_takes_part_and_is_played_back(tmp_path: Path) -> None:
    """Body and neighbours are verified to the bit, from what the foreign board said."""
    folder = tmp_path / "run"
    run(folder, "paper", {2: SMALLEST}, "run.duration_s=0.3")
    code, facts = replayed(folder)
    assert facts["identical"], facts
    (account,) = facts["foreign"]
    assert account["joint"] == "hip"
    assert not account["proved"]
    assert "torque_nm of the torque frame of hip" in account["why"]
    assert code == ExitCode.PARTLY_PROVED


def test_a_foreign_board_that_says_what_ours_says_is_proved(tmp_path: Path) -> None:
    """Under faults of its links, killed and plugged in again as any board."""
    folder = tmp_path / "run"
    out_and_in = '[{do="unplug", joint="knee", at_s=0.1}, {do="plug", joint="knee", at_s=0.2}]'
    settings = ["run.duration_s=0.4", f"event={out_and_in}"]
    run(folder, "lossy", {1: OURS}, *settings)
    code, facts = replayed(folder)
    assert (code, facts["identical"]) == (ExitCode.OK, True), facts
    summary = json.loads((folder / "summary.json").read_text())
    assert summary["state_sha256"] == twin_digest(*settings, source="lossy")


def test_in_realtime_it_is_played_back_too(tmp_path: Path) -> None:
    folder = tmp_path / "run"
    run(folder, "paper", {2: OURS}, "run.duration_s=0.5", "run.mode=realtime")
    spool = read_spool_of(folder)
    assert spool.realtime
    code, facts = replayed(folder)
    assert not facts["differences"], facts
    assert code == ExitCode.PARTLY_PROVED


def test_what_a_program_says_is_shown_under_its_name(tmp_path: Path) -> None:
    done = decmesh(
        "run", "paper", "--out", str(tmp_path / "run"), "--set",
        'board.0.command=["sh", "-c", "echo it is broken >&2; exit 3"]',
    )  # fmt: skip
    assert done.returncode == ExitCode.PEER_LOST
    assert "ankle: it is broken" in done.stderr
    assert "ankle ended with code 3" in done.stderr


def test_a_board_without_traces_gets_no_realtime_statistics(tmp_path):
    run(tmp_path / "run", "paper", {2: SMALLEST}, "run.duration_s=1", "run.mode=realtime")
    boards = json.loads((tmp_path / "run" / "summary.json").read_text())["realtime"]["boards"]
    hip, knee = boards["hip"], boards["knee"]
    assert hip["epochs_decided"] is hip["epochs_missed"] is hip["missed_share"] is None
    assert hip["torque_age_ms"]["p50"] is knee["neighbour_age_ms"]["hip"]["p50"] is None
    assert knee["torque_age_ms"]["p50"] is not None


def test_a_board_that_ignores_the_features_of_the_scenario_is_rejected(tmp_path: Path) -> None:
    settings = [f"board.2.command={json.dumps(SMALLEST)}", "bus.kind=uart", "election=quorum"]
    words = [word for one in settings for word in ("--set", one)]
    done = decmesh("run", "paper", "--out", str(tmp_path / "run"), *words)
    assert done.returncode == ExitCode.PEER_LOST
    assert "bus (" in done.stderr
    assert "quorum (" in done.stderr
