"""A run in which the built-in board stands in for an external program never passes."""

import csv
import json
from xml.etree import ElementTree as ET

import pytest

import decmesh as api
from decmesh.scenario.load import load
from decmesh.tuning.standing import Verification
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.studies.without_figures import without_figures

pytestmark = pytest.mark.slow

KIND = "substituted-board"
PROGRAM = {"board.hip.command": ["false"]}
OPTIONS = "--set", 'board.hip.command=["false"]', "--set", "run.duration_s=0.3"
GATES = [
    ((), ExitCode.INCONCLUSIVE),
    (("--strict",), ExitCode.WARNED),
    (("--require", "fell == 0"), ExitCode.VIOLATED),
]


def failed_cases(path):
    cases = ET.parse(path).iter("testcase")  # noqa: S314
    return {case.get("name") for case in cases if case.find("failure") is not None}


@pytest.mark.parametrize(("gate", "code"), GATES)
def test_no_gate_of_an_in_process_run_passes_unless_it_is_allowed(tmp_path, gate, code):
    command = "run", "paper", "--twin", "--json", "--junit", "junit.xml", *OPTIONS, *gate
    done = decmesh(*command, cwd=tmp_path)
    assert (done.returncode, json.loads(done.stdout)["status"]) == (code, "inconclusive")
    assert "own code" in failed_cases(tmp_path / "junit.xml")
    done = decmesh(*command, "--allow", KIND, cwd=tmp_path)
    assert (done.returncode, json.loads(done.stdout)["status"]) == (ExitCode.OK, "pass")
    assert not failed_cases(tmp_path / "junit.xml")


@pytest.mark.parametrize(("gate", "code"), GATES)
@pytest.mark.usefixtures("_in_empty_folder")
def test_a_study_reuses_no_row_across_a_substitution_or_its_acceptance(tmp_path, gate, code):
    def study(*options):
        common = "--seeds", "1", "--workers", "1", "--out", "out", "--junit", "junit.xml"
        done = without_figures("study", "paper", *common, *gate, *options)
        with (tmp_path / "out" / "runs.csv").open(encoding="utf-8-sig") as file:
            (row,) = csv.DictReader(file)
        return done.exit_code, row["status"], bool(failed_cases(tmp_path / "junit.xml"))

    assert study(*OPTIONS[2:]) == (ExitCode.OK, "pass", False)
    assert study(*OPTIONS) == (code, "inconclusive", True)
    assert study(*OPTIONS, "--allow", KIND) == (ExitCode.OK, "pass", False)


def test_the_replay_verifies_the_run_but_not_the_program(tmp_path):
    decmesh("run", "paper", "--twin", *OPTIONS, "--out", "run", cwd=tmp_path)
    done = decmesh("replay", "run", "--json", cwd=tmp_path)
    facts = json.loads(done.stdout)
    assert (done.returncode, facts["identical"]) == (ExitCode.OK, True)
    assert facts["substituted"] == ["hip"]
    assert [board["proved"] for board in facts["foreign"]] == [False]
    assert api.load(tmp_path / "run").status == "inconclusive"
    assert api.load(tmp_path / "run", start_s=0.1).ticks.substituted == ("hip",)


@pytest.mark.parametrize("force_n", [0, 3000])
def test_neither_a_pass_nor_a_fall_of_the_substitute_decides(force_n):
    push = {"at_s": 0.1, "do": "push", "segment": "trunk", "force_n": force_n, "duration_s": 0.5}
    settings = {**PROGRAM, "run.duration_s": 2, "event": [push] if force_n else []}
    with pytest.warns(UserWarning, match="hip"):
        result = api.run("paper", set=settings)
    assert (result.fell, result.status) == (bool(force_n), "inconclusive")
    assert result.summary["status"] == "inconclusive"
    assert result.verdicts[0].kind == KIND
    with pytest.raises(AssertionError, match="did not run"):
        result.require("energy_j >= 0")


@pytest.mark.parametrize("max_s", [0.2, 1.0])
def test_the_verification_of_tuning_keeps_its_verdict_and_names_the_substitution(max_s):
    scenarios = load("paper", OPTIONS[3:]), load("paper", OPTIONS[1::2])
    plain, substituted = (Verification(max_s=max_s).standing(each) for each in scenarios)
    (note,) = set(substituted.notes) - set(plain.notes)
    assert "external program of hip" in note
    assert substituted._replace(notes=()) == plain._replace(notes=())
