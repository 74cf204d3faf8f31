"""Every writer of scenarios keeps the failsafe mode."""

import csv

import pytest

import decmesh
from decmesh.recording.as_scenario import saved_scenario
from decmesh.scenario.load import load
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.plans.subject import Subject
from protocol.process.exit_codes import ExitCode
from tests import commands
from tests.failsafe_faults import CUT, MODE

pytestmark = pytest.mark.slow

OPERATIONAL = {"failsafe.mode": "fail-operational", "run.duration_s": 0.1}


def succeed(*arguments):
    result = commands.decmesh(*arguments)
    assert result.returncode == ExitCode.OK, result.stdout + result.stderr


def is_operational(path):
    return load(str(path)).failsafe.operational


@pytest.fixture(scope="module")
def new_body(tmp_path_factory):
    path = tmp_path_factory.mktemp("new") / "body.toml"
    succeed("new", "--joints", "ankle", "--out", path)
    return path


def test_new_selects_the_mode(new_body):
    assert is_operational(new_body)


def test_a_saved_scenario_and_a_saved_run_keep_it(tmp_path):
    scenario = decmesh.Scenario("paper", OPERATIONAL)
    assert is_operational(scenario.save(tmp_path / "edited.toml"))
    folder = decmesh.run(scenario).save(tmp_path / "run")
    (tmp_path / "saved.toml").write_text(saved_scenario(folder).text, encoding="utf-8")
    assert is_operational(tmp_path / "saved.toml")


def test_a_study_varies_it(tmp_path):
    succeed(
        *("study", "paper", "--set", "run.duration_s=0.4", "--set", f"event=[{CUT}]"),
        *("--vary", "failsafe.mode=basic,fail-operational", "--measure", "isolated"),
        *("--out", tmp_path / "study"),
    )
    with (tmp_path / "study" / "runs.csv").open(encoding="utf-8") as file:
        isolated = {row["failsafe.mode"]: float(row["isolated"]) for row in csv.DictReader(file)}
    assert isolated == {
        "basic": 0.0,
        "fail-operational": pytest.approx(0.23 / 0.4 * 2 / 3, abs=0.02),
    }


def test_a_finding_of_stress_keeps_it(tmp_path):
    source = read_scenario("paper")._replace(tree=tree_of("paper", [MODE]))
    text = Subject(source, 1.0).file_text(Plan(), tmp_path)
    (tmp_path / "finding.toml").write_text(text, encoding="utf-8")
    assert is_operational(tmp_path / "finding.toml")


def test_tuning_keeps_it(new_body, tmp_path):
    succeed("tune", new_body, "--gains", "damping", "--out", tmp_path / "tuned.toml")
    assert is_operational(tmp_path / "tuned.toml")
