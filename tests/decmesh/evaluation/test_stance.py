"""The shortcuts of a search on two legs, compared with full-length runs."""

from dataclasses import replace
from functools import cache
from random import Random

import numpy as np
import pytest

from decmesh.evaluation.cases import EVALUATIONS
from decmesh.evaluation.recovery import checkpoints, deviates, run_until_recovered
from decmesh.evaluation.stance import stance_load
from decmesh.metrics.injected.rest import first_holder_motion_tick
from decmesh.recording.trajectory import Simulation, simulated
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.plans.faults import (
    Fault,
    Plan,
    Target,
    further_targets,
    outage_targets,
    push_target,
)
from decmesh.tolerance.plans.plan_space import PlanSpace, Push
from decmesh.tolerance.plans.start_times import StartTimes
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.trials.runner import PlanRunner
from decmesh.verdict.analysis import RunAnalysis
from plant_server.body.stance import FOOT_COLUMNS, SoleContact, TrunkState
from tests.decmesh.tolerance.models import Pool
from tests.decmesh.tolerance.test_two_legs import biped

UPRIGHT = "board.*.initial_deg=0"
LEANING = (UPRIGHT, "board.ankle.initial_deg=0.5")
pytestmark = pytest.mark.slow


@cache
def leaning():
    subject = Subject(biped(*LEANING, "run.duration_s=4"), 0.2)
    return subject, simulated(subject.scenario)


def right_foot(name):
    return FOOT_COLUMNS[1].start + SoleContact._fields.index(name)


@pytest.mark.parametrize(
    ("column", "per_s"),
    [
        (TrunkState._fields.index("com_y_m"), 0.006),
        (right_foot("left_m"), 0.001),
        (right_foot("forward_m"), 0.001),
        (right_foot("roll_rad"), 0.004),
        (right_foot("yaw_rad"), 0.004),
        (right_foot("cop_m"), 0.05),
    ],
)
def test_a_slow_drift_with_equal_joint_angles_is_a_deviation(column, per_s):
    _, run = leaning()
    stance = run.stance.copy()
    stance[:, column] += per_s * np.maximum(run.times_s - 3.7, 0.0)
    assert not deviates(run, checkpoints(run))
    assert deviates(replace(run, stance=stance), checkpoints(run))


def test_the_load_reaches_1_when_a_foot_reaches_its_limit():
    _, run = leaning()
    stance = run.stance.copy()
    stance[2000:, right_foot("left_m")] = 0.02
    assert stance_load(run).max() < 0.2
    assert np.argmax(stance_load(replace(run, stance=stance)) >= 0.999) == 2000


def test_a_run_ends_early_only_if_the_rest_of_it_adds_nothing():
    subject, fault_free = leaning()
    expected, random, early = checkpoints(fault_free), Random(1), 0
    push = Push(push_target(subject.scenario), 150.0, 100)
    targets = outage_targets(subject.scenario)
    space = PlanSpace(targets, StartTimes(200, (), ()), faults=1, longest_ticks=200, push=push)
    for plan in (space.draw(random) for _ in range(6)):
        scenario = subject.scenario_of(plan)
        short = run_until_recovered(
            Simulation(scenario), max(f.end_tick for f in plan.faults), expected
        )
        if short.trajectory.ending == "cut off":
            full, early = RunAnalysis(simulated(scenario)), early + 1
            new = {each.kind for each in full.verdicts} - {each.kind for each in short.verdicts}
            assert new <= {"failed-elections", "undriven-holder", "ankle-link", "late-fault"}, plan
            assert not deviates(full.trajectory, expected), plan
    assert 0 < early < 6


@pytest.mark.parametrize(
    ("settings", "rested"),
    [
        ((UPRIGHT,), [True, True]),
        (LEANING, [False, True]),
        ((*LEANING, "board.left_hip_roll.sensors.encoder_offset_deg=0.5"), [False, False]),
    ],
)
def test_a_dead_motor_is_not_tested_while_its_plane_rests(settings, rested, tmp_path, monkeypatch):
    monkeypatch.setattr("decmesh.verdict.rules.durations.TAIL_S", 0.1)
    subject = Subject(biped(*settings, "run.duration_s=0.3"), 0.05)
    joints = subject.scenario.joints
    plans = [
        Plan((Fault(Target("motor-off", joint, (joints.index(joint),)), 100, 50),))
        for joint in ("left_knee", "right_hip_roll")
    ]
    with Journal(study_folder(tmp_path / "out", "biped")) as journal:
        runner = PlanRunner(subject, Sweep(EVALUATIONS, journal, Pool()), (), lambda: None)
        runner.run_fault_free()
        subject.extends = False
        assert [outcome.rested for outcome in runner.run(plans)] == rested


@pytest.mark.parametrize(("kind", "value"), [("motor-off", None), ("sensor", "stuck")])
def test_the_initial_velocity_does_not_end_the_rest(kind, value, tmp_path, monkeypatch):
    monkeypatch.setattr("decmesh.verdict.rules.durations.TAIL_S", 0.1)
    subject = Subject(biped(UPRIGHT, "run.duration_s=0.3", "body.initial_left_m_s=0.02"), 0.05)
    scenario = subject.scenario
    assert first_holder_motion_tick(simulated(scenario)) < 100
    targets = [
        target
        for target in outage_targets(scenario) + further_targets(scenario, 50)
        if target.kind == kind
        and target.name.startswith("left_ankle")
        and "plate" not in target.name
    ]
    plans = [Plan((Fault(target, 100, 50, value),)) for target in targets]
    with Journal(study_folder(tmp_path / "out", "biped")) as journal:
        runner = PlanRunner(subject, Sweep(EVALUATIONS, journal, Pool()), (), lambda: None)
        runner.run_fault_free()
        subject.extends = False
        assert {outcome.rested for outcome in runner.run(plans)} == {True}
