"""A JUnit file shows every fall and every warning, also without `--strict`."""

import json
from dataclasses import replace
from xml.etree import ElementTree as ET

import pytest

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.requirements import parse_requirement
from decmesh.studies.study.junit_cases import row_cases
from decmesh.verdict.rules.caveats import run_caveats, with_caveats
from decmesh.verdict.rules.requirements import judged, junit_cases
from tests.commands import decmesh


def cases_in(path):
    return list(ET.parse(path).iter("testcase"))  # noqa: S314 - written by the test


@pytest.mark.parametrize("strict", [False, True])
@pytest.mark.parametrize(
    ("row", "failed"),
    [
        ({"ending": "complete", "verdicts": ""}, []),
        ({"ending": "fell", "verdicts": "fall"}, ["complete", "verdict"]),
        ({"ending": "diverged", "verdicts": "divergence"}, ["complete", "verdict"]),
        ({"ending": "failed", "failure": "invalid"}, ["no error"]),
    ],
)
def test_only_a_complete_run_of_a_study_passes(row, failed, strict):
    reasons = [["fatal", kind, kind, ""] for kind in row.get("verdicts", "").split()]
    evidence = {"allow": ["fall", "divergence"], "reasons": reasons}
    facts = {"status": "fail" if failed else "pass", "evidence": evidence}
    cases = row_cases([row | facts], [], strict=strict)
    assert [case.name for case in cases if case.outcome == "failure"] == failed


@pytest.mark.parametrize(
    ("ending", "outcome"),
    [("complete", "passed"), ("fell", "passed"), ("stopped", "skipped"), ("cut off", "skipped")],
)
def test_no_requirement_passes_in_an_interrupted_run(ending, outcome):
    results = [judged(parse_requirement("lean_deg < 5"), value) for value in (1.0, 9.0)]
    run = RunMetrics(replace(simulated(load("paper", ["run.duration_s=0.01"])), ending=ending))
    results = [with_caveats(result, run_caveats(run, [])) for result in results]
    assert [case.outcome for case in junit_cases("paper", results)] == [outcome, "failure"]


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [1, 2])
def test_a_collapse_fails_for_each_seed_of_a_study_without_vary(tmp_path, seeds):
    weak = "--set=run.duration_s=0.7", "--set=board.hip.servo.torque_limit_nm=1"
    options = f"--seeds={seeds}", "--measure=energy_j", "--workers=1", "--junit=study.xml"
    assert decmesh("study", "paper", *weak, *options, cwd=tmp_path).returncode == 24
    failed = [case for case in cases_in(tmp_path / "study.xml") if case.findall("failure")]
    assert [case.get("name") for case in failed] == ["complete", "verdict"] * seeds
    failed = failed[::2]
    assert [case.get("classname") for case in failed] == ["run.seed=1", "run.seed=2"][:seeds]
    assert all("Warning: fall" in case.findtext("system-out") for case in failed)


@pytest.mark.slow
def test_junit_and_recover_list_the_warnings_of_a_run_that_passes(tmp_path):
    options = "--twin", "--duration=0.3", "--delay=2ms", "--junit=run.xml", "--out=run"
    assert decmesh("run", "paper", *options, cwd=tmp_path).returncode == 0
    verdicts = json.loads((tmp_path / "run" / "summary.json").read_text())["verdicts"]
    (case,) = cases_in(tmp_path / "run.xml")
    recovered = decmesh("recover", "run", "--out=recovered", cwd=tmp_path)
    assert verdicts
    assert recovered.returncode == 0
    for verdict in verdicts:
        assert f"{verdict['kind']}: {verdict['message']}" in case.findtext("system-out")
        assert verdict["message"] in recovered.stderr


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run paper --twin", "study paper --seeds 1 --workers 1"])
@pytest.mark.parametrize("options", [[], ["--no-follow-up"]])
def test_a_file_states_that_it_covers_only_the_run(tmp_path, command, options):
    outputs = "--out", str(tmp_path / "out"), "--junit", str(tmp_path / "junit.xml")
    result = decmesh(*command.split(), "--set", "run.duration_s=0.2", *outputs, *options)
    assert result.returncode == 0
    assert ("only the run" in (tmp_path / "junit.xml").read_text()) == bool(options)
