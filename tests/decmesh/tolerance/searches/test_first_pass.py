"""The order of a stress test and its unfinished results, on formulas in place of robots."""

from itertools import count

import pytest

from decmesh.evaluation.cases import EVALUATIONS
from decmesh.evaluation.judged_run import JudgedRun
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.sweep import runner
from decmesh.sweep.journal import Journal, study_folder
from decmesh.tolerance.plans.claims import parse_claim
from decmesh.tolerance.plans.options import StressOptions
from decmesh.tolerance.searches.limit_search import LimitSearch
from decmesh.tolerance.stress_test import StressTest
from decmesh.tolerance.trials.extended_trial import ExtendedTrial
from decmesh.tolerance.views.text import stress_output
from decmesh.verdict.records.follow_up import FollowUp
from tests.decmesh.tolerance import examples
from tests.decmesh.tolerance.models import FELL

pytestmark = pytest.mark.slow
MOTION = (0.0,) * 14 + (1.0,) + (0.0,) * 5
STANDS = JudgedRun(
    "complete", (), numbers={"motion": MOTION}, recovered=True, elections=10, failed_elections=1
)
"""The robot moves only from tick 1,400 to 1,500."""
TABLE = {"rows": ("unplug *", "motor-off *"), "runs": 62, "longest_s": 0.6}
CLAIMS = {"claims": tuple(map(parse_claim, ("loss=5%", "unplug=100ms", "motor-off=100.5ms")))}


class Robot:
    """A pool whose robot falls if a fault meets its motion. Each run takes one second."""

    def __init__(self, runs_max=None):
        self.runs, self._runs_max = 0, runs_max
        self.failures, self.claims = [], []

    def falls(self, fault):
        return fault.start_tick <= 1450 < fault.end_tick

    def outcome(self, trial):
        if isinstance(trial, ExtendedTrial):
            return JudgedRun("complete", (), follow_up=FollowUp(20.0))
        return FELL if any(map(self.falls, trial.plan.faults)) else STANDS

    def run_tasks(self, tasks, on_result, _on_lost, _is_overdue=None):
        for number, trial in tasks:
            if self.runs == self._runs_max:
                return [], False
            self.runs += 1
            on_result((number, self.outcome(trial), None, None))
        return [], True


@pytest.fixture
def stress(tmp_path, monkeypatch):
    source = read_scenario("paper")._replace(tree=tree_of("paper", ["run.duration_s=2"]))
    folders = count()

    def run(robot, options, out=None, deadline=None):
        monkeypatch.setattr(runner, "monotonic", lambda: robot.runs)
        test = StressTest(source, StressOptions(**options))
        with Journal(study_folder(out or tmp_path / str(next(folders)), "")) as journal:
            result = test.run(
                runner.Sweep(EVALUATIONS, journal, robot),
                lambda: None,
                on_failure=lambda _failure: robot.failures.append(robot.runs),
                on_claim=robot.claims.append,
                deadline=deadline,
            )
        assert (test.interruption is None) == (result.complete or deadline is not None)
        return result

    return run


def content(result):
    return str(result).replace(str(result.folder), "")


def test_every_row_is_reported_once_and_in_its_first_run(stress):
    stress(robot := Robot(), TABLE | {"runs": None}, deadline=40)
    assert robot.failures == [3, 4, 5, 6, 7, 8]


def test_the_first_pass_changes_neither_the_table_nor_the_number_of_runs(stress, monkeypatch):
    result = stress(Robot(), TABLE)
    monkeypatch.setattr(LimitSearch, "_first_plans", lambda _self: [])
    assert content(stress(Robot(), TABLE)) == content(result)


def test_a_cut_that_fails_only_from_peak_speed_is_reported_early_and_shortened(stress):
    robot = Robot()
    robot.falls = lambda fault: fault.start_tick == 1450 and fault.ticks >= 500
    result = stress(robot, {"rows": ("cut knee-hip",)})
    assert robot.failures == [4]
    (row,) = result.tolerance
    assert (row.start_s, row.fails_at_s) == (1.45, 0.5)
    assert row.runs == result.runs - 2


def test_false_claims_are_refuted_before_a_cheaper_one_is_confirmed(stress):
    result = stress(robot := Robot(), CLAIMS)
    assert robot.failures == [4, 5, 6, 7, 8, 9]
    assert [claim.status for claim in robot.claims] == ["fails", "fails", "holds"]
    assert [claim.tested_limit for claim in result.claims] == [0.05, 0.1, 0.1]
    loss = result.claims[0]
    assert (loss.runs, loss.elections, loss.failed_elections) == (68, 680, 68)


@pytest.mark.parametrize("options", [TABLE, CLAIMS, {"random": 20, "runs": 30, "longest_s": 1.0}])
def test_a_stopped_test_keeps_its_failures_and_resumes_to_the_same_result(stress, options):
    whole = stress(uninterrupted := Robot(), options)
    out, runs = None, 0
    for runs_max, deadline in ((1, None), (None, 4), (7, None), (None, 12)):
        part = stress(robot := Robot(runs_max), options, out, deadline)
        assert robot.runs == (runs_max or deadline)
        assert not part.complete
        assert not part.claims_hold
        assert part.has_findings == bool(robot.failures)
        assert len(robot.claims) == len(options.get("claims", ()))
        assert "stopped" in list(stress_output(part))[-1]
        out, runs = part.folder, runs + robot.runs
    assert part.has_findings
    resumed = stress(robot := Robot(), options, out)
    assert content(resumed) == content(whole)
    assert runs + robot.runs == uninterrupted.runs


@pytest.mark.parametrize(("missing", "runs"), [(1, 68), (2, 67)], ids=["extension", "trial"])
def test_a_claim_does_not_hold_without_the_last_runs(stress, missing, runs):
    options = {"claims": CLAIMS["claims"][:1]}
    whole = stress(robot := Robot(), options)
    assert whole.claims_hold
    (claim,) = stress(Robot(), options, deadline=robot.runs - missing).claims
    assert (claim.status, claim.complete, claim.runs) == ("unconfirmed", False, runs)


def test_the_terminal_names_a_requirement_that_the_table_has_no_room_for():
    kinds, requirements = ["sole-exceeded", "requirement"], ["energy_j <= 40"]
    row = examples.failing_row("cut", "knee-hip", 0.1, kinds=kinds, requirements=requirements)
    output = stress_output(examples.result(tolerance=[row]))
    assert "Requirement energy_j <= 40 is violated in 1 finding." in output
