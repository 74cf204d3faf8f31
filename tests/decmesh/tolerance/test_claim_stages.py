"""The climb of claims: its place in the budget, its interruption, and barely false claims."""

import json

import pytest

import decmesh
from decmesh.acceptance.specification import Specification
from decmesh.acceptance.suite import Suite
from decmesh.evaluation.cases import EVALUATIONS
from decmesh.evaluation.judged_run import JudgedRun
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.sweep import runner
from decmesh.sweep.journal import Journal, study_folder
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.options import BASELINE_RUNS, StressOptions
from decmesh.tolerance.searches.claim_search import CLIMB_RUNS
from decmesh.tolerance.stress_test import StressTest
from decmesh.tolerance.trials.trial import Trial
from tests import commands

pytestmark = pytest.mark.slow
CLAIMS = "motor-off knee=1ms", "motor-off hip=1ms"


class Robot:
    """A pool whose robot uses 90 % of its sole after a fault at 0.077 s. A run takes a second."""

    runs = 0

    def run_tasks(self, tasks, on_result, _on_lost, _is_overdue=None):
        for number, case in tasks:
            self.runs += 1
            if isinstance(case, Trial):
                numbers = {"load": 0.9 - abs((case.plan.first_tick or 0) - 77) / 1000}
                run = JudgedRun("complete", (), numbers=numbers, recovered=True)
            else:
                run = case.evaluate()
            on_result((number, run, None, None))
        return [], True


def source(*settings):
    return read_scenario("paper")._replace(tree=tree_of("paper", ["run.duration_s=0.2", *settings]))


@pytest.fixture
def on_sweep(tmp_path, monkeypatch):
    def run(out, action):
        robot = Robot()
        monkeypatch.setattr(runner, "monotonic", lambda: robot.runs)
        with Journal(study_folder(tmp_path / out, "")) as journal:
            return action(runner.Sweep(EVALUATIONS, journal, robot)), robot.runs

    return run


def cut_notes(result):
    return [note for note in result.notes if "cut short" in note]


def test_a_budget_serves_all_required_runs_first(on_sweep):
    def stress(runs):
        test = StressTest(source(), StressOptions(runs, claims=tuple(map(parse_claim, CLAIMS))))
        return on_sweep("out", lambda sweep: test.run(sweep, lambda: None))[0]

    whole = stress(None)
    needed = BASELINE_RUNS + sum(claim.runs_to_confirm for claim in whole.claims)
    assert (whole.runs, cut_notes(whole)) == (needed + 2 * CLIMB_RUNS, [])
    closest = whole.as_json()["claims"][0]["closest"]
    assert (closest["limit"], closest["share"]) == ("sole", 0.9)
    assert "0.077 s" in closest["faults"][0]
    capped = stress(needed + 1)
    assert (capped.runs, capped.claims_hold) == (needed + 1, True)
    assert f"--runs {whole.runs}" in cut_notes(capped)[0]
    assert stress(whole.runs) == whole


def test_a_time_limit_in_the_climbs_keeps_the_pass_of_every_file(on_sweep):
    def tested(out, deadline=None):
        specs = [Specification(c, source(f"tolerate.{c}"), is_edited=False) for c in CLAIMS]
        return on_sweep(out, lambda sweep: Suite(specs, sweep).run(deadline))

    whole, runs = tested("whole")
    cut, first_runs = tested("cut", runs - 2 * CLIMB_RUNS + 1)
    assert (cut.passed, cut.complete, len(cut_notes(cut))) == (True, True, 2)
    resumed, further_runs = tested("cut")
    assert (resumed.checks, resumed.notes) == (whole.checks, whole.notes)
    assert first_runs + further_runs == runs
    assert str(resumed).count("90 % of the sole") == 2


def test_a_barely_false_claim_passes_its_required_runs_and_fails_in_the_climb(tmp_path):
    changes, text = {"run.duration_s": 1, "run.seed": 317728}, "motor-stuck knee=68ms"
    (claim,) = decmesh.stress("paper", set=changes, tolerate=text, out=tmp_path, workers=1).claims
    assert (claim.status, claim.closest) == ("fails", None)
    assert claim.runs_to_confirm < claim.runs <= claim.runs_to_confirm + CLIMB_RUNS
    assert decmesh.run(claim.finding.scenario).status == "fail"


@pytest.mark.processes
def test_check_notes_a_claim_about_a_missing_part():
    claims = "--set=tolerate.unplug elbow=1s", "--set=tolerate.unplug knee=1s"
    done = commands.decmesh("check", "paper", *claims, "--json")
    (note,) = json.loads(done.stdout)["warnings"]
    assert (done.returncode, "'elbow'" in note) == (0, True)
