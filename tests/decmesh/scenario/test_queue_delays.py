"""Faults keep their durations when other commands delay their starts."""

import warnings
from random import Random

import pytest

import decmesh
from decmesh.recording.as_scenario import saved_scenario
from decmesh.recording.continuation import continuation
from decmesh.recording.schedule import _effect, _simulated_effects
from decmesh.recording.trajectory import simulated
from decmesh.scenario.execution_order import execution_ticks, named_executions
from decmesh.scenario.load import load
from decmesh.verdict.rules.planned_events import planned_range
from protocol.robot.events import Admission, Command, Plug, Scheduled, Unplug
from protocol.robot.link_stack import timed_fault

CUT = {"at_s": 0.01, "do": "cut", "link": "knee", "duration_s": 0.02}
PUSH = {"at_s": 0.01, "do": "push", "segment": "trunk", "force_n": 1.0, "duration_s": 0.01}
UNPLUG = {"at_s": 0.01, "do": "unplug", "joint": "hip", "duration_s": 0.005}
SHORT = {"run.duration_s": 0.1}


def outages(robot):
    """Return the ticks from each board's unplug to its plug."""
    robot.step(100)
    events = robot.result()._analysis.trajectory.events
    starts = {event.board: tick for tick, event in events if isinstance(event, Unplug)}
    return [tick - starts[event.board] for tick, event in events if isinstance(event, Plug)]


@pytest.mark.parametrize(("joint", "boards"), [("hip", 1), ("all", 3)])
def test_an_outage_that_waits_for_a_cut_is_not_shortened(joint, boards):
    unplug = {"at_s": 0.01, "do": "unplug", "joint": joint, "duration_s": 0.005}
    assert outages(decmesh.Robot("paper", set=SHORT | {"event": [CUT, unplug]})) == [5] * boards


def test_the_same_holds_for_all_boards_in_a_script():
    robot = decmesh.Robot("paper", set=SHORT)
    robot.step(10)
    robot.do("cut", link="knee", duration_s=0.02)
    robot.unplug("all", duration_s=0.005)
    assert outages(robot) == [5, 5, 5]


@pytest.mark.parametrize("is_scripted", [False, True], ids=["scenario", "script"])
def test_an_outage_that_waits_for_single_commands_is_not_shortened(is_scripted):
    events = [PUSH, PUSH, UNPLUG]
    robot = decmesh.Robot("paper", set=SHORT | {"event": [] if is_scripted else events})
    for event in events if is_scripted else ():
        robot.do(event["do"], **{key: event[key] for key in event.keys() - {"do"}})
    assert outages(robot) == [5]


def test_unplugs_within_one_tick_do_not_wait_for_each_other():
    kill = UNPLUG | {"mid_tick": True}
    events = [kill, kill | {"joint": "knee", "duration_s": 0.008}]
    assert outages(decmesh.Robot("paper", set=SHORT | {"event": events})) == [5, 8]


def random_events(random):
    """Return faults of distinct parts and pushes, which crowd into a few ticks."""
    cuts = CUT | {"link": "ankle-knee"}, CUT | {"link": "knee-hip"}
    faults = [*cuts, UNPLUG, UNPLUG | {"joint": "ankle"}, PUSH, PUSH]
    return [
        each | {"at_s": random.randint(10, 14) / 1e3, "duration_s": random.randint(1, 8) / 1e3}
        for each in random.sample(faults, random.randint(2, 6))
    ]


def crowded_keys(seed):
    """Return a group, kills within one tick and random faults, on boards with a start-up."""
    random = Random(seed)
    group = random.choice([UNPLUG | {"joint": "all"}, CUT])
    kills = [UNPLUG | {"joint": joint, "at_s": 0.04, "mid_tick": True} for joint in ("knee", "hip")]
    return {
        "run.duration_s": 0.2,
        "event": [group | {"at_s": 0.005, "duration_s": 0.004}, *random_events(random), *kills],
        "board.*.clock.start_up_ms": 1 + seed % 3,
        "board.hip.clock.start_up_jitter_ms": seed % 4,
    }


def run_of(keys):
    with warnings.catch_warnings(action="ignore"):
        return simulated(decmesh.Scenario("paper", keys).resolved())


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_the_predicted_ticks_of_groups_and_start_ups_are_those_of_the_recording(seed):
    run = run_of(crowded_keys(seed))
    predicted = list(named_executions(run.scenario))
    commands = [entry for entry in run.events if isinstance(entry[1], Scheduled)]
    assert [(each.tick, each.command) for each in predicted] == commands
    admitted = [(tick, each.board) for tick, each in run.events if isinstance(each, Admission)]
    assert [
        (each.tick, each.admitted) for each in predicted if each.admitted is not None
    ] == admitted[3:]
    own = [(event.tick, event.command) for event in run.scenario.events]
    effects = [(tick, _effect(each)) for tick, each in run.events if tick >= 0 and _effect(each)]
    assert list(_simulated_effects(own, run.scenario, run.end_tick)) == effects


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_the_planned_events_after_a_run_are_those_of_a_longer_recording(seed):
    def timeline(run):
        kept = (entry for entry in run.events if isinstance(entry[1], Command | Admission))
        return [(tick, each.board if isinstance(each, Admission) else each) for tick, each in kept]

    # The run ends after all starts, while boards start up and before some ends.
    keys = {"run.duration_s": 0.03, "board.*.clock.start_up_ms": 8 * (seed % 4)}
    durations_s = [Random(seed + i).randint(8, 12) / 1e3 for i in range(2)]
    group = UNPLUG | {"at_s": 0.012, "joint": "all", "duration_s": durations_s[0] + seed % 2 / 100}
    events = [group, CUT | {"at_s": 0.02, "duration_s": durations_s[1] + 0.004}]
    run = run_of(keys | {"event": events})
    longer = simulated(continuation(run, {}, 100))
    assert timeline(planned_range(run, {}, 100)) == timeline(longer) != timeline(run)


@pytest.mark.parametrize("seed", range(5))
def test_the_due_ticks_alone_give_the_recorded_ticks_without_start_ups(seed):
    run = run_of(SHORT | {"event": random_events(Random(seed))})
    recorded = [tick for tick, each in run.events if isinstance(each, Scheduled)]
    assert list(execution_ticks(event.tick for event in run.scenario.events)) == recorded


def test_a_command_for_the_leader_takes_its_tick_in_the_prediction():
    events = [UNPLUG | {"at_s": 0.15, "joint": "leader"}, PUSH | {"at_s": 0.15}]
    run = run_of({"run.duration_s": 0.2, "event": events})
    (push,) = named_executions(run.scenario)
    assert push.tick == 151
    assert (push.tick, push.command) in run.events


@pytest.mark.slow
@pytest.mark.parametrize("is_shortened", [False, True], ids=["current", "earlier release"])
@pytest.mark.parametrize("has_trace", [False, True], ids=["plain", "trace"])
def test_saving_a_run_moves_no_end(has_trace, is_shortened, tmp_path, monkeypatch):
    def commands(run):
        return [(tick, type(each)) for tick, each in run.events if isinstance(each, Scheduled)]

    def unstated(change, number, _ticks, protected):
        return timed_fault(change, number, protected=protected)

    links = [{"trace": [[0.0, 0.0, 0.0], [0.05, 1.0, 0.1], [0.1, 0.0, 0.0]]}] * has_trace
    for seed in range(8):
        keys = SHORT | {"event": random_events(Random(seed)), "link": links}
        with monkeypatch.context() as patch, warnings.catch_warnings(action="ignore"):
            if is_shortened:
                patch.setattr("decmesh.scenario.link_events.with_full_durations", lambda w, _: w)
                patch.setattr("decmesh.scenario.schema.event_commands.timed_fault", unstated)
            result = decmesh.run("paper", set=keys, follow_up=False)
            result.save(folder := tmp_path / str(seed))
        (file := tmp_path / f"{seed}.toml").write_text(saved_scenario(folder).text)
        again = simulated(load(str(file)))
        assert commands(again) == commands(result.ticks), seed
        assert again.state_sha256 == result.ticks.state_sha256, seed


@pytest.mark.slow
def test_saving_a_run_with_a_trace_keeps_the_end_of_a_queued_outage_after_the_run(tmp_path):
    keys = {"run.duration_s": 0.012, "event": [PUSH, UNPLUG]}
    links = [{"trace": [[0.0, 0.0, 0.0], [0.005, 1.0, 0.1], [0.1, 0.0, 0.0]]}]
    with warnings.catch_warnings(action="ignore"):
        decmesh.run("paper", set=keys | {"link": links}, follow_up=False).save(tmp_path / "run")
    (file := tmp_path / "saved.toml").write_text(saved_scenario(tmp_path / "run").text)
    assert [plug.tick for plug in load(str(file)).rig.late_plugs] == [11 + 5]
