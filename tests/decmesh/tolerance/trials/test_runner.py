"""The outcome of a plan, compared with plain runs of its scenario."""

from contextlib import contextmanager
from random import Random

import pytest

from decmesh.evaluation.cases import EVALUATIONS
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.plans.faults import Fault, Plan, Target, outage_targets
from decmesh.tolerance.plans.plan_space import PlanSpace
from decmesh.tolerance.plans.start_times import StartTimes
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.trials.runner import PlanRunner
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.rules.requirements import is_recovery
from tests.decmesh.tolerance.models import Pool

ROBUST = ("board.*.initial_deg=0", "failsafe.mode=fail-operational", "unattended.how=braked")
pytestmark = pytest.mark.slow


@contextmanager
def running(folder, *settings, allowed=()):
    subject = Subject(read_scenario("paper")._replace(tree=tree_of("paper", settings)), 0.4)
    with Journal(study_folder(folder / "out", "paper")) as journal:
        runner = PlanRunner(subject, Sweep(EVALUATIONS, journal, Pool()), allowed, lambda: None)
        assert not runner.run_fault_free().failed
        yield subject, runner


def run_fails(subject, plan, folder):
    """Judge the file of a plan as `run --strict --allow failed-elections` does.

    The recovery from an outage that outlasts the run is left to the extended run.
    """
    (file := folder / "plan.toml").write_text(subject.file_text(plan, folder), encoding="utf-8")
    run = RunAnalysis(simulated(load(str(file))))
    warned = any(verdict.kind not in ("failed-elections", "late-fault") for verdict in run.verdicts)
    outlasts = any(fault.end_tick >= run.trajectory.end_tick for fault in plan.faults)
    return warned or not all(
        result.met or (outlasts and is_recovery(result.measure)) for result in run.requirements
    )


@pytest.mark.parametrize(
    "settings",
    [
        (*ROBUST, 'require=["agreed >= 0.9"]'),
        (*ROBUST, 'require=["isolated <= 0.03", "leader_p50_ms <= 5"]'),
        ('event=[{at_s=0.5, do="heal"}]', 'require=["recovery_ms <= 60"]'),
        (),
    ],
)
def test_a_plan_that_fails_in_a_plain_run_fails_and_so_does_its_finding(tmp_path, settings):
    with running(tmp_path, "run.duration_s=1", *settings) as (subject, runner):
        times, random = StartTimes(subject.ticks, (), ()), Random(len(settings))
        targets = outage_targets(subject.scenario)
        space = PlanSpace(targets, times, faults=1, longest_ticks=400, push=None)
        plans = [*filter(subject.permits, (space.draw(random) for _ in range(12))), Plan(loss=0.5)]
        plain = [run_fails(subject, plan, tmp_path) for plan in plans]
        assert any(plain)
        for plan, fails, outcome in zip(plans, plain, runner.run(plans), strict=True):
            assert outcome.failed or outcome.rested or not fails  # A run at rest is no pass.
            if outcome.failed:
                shown = runner.with_late_effects(plan, outcome)
                assert run_fails(subject, plan._replace(length=shown.length), tmp_path)


@pytest.mark.parametrize(("timer", "kinds"), [("free", ["failed-elections"]), ("gossip", [])])
def test_a_plug_fails_the_elections_of_free_timers(tmp_path, timer, kinds):
    settings = "run.duration_s=0.5", f"election.timer={timer}", "election.rounds=6"
    with running(tmp_path, *settings) as (subject, runner):
        *_, hip = (each for each in outage_targets(subject.scenario) if each.kind == "unplug")
        (outcome,) = runner.run([Plan((Fault(hip, 120, 20),))])
        assert [problem.kind for problem in outcome.problems] == kinds


def test_a_failure_under_loss_counts_after_the_end_of_the_scenario(tmp_path):
    with running(tmp_path, "run.duration_s=0.02") as (_, runner):
        (outcome,) = runner.run([Plan(loss=0.95)])
    assert (outcome.failed, outcome.length) == (True, "extended")


def test_a_finding_shows_the_fall_that_follows_its_warning(tmp_path):
    plan = Plan((Fault(Target("sensor", "hip.imu"), 0, 1000, "off"),))
    with running(tmp_path, "run.duration_s=0.1") as (_, runner):
        (outcome,) = runner.run([plan])
        shown = runner.with_late_effects(plan, outcome)
    assert (outcome.complete, outcome.failed, shown.complete) == (True, True, False)


def test_a_collapse_cannot_be_allowed(tmp_path):
    plan = Plan((Fault(Target("unplug", "hip", (2,)), 0, 9000),))
    allowed = {"fall", "sole-exceeded", "off-reference", "end-stop"}
    with running(tmp_path, "run.duration_s=4", "run.fallen_below=0.05", allowed=allowed) as pair:
        subject, runner = pair
        assert simulated(subject.scenario_of(plan)).ending == "complete"
        (outcome,) = runner.run([plan])
    assert (outcome.failed, outcome.problems[0].kind) == (True, "fall")


@pytest.mark.parametrize(("limit_ms", "fails"), [(150, False), (10, True)])
def test_the_extended_run_measures_the_recovery_from_a_late_outage(tmp_path, limit_ms, fails):
    settings = 'event=[{at_s=0.1, do="heal"}]', f'require=["recovery_ms <= {limit_ms}"]'
    with running(tmp_path, "run.duration_s=0.5", *ROBUST, *settings) as (subject, runner):
        cut = next(target for target in outage_targets(subject.scenario) if target.kind == "cut")
        (outcome,) = runner.run([Plan(faults=(Fault(cut, 480, 50),))])
    assert (outcome.failed, outcome.length) == (fails, "extended")


def test_the_added_time_of_a_longer_run_violates_no_total(tmp_path):
    required = 'require=["energy_j <= 17.6", "epochs <= 5"]'
    with running(tmp_path, "run.duration_s=0.5", required) as (subject, runner):
        plan = Plan(loss=0.1)
        longer = RunAnalysis(simulated(subject.scenario_of(plan._replace(length="extended"))))
        assert not any(result.met for result in longer.requirements)
        assert not runner.run([plan])[0].failed
        assert not any(runner.notes())


def test_the_energy_that_a_fault_costs_after_the_end_counts(tmp_path):
    plan = Plan((Fault(Target("unplug", "knee", (1,)), 495, 200),))
    settings = "run.duration_s=0.5", 'require=["energy_j <= 17.2"]'
    with running(tmp_path, *settings, allowed={"sole-exceeded"}) as (subject, runner):
        (problem,) = runner.run([plan])[0].problems
    assert problem.subject == "energy_j <= 17.2"
    assert "in a run of 4.9 s" in problem.message
    file = tmp_path / "finding.toml"
    file.write_text(subject.file_text(plan._replace(length="extended"), tmp_path))
    for changes, met in (([], False), (["event=[]"], True)):
        assert RunAnalysis(simulated(load(str(file), changes))).requirements[0].met == met
