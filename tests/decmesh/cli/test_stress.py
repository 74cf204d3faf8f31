"""`decmesh stress`, with budgets of a few runs."""

import json
import re
import shlex
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

pytestmark = pytest.mark.slow

SHORT = ("paper", "--set", "run.duration_s=0.1")


@pytest.mark.parametrize(
    ("options", "named"),
    [
        (["--push", "3x"], "'3x'"),
        (["--push", "1000kN"], "--push 1e+06"),
        (["--push", "0"], "--push 0"),
        (["--workers", "0"], "--workers 0"),
        (["--longest", "3x"], "'3x'"),
        (["--runs", "3"], "at least --runs"),
        (["--allow", "fal"], "'fall'"),
        (["--require", "fel == 0"], "'fell'"),
        (["--only", "loss", "--faults", "2"], "--only"),
        (["--only", "bursts", "--strict"], "--tolerate bursts="),
        (["--tolerate", "cutt=1s"], "'cut'"),
    ],
)
def test_an_invalid_option_is_one_line_and_leaves_no_folder(
    options: list[str], named: str, tmp_path: Path
) -> None:
    done = decmesh("stress", *SHORT, *options, cwd=tmp_path)
    assert done.returncode == ExitCode.BAD_INPUT
    (line,) = done.stderr.splitlines()
    assert named in line
    assert not list(tmp_path.iterdir())


def test_a_resolved_scenario_is_rejected_by_name(tmp_path: Path) -> None:
    (tmp_path / "scenario.json").write_text("{}", encoding="utf-8")
    done = decmesh("stress", "scenario.json", cwd=tmp_path)
    assert done.returncode == ExitCode.BAD_INPUT
    assert re.fullmatch(r"scenario\.json: .*resolved.*TOML.*\n", done.stderr)


@pytest.mark.processes
def test_a_failure_without_faults_exits_with_24_and_its_file_has_the_options(
    tmp_path: Path,
) -> None:
    options = ("--seed", "7", "--require", "fell == 1", "--out", "my test", "--junit", "j.xml")
    done = decmesh("stress", *SHORT, *options, "--strict", cwd=tmp_path)
    assert done.returncode == ExitCode.VIOLATED
    assert "fell == 1 is violated" in done.stdout
    (command,) = re.findall(r"decmesh run .*", done.stdout)
    scenario = load(str(tmp_path / shlex.split(command)[-1]))
    assert (scenario.run.seed, scenario.run.ticks) == (7, 100)
    assert scenario.requirements == ("fell == 1",)
    assert ET.parse(tmp_path / "j.xml").getroot().get("failures") == "1"  # noqa: S314 - own file


@pytest.mark.processes
def test_findings_exit_with_0_or_23_and_a_second_call_resumes(tmp_path: Path) -> None:
    command = ("stress", *SHORT, "--faults", "0", "--push", "9kN", "--runs", "4", "--out", "x")
    first = decmesh(*command, "--json", cwd=tmp_path)
    assert first.returncode == ExitCode.OK, first.stderr
    values, journal = json.loads(first.stdout), (tmp_path / "x/runs.jsonl").read_bytes()
    assert values.pop("files") == ["x/stress.json", "x/stress.html"]
    assert values == json.loads((tmp_path / "x/stress.json").read_bytes())
    finding = values["search"]["findings"][0]

    (tmp_path / "x/stress.html").unlink()
    second = decmesh(*command, "--strict", cwd=tmp_path)
    assert second.returncode == ExitCode.WARNED
    assert "reused" in second.stderr
    assert (tmp_path / "x/runs.jsonl").read_bytes() == journal
    assert finding["faults"][0] in second.stdout
    assert finding["faults"][0] in (tmp_path / "x/stress.html").read_text("utf-8")

    shown = decmesh("run", finding["scenario"], "--twin", "--json", cwd=tmp_path)
    assert set(finding["kinds"]) <= {
        entry["kind"] for entry in json.loads(shown.stdout)["verdicts"]
    }


def test_the_scenario_is_not_replaced_by_the_junit_file(tmp_path: Path) -> None:
    (file := tmp_path / "robot.toml").write_text('extends = "paper"\n', encoding="utf-8")
    done = decmesh("stress", file.name, "--junit", file.name, cwd=tmp_path)
    assert (done.returncode, file.read_text("utf-8")) == (ExitCode.BAD_INPUT, 'extends = "paper"\n')


@pytest.mark.processes
def test_a_claim_exits_with_0_only_if_it_is_confirmed(tmp_path: Path) -> None:
    upright = ("--set", "board.*.initial_deg=0.5", "--set", "run.tick_ms=2")
    command = ("stress", *SHORT, *upright, "--out", "x", "--junit", "j.xml", "--tolerate")
    for options, code, failures in (
        (["loss=1%", "--runs", "9"], ExitCode.VIOLATED, "1"),
        (["loss=1%"], ExitCode.OK, "0"),
    ):
        done = decmesh(*command, *options, cwd=tmp_path)
        assert done.returncode == code, done.stdout + done.stderr
        assert ET.parse(tmp_path / "j.xml").getroot().get("failures") == failures  # noqa: S314


@pytest.mark.processes
@pytest.mark.parametrize(
    ("settings", "code", "sentence"),
    [
        (
            ["board.*.initial_deg=0", "run.duration_s=1"],
            ExitCode.INCONCLUSIVE,
            "The test is inconclusive",
        ),
        (
            ["board.*.servo.gravity_weight=0.3", "election.period_s=0.02"],
            ExitCode.VIOLATED,
            "the robot fails after the end",
        ),
    ],
)
def test_a_test_without_evidence_or_of_a_falling_robot_fails(settings, code, sentence, tmp_path):
    junit = tmp_path / "junit.xml"
    done = decmesh(
        *("stress", "paper", *(f"--set={each}" for each in settings), "--rows", "unplug knee"),
        *("--runs", "4", "--workers", "1", "--out", tmp_path / "out", "--junit", junit),
    )
    assert (done.returncode, sentence in done.stdout) == (code, True), done.stdout + done.stderr
    assert "<failure" in junit.read_text("utf-8")
