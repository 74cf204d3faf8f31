"""A fall removes no event from a saved scenario or a repeat, unless `save` names it."""

import json
import random
import tomllib

import pytest

import decmesh
from decmesh.recording.as_scenario import PRINTED_OMISSIONS_MAX, saved_scenario
from decmesh.recording.continuation import continuation, unreached_events
from decmesh.recording.executed_events import matched_events
from decmesh.recording.reading import read_recording
from decmesh.recording.recorded_events import recorded_tables
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from protocol.robot.events import Plug, Unplug
from tests import commands

OUTAGE = {"at_s": 0.01, "do": "unplug", "joint": "knee", "duration_s": 1.5}
PUSH = {"at_s": 1.8, "do": "push", "segment": "trunk", "force_n": 20.0, "duration_s": 0.1}
ON_LEADER = {"at_s": 1.7, "do": "unplug", "joint": "leader", "duration_s": 1.0}
TRACE = [{"link": "knee-hip", "trace": [[0.0, 1.0, 0.0], [0.2, 2.0, 0.0], [1.6, 3.0, 0.1]]}]
BRAKES = {"board.*.unattended.how": "braked"}

pytestmark = pytest.mark.filterwarnings("ignore:trace of link")


def robot_with(events, settings=None):
    return decmesh.Robot("paper", set={"run.duration_s": 2, "event": events} | (settings or {}))


def finished(robot):
    robot.step(2000)
    return robot.result()


def random_events(rng):
    """Return events on a coarse grid, so that they overlap, share ticks and outlast the run."""
    link = {"link": rng.choice(["ankle-knee", "knee-hip"])}
    kinds = [
        {"do": "cut"} | link,
        {"do": "faults", "loss": 0.3} | link,
        {"do": "faults", "link": "all", "delay_ms": 2},
        {"do": "unplug", "joint": "hip"},
        {"do": "push", "segment": "trunk", "force_n": rng.randint(1, 9)},
        {"do": "motor", "joint": "hip", "fault": "weak", "share": 0.9},
    ]
    return [
        kind | {"at_s": rng.randint(1, 9) / 5, "duration_s": rng.randint(1, 6) / 5}
        for kind in rng.sample(kinds, 5)
    ]


@pytest.mark.parametrize(
    "seed", [0, 7, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 7))]
)
def test_a_repaired_robot_runs_the_saved_scenario_like_the_original(seed, tmp_path):
    rng = random.Random(seed)
    events = [OUTAGE, *random_events(rng)]
    settings = {"board.*.clock.start_up_ms": rng.choice([0, 3])}
    settings |= {"link": TRACE} if seed % 4 == 3 else {}
    fall = finished(robot_with(events, settings))
    assert fall.ticks.end_tick < 1500
    file = tmp_path / "saved.toml"
    file.write_text(saved_scenario(fall.save(tmp_path / "run")).text, encoding="utf-8")
    assert simulated(load(str(file))).state_sha256 == fall.ticks.state_sha256

    original = finished(robot_with(events, settings | BRAKES)).ticks
    again = finished(decmesh.Robot(str(file), set=BRAKES)).ticks
    assert (again.end_tick, again.state_sha256) == (2000, original.state_sha256)
    assert [tick for tick, _ in again.events] == [tick for tick, _ in original.events]

    stored = unreached_events(fall.ticks, read_recording(tmp_path / "run").facts)
    derived = unreached_events(fall.ticks, {})
    assert [each.tick for each in derived.events] == [each.tick for each in stored.events]


def test_a_command_that_waits_in_the_queue_at_the_fall_is_kept():
    end_tick = finished(robot_with([OUTAGE])).ticks.end_tick
    cut = {"at_s": (end_tick - 1) / 1000, "do": "cut"}
    cuts = [cut | {"link": "ankle-knee"}, cut | {"link": "knee-hip"}]
    run = finished(robot_with([OUTAGE, *cuts])).ticks
    assert [event.tick for event in unreached_events(run, {}).events] == [end_tick, 1510]


def test_a_repeat_ends_each_outage_of_the_leader_once():
    executed = ON_LEADER | {"at_s": 0.5, "duration_s": 1.1}
    fatal = PUSH | {"at_s": 0.6, "force_n": 3000.0}
    run = finished(robot_with([executed, fatal, ON_LEADER])).ticks
    repeat = continuation(run, {}, 3000)
    assert [each.tick for each in repeat.events if isinstance(each.command, Plug)] == [1600]
    assert [each.tick for each in repeat.leader_events] == [1700, 2700]


def test_explain_knows_the_end_of_an_injected_outage(tmp_path):
    robot = robot_with([])
    robot.do("unplug", at_s=0.01, joint="knee", duration_s=1.5)
    recording = read_recording(finished(robot).save(tmp_path / "run"))
    assert recorded_tables(recording, 1500)["event"] == [OUTAGE]


def test_outages_that_end_together_after_the_run_stay_timed(tmp_path):
    events = [OUTAGE | {"duration_s": 2.99}, OUTAGE | {"joint": "hip", "at_s": 1.5}]
    saved = saved_scenario(finished(robot_with(events)).save(tmp_path / "run"))
    assert [table["duration_s"] for table in tomllib.loads(saved.text)["event"]] == [2.99, 1.501]
    assert not saved.omissions


@pytest.mark.parametrize("settings", [{}, {"link": TRACE}])
def test_the_events_after_a_stop_are_named(settings, tmp_path):
    robot = robot_with([ON_LEADER, *[PUSH] * 7], settings)
    robot.step(10)
    saved = saved_scenario(robot.result().save(tmp_path / "run"))
    assert "1.7 s" in saved.notes[0]
    assert "1.8 s" in saved.notes[1]
    assert "raise run.duration_s" in saved.notes[1]
    assert len(saved.notes) == PRINTED_OMISSIONS_MAX + 1
    assert saved.text.count("omits") == 8


@pytest.mark.slow
def test_save_names_an_unreached_event_on_the_leader_and_succeeds(tmp_path):
    finished(robot_with([OUTAGE, ON_LEADER, PUSH])).save(tmp_path / "run")
    done = commands.decmesh("save", str(tmp_path / "run"), "--json")
    (line,) = json.loads(done.stdout)["needs"]
    assert done.returncode == 0
    assert "1.7 s" in line
    assert "leader" in line


@pytest.mark.parametrize(
    ("tick", "board", "is_match"), [(10, 1, True), (9, 1, False), (10, 2, False)]
)
def test_a_command_matches_only_a_due_event_of_its_board(tick, board, is_match):
    scenario = load("paper", ['event=[{at_s=0.01, do="unplug", joint="knee"}]'])
    (event,) = scenario.events
    expected = ({0: event}, []) if is_match else ({}, [event])
    assert matched_events(scenario, [(tick, Unplug(board))]) == expected
