"""The margins of the body, `calm_s` and `sole_margin_cm`, against independent evidence."""

from math import inf, radians
from pathlib import Path
from random import Random

import numpy as np
import pytest

import decmesh
from decmesh.metrics.measures.values import outcome
from decmesh.recording.trajectory import Simulation, simulated
from decmesh.scenario.load import load
from decmesh.studies.study.requirements import row_results
from decmesh.studies.study.task import StudyTask, run_task
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import realtime_spool

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]
SHORT = {"run.duration_s": 0.5}
ROBOT = """
extends = "paper"
run = { duration_s = 1, tick_ms = 5 }
board.hip.controller = "law:Law"
"""
LAW = """
from pathlib import Path

class Law:
    def __init__(self, config):
        Path("starts").write_text(Path("starts").read_text() + "+")
        self.bias_nm = BIAS_NM * len(Path("starts").read_text())

    def torque_nm(self, seen):
        load = seen.body.supported
        assert seen.tick < LAST_TICK
        wanted_nm = load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s
        return self.bias_nm - wanted_nm
"""


@pytest.fixture
def simulations(monkeypatch):
    """The durations of the in-process runs that have been started."""
    started, start = [], Simulation.__init__

    def counted(self, scenario, *arguments, **options):
        started.append(scenario.run.ticks * scenario.run.tick_s)
        start(self, scenario, *arguments, **options)

    monkeypatch.setattr(Simulation, "__init__", counted)
    return started


def analysis(name, *settings):
    return RunAnalysis(simulated(load(name, list(settings))))


def custom_robot(bias_nm=0, last_tick=10**9):
    Path("starts").write_text("")
    Path("law.py").write_text(f"BIAS_NM, LAST_TICK = {bias_nm}, {last_tick}{LAW}")
    Path("robot.toml").write_text(ROBOT)
    return "robot.toml"


@pytest.mark.parametrize("seed", range(8))
def test_the_time_until_calm_is_that_of_a_long_run(seed):
    """The oracle reads the boards' own values in every tick of an ordinary run of 70 s."""
    random = Random(seed)
    at_s, lasts_s = random.randrange(50, 900) / 1e3, random.randrange(20, 300) / 1e3
    action = 'do="unplug", joint="ankle"' if seed % 2 else 'do="push", segment="trunk", force_n=-12'
    event = f"event=[{{{action}, at_s={at_s}, duration_s={lasts_s}}}]"
    long = analysis("paper", event, "run.duration_s=70")
    error_rad = np.abs(long.trajectory.controlled_rad).max(axis=1)

    def time_within_s(limit_deg):
        return np.flatnonzero(error_rad > radians(limit_deg))[-1] / 1e3 - (at_s + lasts_s)

    short = analysis("paper", event, f"run.duration_s={at_s + 0.01:.3f}")  # It ends in the event.
    # Samples at 100 Hz can miss a peak that barely passes the limit.
    assert time_within_s(2.01) - 0.02 <= short.measure("calm_s") <= time_within_s(2) + 0.02
    assert short.measure("calm_s") == long.measure("calm_s")


def test_the_repeat_outlasts_a_long_disturbance(simulations):
    push = 'event=[{at_s=0.1, do="push", segment="trunk", force_n=1, duration_s=50}]'
    assert analysis("paper", push, "run.duration_s=0.2").measure("calm_s") < inf
    assert simulations == pytest.approx([0.2, 90.1])


@pytest.mark.parametrize(
    "changes",
    [
        {"board.hip.servo.kd_nm_s_rad": 0},
        {"event": [{"do": "motor", "joint": "hip", "fault": "jammed", "at_s": 0.1}]},
        {"event": [{"do": "motor", "joint": "knee", "fault": "off", "at_s": 0.49}]},
    ],
    ids=["sway", "jam", "later fall"],
)
def test_a_body_that_is_never_calm_violates_every_upper_limit(changes):
    result = decmesh.run("paper", set=SHORT | changes, follow_up=False)
    assert result.measures["calm_s"] == inf
    with pytest.raises(AssertionError, match="infinite, because the body fell or did not stay"):
        result.require("calm_s <= 1000")


def test_only_its_name_starts_the_repeat_and_only_once(simulations):
    result = decmesh.run("paper", set=SHORT, follow_up=False)
    simulations.clear()
    measures = result.measures
    _ = dict(measures), repr(measures), [*measures.values()], repr(result), result.summary
    assert "calm_s" in measures
    assert not simulations
    result.require(f"calm_s == {measures['calm_s']}", "calm_s < 30")
    assert simulations == [40]


@pytest.mark.parametrize(("required", "repeats"), [("[]", []), ('["calm_s < 30"]', [40])])
def test_a_study_repeats_a_run_only_on_request(required, repeats, simulations):
    scenario = load("paper", ["run.duration_s=0.5", f"require={required}"])
    row = run_task(StudyTask(0, scenario, follows=False))
    assert simulations == [0.5, *repeats]
    assert all(result.met for result in row_results(scenario.requirements, row))


def test_a_stepped_robot_and_its_recording_have_the_values_of_the_scenario():
    push = {"segment": "trunk", "force_n": -12, "duration_s": 0.2}
    event = push | {"do": "push", "at_s": 0.3}
    expected = decmesh.run("paper", set=SHORT | {"event": [event]}).measures
    robot = decmesh.Robot("paper")
    robot.step(300)
    robot.do("push", **push)
    robot.step(100)
    assert robot.result().measures["calm_s"] == expected["calm_s"]
    robot.step(100)
    loaded = decmesh.load(robot.result().save("run")).measures
    for name in ("calm_s", "sole_margin_cm"):
        assert loaded[name] == expected[name]


@pytest.mark.parametrize("limits", [{"start_s": 0.1}, {"end_s": 0.4}])
def test_a_time_range_leaves_the_time_until_calm_open(limits):
    decmesh.run("paper", set=SHORT | {"require": ["calm_s < 30"]}).save("run")
    (result,) = decmesh.load("run", **limits).requirements
    assert (result.status, result.value) == ("inconclusive", None)


def test_a_realtime_run_has_only_the_sole_margin():
    run = RunAnalysis(read_back(realtime_spool()))
    calm, margin = run.requirement_results(["calm_s < 30", "sole_margin_cm > -100"])
    assert "calm_s needs a second, deterministic run" in calm.message
    assert (calm.met, margin.met) == (False, True)


def test_the_repeat_of_custom_code_keeps_the_files_of_the_user():
    run = analysis(custom_robot())
    assert run.measure("calm_s") < 30
    assert Path("starts").read_text() == "+"


def test_a_late_crash_of_custom_code_gives_no_time():
    run = analysis(custom_robot(last_tick=7990))
    assert "code failed" in run.outcome("calm_s").reason


def test_a_repeat_with_another_motion_gives_no_time():
    run = analysis(custom_robot(bias_nm=2))
    assert "did not repeat" in run.outcome("calm_s").reason


def test_a_recording_of_custom_code_starts_no_repeat(simulations):
    decmesh.run(custom_robot(), follow_up=False).save("run")
    simulations.clear()
    loaded = decmesh.load("run")
    with pytest.raises(KeyError, match="calm_s needs a second run"):
        loaded.measures["calm_s"]
    assert loaded.measures["sole_margin_cm"] > 0
    assert not simulations


@pytest.mark.parametrize("seed", range(12))
def test_the_sole_margin_agrees_with_the_verdict_and_the_summary(seed):
    random = Random(seed)
    sole = ["board.ankle.foot={ahead_m=0.15, behind_m=0.07}"] * (seed % 2)
    force_n, at_s = random.uniform(-50, 30), random.randrange(100, 900) / 1e3
    push = f'event=[{{do="push", segment="trunk", force_n={force_n}, at_s={at_s}, duration_s=0.2}}]'
    run = analysis("paper", "run.duration_s=2", push, *sole)
    margin_cm = run.measure("sole_margin_cm")
    assert (margin_cm <= 0) == any(each.kind == "sole-exceeded" for each in run.verdicts)
    if sole:
        needed = run.summary["sole_needed"]
        least_m = min(0.15 - needed["ahead_m"], 0.07 - needed["behind_m"])
        assert margin_cm == pytest.approx(100 * least_m)
        assert margin_cm == pytest.approx(100 * run.summary["foot"]["margin_min_m"])


@needs_mujoco
def test_two_legs_have_a_time_until_calm_and_a_reason_for_the_sole():
    run = analysis("biped", "run.duration_s=0.1", "event=[]")
    assert run.measure("calm_s") < 30
    assert "use foot_tilt_deg" in outcome(run, "sole_margin_cm").reason


@pytest.mark.parametrize("lean_deg", [-12, -2, 3, 12])
def test_the_sole_margin_includes_the_friction_of_a_stuck_ankle(lean_deg):
    """Friction alone holds the body, so the centre of pressure is below the centre of mass."""
    run = analysis(
        "paper",
        "run.duration_s=0.2",
        "board.ankle.foot={ahead_m=0.15, behind_m=0.07}",
        "board.*.passive.friction_nm=10000",
        "board.*.servo.torque_limit_nm=0.001",
        "board.*.initial_deg=0",
        f"board.ankle.initial_deg={lean_deg}",
    )
    links = [board.link for board in run.trajectory.scenario.boards]
    sines = np.sin(run.trajectory.orientations_rad[0])
    spans_m = sines * [link.length_m for link in links]
    centres_m = np.cumsum(spans_m) - spans_m + sines * [link.com_m for link in links]
    forward_m = np.average(centres_m, weights=[link.mass_kg for link in links])
    assert abs(forward_m) > 0.01
    expected_cm = 100 * min(0.15 - forward_m, 0.07 + forward_m)
    assert run.measure("sole_margin_cm") == pytest.approx(expected_cm, abs=1e-6)
