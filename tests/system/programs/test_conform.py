"""Tests of `decmesh conform` with the built-in board, the smallest board and other programs."""

import json
import re
import sys
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.conformance import script_builders
from decmesh.conformance.clauses import CLAUSES, Clause, Role, run_clause
from decmesh.conformance.comparison import ClauseResult, Verdict, check_clause
from decmesh.conformance.harness import run_script
from decmesh.conformance.script_builders import ScriptedRobot
from decmesh.launch.programs import program_command
from deploy.boards import hip_board
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.system.external_boards import BUILT_IN, SMALLEST

pytestmark = [pytest.mark.processes, pytest.mark.slow]


def conform(*argv: str) -> tuple[int, dict[str, Any]]:
    result = decmesh("conform", *argv, "--json")
    facts: dict[str, Any] = json.loads(result.stdout)
    return result.returncode, facts


def conform_built_in(*argv: str) -> tuple[int, dict[str, Any]]:
    """Start the board of each clause without `exit_with_parent`, so that it can be a fork."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("decmesh.conformance.harness.board_command", program_command)
        command = ["conform", " ".join(BUILT_IN), *argv, "--json"]
        result = CliRunner().invoke(app, command, catch_exceptions=False)
    return result.exit_code, json.loads(result.stdout)


def results(facts: dict[str, Any]) -> dict[str, str]:
    return {entry["clause"]: entry["result"] for entry in facts["clauses"]}


def run_one_clause(command: list[str], clause: Clause, joint: str, folder: Path) -> Verdict:
    script = clause.builder(ScriptedRobot("paper", (), joint))
    assert script is not None
    return check_clause(clause, script, run_script(script, command, folder))


def test_built_in_board_passes_every_clause(tmp_path: Path) -> None:
    report = tmp_path / "report.xml"
    argv = "--joint", "knee", "--ticks", "0", "--within", "60s", "--junit", str(report)
    code, facts = conform_built_in(*argv)
    assert set(results(facts).values()) == {ClauseResult.PASSED}, facts
    assert len(facts["clauses"]) == len(CLAUSES) + 1
    assert code == ExitCode.OK
    suite = ET.parse(report).getroot()  # noqa: S314 - written by this test
    assert (suite.get("failures"), len(suite)) == ("0", len(CLAUSES) + 1)


def test_built_in_board_passes_a_whole_scenario(tmp_path: Path) -> None:
    assert (
        run_one_clause(BUILT_IN, run_clause("storm", 1000), "hip", tmp_path).result
        is ClauseResult.PASSED
    )


def test_built_in_board_conforms_on_two_legs() -> None:
    pytest.importorskip("mujoco")
    argv = "--scenario", "biped", "--joint", "left_ankle", "--role", "smallest"
    code, facts = conform_built_in(*argv)
    assert {name for name, result in results(facts).items() if result != "passed"} == {"timing"}
    assert code == ExitCode.OK


def test_smallest_board_passes_the_clauses_of_its_role() -> None:
    code, facts = conform(" ".join(SMALLEST), "--joint", "hip", "--role", "smallest")
    assert {name for name, result in results(facts).items() if result != "passed"} == {"timing"}
    assert code == ExitCode.OK


@pytest.mark.parametrize(
    ("recipe", "reason"),
    [
        (script_builders.missing_frame, "tick 3:.*torque.*expected.*stall"),
        (script_builders.repeated_observation, "tick 4:.*6.*expected 4"),
    ],
)
def test_smallest_board_fails_clauses_beyond_its_role(
    recipe: script_builders.ScriptBuilder, reason: str, tmp_path: Path
) -> None:
    clause = next(clause for clause in CLAUSES if clause.builder is recipe)
    verdict = run_one_clause(SMALLEST, clause, "hip", tmp_path)
    assert verdict.result is ClauseResult.FAILED
    assert re.search(reason, verdict.detail)


@pytest.mark.parametrize(
    ("check", "replacement", "defect"),
    [
        (" or zlib.crc32(payload[:-4]) != crc_of(payload)", "", "a wrong CRC"),
        (
            "(version, number) == (VERSION, KINDS[kind])",
            "number == KINDS[kind]",
            "a wrong version",
        ),
        ("not self.is_in_range(frame) or ", "", "an out-of-range value"),
        ("VERSION = 3", "VERSION = 3", ""),
    ],
    ids=["no crc", "no version", "no range", "unchanged"],
)
def test_a_standing_board_must_check_crc_version_and_range(
    check: str, replacement: str, defect: str, tmp_path: Path
) -> None:
    source = Path(hip_board.__file__).read_text()
    assert source.count(check) == 1
    (program := tmp_path / "edited_board.py").write_text(source.replace(check, replacement))
    clause = next(clause for clause in CLAUSES if clause.name == "invalid frames")
    verdict = run_one_clause([sys.executable, str(program), "{board}"], clause, "hip", tmp_path)
    result = ClauseResult.FAILED if defect else ClauseResult.PASSED
    assert (clause.role, verdict.result) == (Role.STANDING, result), verdict.detail
    assert (f"consumed a frame with {defect} (heard_tick" in verdict.detail) == bool(defect)


def test_error_output_of_a_failing_program_is_quoted() -> None:
    code, facts = conform('sh -c "echo it is broken >&2; exit 3"', "--joint", "hip")
    first, *others = facts["clauses"]
    assert re.search(r"exit.*expected.*enrolment.*it is broken", first["why"])
    assert {other["result"] for other in others} == {"not tried"}
    assert code == ExitCode.FAILED


@pytest.mark.parametrize(
    ("argv", "line"),
    [
        (("./nothing", "--joint", "hip"), "'./nothing' not found"),
        (("x {word}", "--joint", "hip"), "placeholder {word}"),
        (("x", "--joint", "toe"), "ankle, knee, hip"),
        (("x", "--joint", "hip", "--role", "large"), "smallest, standing, whole"),
        (("x", "--joint", "hip", "--set", "run.mode=realtime"), "lockstep"),
        (("x", "--joint", "hip", "--set", "election.timer=gossip"), "--set election.timer=plant"),
    ],
)
def test_invalid_arguments_are_reported_in_one_line(argv: tuple[str, ...], line: str) -> None:
    result = decmesh("conform", *argv)
    assert result.returncode == ExitCode.BAD_INPUT
    assert line in result.stderr
    assert result.stderr.count("\n") == 1
