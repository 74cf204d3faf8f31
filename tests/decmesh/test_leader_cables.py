"""`leader` in place of a link: in scenarios, in Python and in control requests."""

import json
import os
import random
import zlib

import pytest

import decmesh
from decmesh.launch.twin import Twin
from decmesh.metrics.injected.fault_log import listed_faults
from decmesh.recording.as_scenario import saved_scenario
from decmesh.recording.continuation import continuation
from decmesh.recording.leader_events import named_events
from decmesh.recording.trajectory import simulated
from decmesh.verdict.analysis import RunAnalysis
from module_agent.assembly import build_board
from plant_server.session.control import Control
from plant_server.session.watch import PlantWatch
from protocol.robot.events import EventError, LinkCommand, LinkRequest
from protocol.robot.scenario import ScenarioError, canonical
from protocol.wire.control_requests import encode_control_request

SEEDS = int(os.environ.get("DECMESH_LEADER_SEEDS", "40"))
CUT = {"at_s": 0.25, "do": "cut", "link": "leader", "duration_s": 0.15}
FAULTS = [
    {"do": "cut"},
    {"do": "loss", "loss": 0.5},
    {"do": "delay", "delay_ms": 3},
    {"do": "faults", "loss": 0.2, "duplicate": 0.1},
]
ROBOTS = [{}, {"network.spare_links": ["ankle-hip"]}, {"board.ankle.clock.start_up_ms": 2}]
HIP_LEADS, KNEE_LEADS = 250, 550
"""Ticks in which the leader has one cable, and two."""


def paper(events=(), **keys):
    defaults = {"run.duration_s": 0.6, "unattended.how": "braked", "event": list(events)}
    return decmesh.Scenario("paper", defaults | keys)


def run_of(events=(), **keys):
    return simulated(decmesh.Robot(paper(events, **keys)).scenario)


def leader_before(run, tick):
    (board,) = run.enabled[tick - 1].nonzero()[0]
    return run.joints[board]


def link_commands(run):
    return [(tick, event) for tick, event in run.events if isinstance(event, LinkCommand)]


def lost_lines(run):
    return [each.message for each in RunAnalysis(run).verdicts if each.kind == "lost-event"]


def random_fault(rng, link, tick):
    fault = rng.choice(FAULTS) | {"at_s": tick / 1e3, "link": link}
    fault |= {"one_way": rng.random() < 0.2, "protected": rng.random() < 0.2}
    duration_s = rng.choice([None, 0.001, 0.002, 0.02, 0.021, 0.15, 0.199, 0.5])
    return fault if duration_s is None else fault | {"duration_s": duration_s}


def other_event(rng, tick):
    """Return an event that competes with a fault for its ticks or its links."""
    at_s = {"at_s": tick / 1e3}
    return rng.choice(
        [
            at_s | {"do": "push", "segment": "trunk", "force_n": 20.0},
            at_s | {"do": "heal", "link": rng.choice(["all", "knee-hip"])},
            at_s | {"do": "motor", "joint": "hip", "fault": "off", "duration_s": 0.01},
            random_fault(rng, rng.choice(["all", "ankle-knee", "knee", "hip"]), tick),
            random_fault(rng, "knee-hip", tick),
        ]
    )


@pytest.mark.quick_cases(0, 1, 2, 3, 5)
@pytest.mark.parametrize("seed", range(SEEDS))
def test_a_run_equals_that_with_the_named_joint(seed):
    """The other events crowd the fault's first and last ticks, so that starts and ends move."""
    rng, keys = random.Random(seed), ROBOTS[seed % len(ROBOTS)] | {"run.duration_s": 0.75}
    tick, joint = rng.choice([(KNEE_LEADS, "knee"), (KNEE_LEADS, "knee"), (HIP_LEADS, "hip")])
    fault = random_fault(rng, "leader", tick)
    offsets = [rng.choice([0, 0, 1, 2, 20, 21, 22, 150]) for _ in range(rng.randrange(6))]
    events = [fault, *(other_event(rng, tick + offset) for offset in offsets)]
    rng.shuffle(events)
    unplug = {"at_s": tick / 1e3, "do": "unplug", "duration_s": rng.choice([0.02, 0.021])}
    events.insert(rng.randrange(len(events) + 1), unplug | {"joint": "ankle"})
    by_role = run_of(events, **keys)
    fault["link"] = joint
    named = run_of(events, **keys)
    assert (by_role.state_sha256, by_role.events) == (named.state_sha256, named.events)
    assert named_events(by_role.scenario, by_role.events).scenario.events == named.scenario.events
    assert listed_faults(by_role) == listed_faults(named)
    assert lost_lines(by_role) == lost_lines(named)


def test_a_fault_ends_on_its_own_board_while_another_leads():
    events = [CUT | {"duration_s": 0.3}, {"at_s": 0.26, "do": "unplug", "joint": "leader"}]
    run = run_of(events)
    joint = leader_before(run, 250)
    assert not run.enabled[549, run.joints.index(joint)]
    assert run.events == run_of([events[0] | {"link": joint}, events[1]]).events


def test_a_heal_follows_the_last_fault_of_a_leader():
    events = [
        {"at_s": 0.25, "do": "cut", "link": "leader"},
        {"at_s": 0.45, "do": "heal", "link": "leader"},
    ]
    run = run_of(events)
    joint = leader_before(run, 250)
    assert run.enabled[449].sum() > 1
    assert run.events == run_of([event | {"link": joint} for event in events]).events
    assert not lost_lines(run)


def test_each_occurrence_of_a_series_addresses_the_leader_at_its_time():
    series = CUT | {"at_s": 0.35, "duration_s": 0.01, "every_s": 0.1, "count": 3}
    run = run_of([series])
    ticks = range(350, 600, 100)
    joints = [leader_before(run, tick) for tick in ticks]
    assert len(set(joints)) > 1
    named = [
        CUT | {"at_s": tick / 1e3, "duration_s": 0.01, "link": joint}
        for tick, joint in zip(ticks, joints, strict=True)
    ]
    assert run.events == run_of(named).events
    with pytest.raises(ScenarioError, match="every_s"):
        run_of([series | {"duration_s": 0.001, "every_s": 0.003}])


@pytest.mark.parametrize(
    ("events", "keys", "reason"),
    [
        ([CUT | {"at_s": 0.0}], {}, "not exactly one leader"),
        ([{"at_s": 0.15, "do": "cut", "link": "knee-hip"}, CUT], {}, "not exactly one leader"),
        ([CUT], {"election.enabled": False}, "without elections"),
    ],
)
def test_an_event_without_a_leader_is_lost(events, keys, reason):
    run = run_of(events, **keys)
    (line,) = lost_lines(run)
    assert "links of the leader: cut" in line
    assert reason in line
    assert len(link_commands(run)) == len(events) - 1


def test_a_joint_named_leader_takes_precedence():
    run = run_of([CUT | {"at_s": 0.0}], **{"board.hip.joint": "leader"})
    assert link_commands(run) == link_commands(run_of([CUT | {"at_s": 0.0, "link": "hip"}]))


def test_a_link_table_needs_a_link():
    with pytest.raises(ScenarioError, match=r"link\.0\.link"):
        run_of(link=[{"link": "leader", "loss": 0.1}])


def test_a_scenario_without_such_a_fault_keeps_its_form():
    events = [
        CUT | {"link": "knee"},
        {"at_s": 0.3, "do": "unplug", "joint": "hip", "duration_s": 0.1},
    ]
    assert b"timed_unplugs" not in canonical(decmesh.Robot(paper(events)).scenario)


def test_the_cable_to_an_empty_socket_is_left_out():
    keys = {"run.duration_s": 0.2, "board.hip.initial_deg": 15.0}
    runs = [
        decmesh.run("add-module", set=keys | {"event": [CUT | {"at_s": 0.05, "link": link}]}).ticks
        for link in ("leader", "hip")
    ]
    assert leader_before(runs[0], 50) == "hip"
    assert runs[0].events == runs[1].events


@pytest.mark.slow
def test_a_fault_that_outlasts_the_run_ends_in_the_follow_up_and_in_a_saved_file(tmp_path):
    event = CUT | {"duration_s": 0.5}
    named = event | {"link": leader_before(run_of(), 250)}
    longer = run_of([named], **{"run.duration_s": 0.8})
    assert simulated(continuation(run_of([event]), {}, 800)).events == longer.events
    for name, each in (("role", event), ("named", named)):
        decmesh.run(paper([each])).save(tmp_path / name)
    assert saved_scenario(tmp_path / "role").text == saved_scenario(tmp_path / "named").text


@pytest.mark.slow
@pytest.mark.parametrize("role", ["leader", "right_leader"])
@pytest.mark.parametrize("at_s", [0.05, 0.25])
def test_each_leg_has_its_leader(role, at_s):
    pytest.importorskip("mujoco")
    keys = {"run.duration_s": 0.5, "failsafe.mode": "fail-operational"}
    cut = CUT | {"at_s": at_s}
    run = decmesh.run("biped", set=keys | {"event": [cut | {"link": role}]}).ticks
    leaders = run.enabled[round(1e3 * at_s) - 1, :6].nonzero()[0][0 if role == "leader" else 1 :]
    events = [cut | {"link": run.joints[board]} for board in leaders]
    named = decmesh.run("biped", set=keys | {"event": events}).ticks
    assert (run.state_sha256, run.events) == (named.state_sha256, named.events)
    assert lost_lines(run) == lost_lines(named)


@pytest.mark.parametrize("called_tick", [100, 250])
def test_a_robot_moves_as_the_scenario(called_tick):
    """The scenario's own fault has the number that the first call of `do` would get."""
    own = {"at_s": 0.22, "do": "loss", "link": "leader", "loss": 0.1, "duration_s": 0.3}
    robot = decmesh.Robot(paper([own]))
    robot.step(called_tick)
    robot.do("cut", link="leader", at_s=(250 - called_tick) / 1e3, duration_s=0.15)
    robot.step(600)
    run, expected = robot.fork().result().ticks, run_of([own, CUT])
    executed = [entry for entry in run.events if not isinstance(entry[1], LinkRequest)]
    assert executed == expected.events
    assert listed_faults(run) == listed_faults(expected)


def test_a_robot_without_a_leader_rejects_or_reports_the_event():
    robot = decmesh.Robot(paper())
    with pytest.raises(EventError, match="there is no leader"):
        robot.do("cut", link="leader")
    robot.do("cut", link="leader", at_s=0.001, duration_s=0.1)
    with pytest.raises(EventError, match="an event had no effect: there is no single leader"):
        robot.step(200)
    assert not link_commands(robot.result().ticks)


def test_the_plant_resolves_a_control_request():
    scenario = decmesh.Robot(paper()).scenario
    twin = Twin(scenario, build_board)
    control = Control(twin.lockstep, PlantWatch(scenario.joints))
    cut, heal = ["link", [], {"cut": 1.0}], ["heal", []]

    def reply_at(tick, *command, ticks=None):
        while twin.lockstep.plant.tick < tick:
            twin.tick()
        request = json.dumps(["leader", 0, ["cables", *command], ticks])
        return json.loads(zlib.decompress(control.answer(encode_control_request(request, tick))))

    assert "no board is enabled" in reply_at(0, cut)["refused"]
    assert "too many fields" in reply_at(250, cut, False, True)["refused"]
    assert "loss" in reply_at(250, ["link", [], {"loss": 2.0}])["refused"]
    assert "cannot be timed" in reply_at(250, heal, ticks=10)["refused"]
    joint, timed = leader_before(run_of(), 250), reply_at(250, cut, ticks=300)
    assert timed["joint"] == joint
    assert len(timed["links"]) == len(scenario.adjacency[scenario.joints.index(joint)])
    assert {link["until_tick"] - link["tick"] for link in timed["links"]} == {300}
    assert "several boards are enabled" in reply_at(450, cut)["refused"]
    assert reply_at(450, heal)["joint"] == joint


def test_a_plug_after_the_end_stays_outside_the_named_events():
    unplug = {"at_s": 0.5, "do": "unplug", "joint": "hip", "duration_s": 0.3}
    run = run_of([CUT, unplug])
    named = named_events(run.scenario, run.events).scenario
    assert max(event.tick for event in named.events) == 500
    assert [event.tick for event in named.rig.late_plugs] == [800]


def test_a_plug_that_the_cut_postpones_beyond_the_end_stays_outside_too():
    unplug = {"at_s": 0.25, "do": "unplug", "joint": "ankle", "duration_s": 0.349}
    run = run_of([CUT, unplug])
    named = named_events(run.scenario, run.events).scenario
    assert max(event.tick for event in named.events) == 400
    assert [event.tick for event in named.rig.late_plugs] == [600]
