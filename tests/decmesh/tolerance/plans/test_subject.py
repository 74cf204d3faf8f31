"""Targets, and the scenario and file of a plan."""

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.tolerance.plans.fault_tables import describe
from decmesh.tolerance.plans.faults import Fault, Plan, Target, outage_targets, push_target
from decmesh.tolerance.plans.subject import Subject
from tests.decmesh.emulation import needs_mujoco


def subject_of(name, *settings):
    return Subject(read_scenario(name)._replace(tree=tree_of(name, settings)), 1.0)


def targets_of(scenario):
    return {(target.kind, target.name): target for target in outage_targets(scenario)}


def test_every_link_board_and_monitored_sensor_is_a_target():
    joints = ("ankle", "knee", "hip")
    assert set(targets_of(load("paper"))) == {
        *(("cut", link) for link in ("ankle-knee", "knee-hip")),
        *(("one-way", link) for link in ("ankle-knee", "knee-ankle", "knee-hip", "hip-knee")),
        *(("unplug", joint) for joint in joints),
        *(("sensor", f"{joint}.{name}") for joint in joints for name in ("encoder", "gyroscope")),
        ("sensor", "hip.imu"),
    }


@pytest.mark.slow
@pytest.mark.parametrize("name", ["two-arms", "add-module", "wireless", "hardware", "can-fd"])
def test_every_target_gives_a_valid_scenario(name):
    subject = subject_of(name)
    for target in outage_targets(subject.scenario):
        for value in target.sensor_faults[-1:] or (None,):
            plan = Plan((Fault(target, 3000, 10, value),))
            assert len(subject.scenario_of(plan).events) > len(subject.scenario.events)


def test_faults_avoid_the_absences_of_the_scenario():
    subject = subject_of("add-module")  # The neck is present from 2.05 s to 5 s, and from 7.05 s.
    targets = targets_of(subject.scenario)

    def permits(kind, name, start_tick, ticks):
        return subject.permits(Plan((Fault(targets[kind, name], start_tick, ticks),)))

    assert [permits("cut", "hip-neck", tick, 100) for tick in (1000, 3000, 6000)] == [0, 1, 0]
    assert [permits("unplug", "neck", 4500, ticks) for ticks in (100, 1000)] == [True, False]
    assert permits("unplug", "hip", 4500, 1000)


def test_a_board_is_not_unplugged_twice_at_once():
    subject, knee = subject_of("paper"), Target("unplug", "knee", (1,))
    assert not subject.permits(Plan((Fault(knee, 100, 300), Fault(knee, 300, 300))))
    assert subject.permits(Plan((Fault(knee, 100, 100), Fault(knee, 300, 300))))


def test_a_run_with_a_late_fault_is_extended():
    subject, cut = subject_of("paper"), Target("cut", "knee-hip", (1, 2))
    plans = [Plan((Fault(cut, tick, 1000),)) for tick in (0, 9999)]
    assert [*map(subject.is_late, plans)] == [False, True]
    assert subject.scenario_of(plans[1]._replace(length="extended")).run.ticks == 15_000


def test_loss_is_extended_in_a_short_scenario():
    subjects = subject_of("paper", "run.duration_s=2"), subject_of("paper")
    assert [subject.is_late(Plan(loss=0.5)) for subject in subjects] == [True, False]


def test_no_outage_is_shortened_or_lost_in_the_command_queue():
    push = '{at_s=%g, do="push", segment="trunk", force_n=1.0}'
    events = ", ".join(push % at_s for at_s in (0.1, 0.1, 0.1, 0.998, 0.998))
    subject = subject_of("paper", "run.duration_s=1", f"event=[{events}]")
    cut = Target("cut", "knee-hip", (1, 2))

    def permits(start_tick, ticks):
        return subject.permits(Plan((Fault(cut, start_tick, ticks),)))

    assert [permits(tick, 50) for tick in (99, 100, 102, 103)] == [True, False, False, True]
    assert [permits(900, ticks) for ticks in (97, 98, 100)] == [True, False, True]


def test_no_plug_of_the_scenario_ends_an_outage():
    subject = subject_of("paper", 'event=[{at_s=0.5, do="plug", joint="knee"}]')
    plans = (Plan((Fault(Target("unplug", "knee", (1,)), 100, ticks),)) for ticks in (100, 1000))
    assert [*map(subject.permits, plans)] == [True, False]


def test_no_outage_ends_too_late_to_measure_a_required_recovery():
    subject = subject_of("paper", "run.duration_s=1", 'require=["recovery_ms <= 150"]')
    plans = (Plan((Fault(Target("cut", "knee-hip"), 500, ticks),)) for ticks in (100, 499, 500))
    assert [*map(subject.permits, plans)] == [True, False, True]


@needs_mujoco
def test_no_outage_ends_too_late_to_measure_the_recovery_of_a_leg():
    required = 'require=["left_recovery_ms <= 150"]'
    subject = subject_of("biped", "run.duration_s=1", "event=[]", required)
    cut = Target("cut", "left_knee-left_hip")
    plans = (Plan((Fault(cut, 500, ticks),)) for ticks in (100, 499))
    assert [*map(subject.permits, plans)] == [True, False]


@pytest.mark.parametrize("kind", ["cut", "sensor", "loss"])
def test_the_scenario_cannot_clear_an_added_fault(tmp_path, kind):
    clear = (
        '{at_s=0.02, do="heal"}, {at_s=0.03, do="sensor", joint="hip", sensor="all", fault="ok"}'
    )
    plan = {
        "cut": Plan((Fault(Target("cut", "knee-hip"), 10, 150),)),
        "sensor": Plan((Fault(Target("sensor", "hip.imu"), 10, 150, "off"),)),
        "loss": Plan(loss=0.9),
    }[kind]
    plain = subject_of("paper", "run.duration_s=0.2")
    healing = subject_of("paper", "run.duration_s=0.2", f"event=[{clear}]")
    (file := tmp_path / "finding.toml").write_text(healing.file_text(plan, tmp_path), "utf-8")
    scenarios = load(str(file)), plain.scenario_of(plan), plain.scenario
    saved, faulty, fault_free = (simulated(scenario).state_sha256 for scenario in scenarios)
    assert saved == faulty != fault_free


def test_a_stuck_encoder_is_tested_first_if_the_board_cannot_detect_it():
    targets = targets_of(load("hardware"))
    assert targets["sensor", "knee.encoder"].sensor_faults[0] == "stuck"


@pytest.mark.parametrize("tick_ms", [0.5, 1])
def test_the_file_of_a_plan_gives_the_same_run(tmp_path, tick_ms):
    subject = subject_of("lossy", "run.duration_s=0.1", f"run.tick_ms={tick_ms}")
    targets = targets_of(subject.scenario)
    link = targets["cut", "knee-hip"]
    faults = (
        Fault(link._replace(kind="loss"), 3, 11, 0.9),
        Fault(link._replace(kind="delay"), 17, 9, 7),
        Fault(targets["one-way", "knee-ankle"], 29, 13),
        Fault(targets["unplug", "hip"], 41, 7),
        Fault(targets["sensor", "knee.encoder"], 53, 19, "garbage"),
        Fault(push_target(subject.scenario), 7, 33, -12.5),
    )
    plan = Plan(faults, loss=0.3, seed_offset=5)
    file = tmp_path / "finding.toml"
    file.write_text(subject.file_text(plan, tmp_path), encoding="utf-8")
    runs = map(simulated, (load(str(file)), subject.scenario_of(plan), subject.scenario))
    saved, searched, fault_free = (run.state_sha256 for run in runs)
    assert saved == searched != fault_free


def test_faults_are_described_with_units():
    link = Target("delay", "knee-hip")
    assert (
        describe(Fault(link, 200, 84, 7), 0.0005) == "3.5 ms delay on knee-hip for 42 ms at 0.1 s"
    )
