"""A follow-up decides the faults that outlast a run, and its recording keeps the result."""

import os
import time
from dataclasses import replace

import pytest

import decmesh
from decmesh.isolation.forks import call_isolated
from decmesh.recording.as_scenario import saved_scenario
from decmesh.recording.reading import read_recording
from decmesh.recording.trajectory import simulated
from decmesh.scenario.lengthening import lengthened
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up import ObstacleKind
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.repeats import repeater
from decmesh.verdict.repeats.repeater import Repeater
from decmesh.verdict.rules.durations import failure_end
from tests.cores import allow_forks

pytestmark = pytest.mark.slow
UNPLUG = "at_s=2.99, do='unplug', joint='knee'"
DRIFT = "at_s=0.5, do='sensor', joint='knee', sensor='encoder', fault='drift'"


def scenario(event, *settings, duration_s=3):
    return load("paper", [f"run.duration_s={duration_s}", f"event=[{{{event}}}]", *settings])


def followed(run, **options):
    return RunAnalysis(run, follow_up=FollowUpPolicy.TEST, **options)


@pytest.mark.parametrize("duration_s", [0.005, 0.01, 0.5, 1.01, 2])
@pytest.mark.parametrize("fault", [UNPLUG, "at_s=2.99, do='cut', link='knee-hip'"])
def test_a_lengthened_scenario_equals_a_longer_one(fault, duration_s):
    event = f"{fault}, duration_s={duration_s}"
    assert lengthened(scenario(event), 4000) == scenario(event, duration_s=4)


def test_a_late_plug_is_outside_the_digest():
    assert scenario(f"{UNPLUG}, duration_s=1").digest == scenario(UNPLUG).digest


def test_only_the_lasting_one_of_two_late_outages_fails():
    timed = followed(simulated(scenario(f"{UNPLUG}, duration_s=0.02")))
    assert (timed.status, timed.verdicts, timed.follow_up.simulated_s) == ("pass", [], 40)
    lasting = followed(simulated(scenario(UNPLUG)), allow=["fall", "late-fault"])
    assert (lasting.status, lasting.fell, lasting.follow_up.fell) == ("fail", False, True)
    fall_s = RunAnalysis(simulated(scenario(UNPLUG, duration_s=9))).ended_s
    assert 3 + lasting.follow_up.simulated_s == pytest.approx(fall_s)


def test_an_early_timed_fault_is_not_open():
    run = simulated(scenario("at_s=0.5, do='loss', loss=0.01, duration_s=0.5", duration_s=5))
    analysis = RunAnalysis(run, follow_up=FollowUpPolicy.IF_OPEN)
    assert (analysis.follow_up, analysis.status) == (None, "pass")


def test_an_allowed_kind_is_allowed_in_the_follow_up():
    run = simulated(scenario(DRIFT, duration_s=1))
    analysis = followed(run)
    assert analysis.status == "fail"
    for kinds in (["late-fault"], [problem.kind for problem in analysis.follow_up.problems]):
        assert followed(run, allow=kinds).status == "pass"


def test_a_run_without_its_follow_up_is_inconclusive():
    analysis = RunAnalysis(simulated(scenario(DRIFT, duration_s=1)))
    assert (analysis.status, analysis.verdicts) == ("inconclusive", [])


def test_a_follow_up_with_another_motion_decides_nothing():
    run = simulated(scenario(f"{UNPLUG}, duration_s=0.02"))
    analysis = followed(replace(run, angles_rad=run.angles_rad + 0.005))
    assert "did not repeat" in analysis.follow_up.obstacle
    assert analysis.follow_up.obstacle_kind is ObstacleKind.UNREPEATED
    assert analysis.status == "inconclusive"


@pytest.mark.parametrize(
    ("what", "keys", "status"),
    [
        ("unplug", {"joint": "knee"}, "fail"),
        ("unplug", {"joint": "knee", "duration_s": 0.02}, "pass"),
        ("cut", {"link": "knee-hip", "duration_s": 0.02}, "pass"),
    ],
)
def test_a_script_s_fault_is_followed_and_stored(what, keys, status, tmp_path, monkeypatch):
    robot = decmesh.Robot("paper", set={"run.duration_s": 3})
    robot.do(what, at_s=2.99, **keys)
    robot.step(3000)
    result = robot.result()
    result.save(tmp_path / "run")
    monkeypatch.delattr(repeater, "simulate_follow_up")
    opened = followed(read_recording(tmp_path / "run"))
    assert opened.status == result.status == status
    assert opened.follow_up.fell or opened.follow_up.simulated_s >= 20
    monkeypatch.undo()
    saved = saved_scenario(tmp_path / "run").simulable
    assert followed(simulated(saved)).follow_up == opened.follow_up


def test_custom_code_is_followed_in_a_copy():
    run = simulated(scenario(UNPLUG, "election.rule=hysteresis:Hysteresis"))
    assert RunAnalysis(run, follow_up=FollowUpPolicy.IN_COPY).follow_up.fell


def test_isolated_code_can_neither_print_exit_nor_hang(capfd, monkeypatch):
    allow_forks(monkeypatch)
    assert call_isolated(lambda: os.write(1, b"text"), 600.0) == 4
    assert call_isolated(lambda: os._exit(1), 600.0) is None
    assert call_isolated(lambda: time.sleep(600), 0.01) is None
    assert not capfd.readouterr().out


def test_the_python_loop_streams_the_same_run(monkeypatch):
    drifting = scenario(DRIFT, duration_s=1.2)
    expected = simulated(drifting).state_sha256
    monkeypatch.setenv("DECMESH_LOOP", "python")
    assert simulated(drifting).state_sha256 == expected


@pytest.mark.parametrize(
    ("event", "is_followed"),
    [
        ("do='wrench', segment='trunk', forward_n=5, stimulus={kind='ramp', out_s=0.2}", True),
        ("do='load', segment='trunk', mass_kg=2", True),
        ("do='reference', joint='hip', reference_deg=5", True),
        ("do='push', segment='trunk', force_n=5", False),
    ],
)
def test_a_change_that_stays_is_followed_like_a_permanent_fault(event, is_followed):
    run = simulated(scenario(f"at_s=0.5, {event}", duration_s=6))
    analysis = RunAnalysis(run, follow_up=FollowUpPolicy.IF_OPEN)
    assert (analysis.is_followed and analysis.follow_up.simulated_s >= 20) == is_followed


@pytest.mark.parametrize(("loss_s", "status"), [(0.5, "pass"), (0.06, "inconclusive")])
def test_a_fault_that_acts_only_after_the_end_is_not_lost(loss_s, status):
    cut = {"at_s": 5.9, "do": "cut", "link": "knee-hip", "duration_s": 0.15}
    loss = {"at_s": 5.95, "do": "loss", "link": "knee-hip", "loss": 0.1, "duration_s": loss_s}
    assert decmesh.run("paper", set={"run.duration_s": 6, "event": [cut, loss]}).status == status


def test_a_follow_up_that_falls_within_the_run_decides_nothing():
    run = simulated(scenario(f"{UNPLUG}, duration_s=0.02"))
    fallen = simulated(scenario("at_s=0.1, do='unplug', joint='ankle'"))
    assert fallen.end_tick < run.end_tick
    assert (
        followed(run, repeater=Repeater(continued=lambda _ticks: fallen)).status == "inconclusive"
    )


def test_the_duration_for_a_later_collapse_contains_it():
    stops = "board.knee.stops={low_deg=-50, high_deg=50}"
    short = scenario(UNPLUG, stops)
    later_s = followed(simulated(short)).follow_up.simulated_s
    longer = RunAnalysis(simulated(lengthened(short, failure_end(short, later_s))))
    assert longer.collapse.tick < longer.trajectory.end_tick
    assert 3 + later_s == pytest.approx(longer.collapse.tick / 1000)


@pytest.mark.parametrize(
    ("setting", "duration_s", "status"),
    [
        ("link.trace=[[0, 0, 0], [0.5, 0, 0.01]]", 5, "pass"),
        ("event=[{at_s=0.5, do='loss', loss=0.01}]", 20, "inconclusive"),
        ("event=[{at_s=0.5, do='loss', loss=0.01}]", 21, "pass"),
    ],
)
def test_a_program_without_a_follow_up_needs_a_run_that_is_long_enough(setting, duration_s, status):
    settings = [setting, f"run.duration_s={duration_s}"]
    with_program = load("paper", [*settings, "board.hip.command=['true']"])
    run = replace(simulated(load("paper", settings)), scenario=with_program)
    assert followed(run).status == status


def test_the_last_state_of_a_trace_is_followed_and_named():
    trace = "link.trace=[[0, 0, 0], [0.5, 2, 0]]"
    found = followed(simulated(load("paper", [trace, "run.duration_s=1"]))).follow_up
    assert found.simulated_s >= 20
    assert " 2 ms" in found.notes[0]


def test_a_lasting_fault_is_followed_however_long_the_run_shows_it():
    run = simulated(scenario("at_s=0.5, do='loss', loss=0.001", duration_s=21))
    assert followed(run).follow_up.simulated_s == 20
