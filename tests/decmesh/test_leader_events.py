"""`leader` in place of a joint: in scenarios, in Python and in control requests."""

import json
import random
import tomllib
import zlib

import pytest

import decmesh
from decmesh.launch.twin import Twin
from decmesh.recording.as_scenario import saved_scenario
from decmesh.recording.continuation import continuation
from decmesh.recording.trajectory import simulated
from decmesh.verdict.analysis import RunAnalysis
from module_agent.assembly import build_board
from plant_server.session.control import Control
from plant_server.session.watch import PlantWatch
from protocol.robot.events import EventError, MotorFault, Plug, Unplug
from protocol.robot.scenario import ScenarioError, canonical
from protocol.wire.control_requests import encode_control_request

KINDS = [
    {"do": "unplug", "duration_s": 0.15},
    {"do": "unplug"},
    {"do": "sensor", "fault": "stuck", "duration_s": 0.1},
    {"do": "motor", "fault": "off", "duration_s": 0.1},
    {"do": "reference", "reference_deg": 2.0},
]
UNPLUG = {"at_s": 0.25, "do": "unplug", "joint": "leader", "duration_s": 0.15}


def paper(events=(), **keys):
    defaults = {"run.duration_s": 0.6, "unattended.how": "braked", "event": list(events)}
    return decmesh.Scenario("paper", defaults | keys)


def run_of(events=(), **keys):
    return simulated(decmesh.Robot(paper(events, **keys)).scenario)


def leader_before(run, tick):
    (board,) = run.enabled[tick - 1].nonzero()[0]
    return int(board)


def recorded(run, kind):
    return [(tick, event.board) for tick, event in run.events if isinstance(event, kind)]


def lost_lines(run):
    return [each.message for each in RunAnalysis(run).verdicts if each.kind == "lost-event"]


@pytest.mark.quick_cases(0, 4, 7, 11, 14)
@pytest.mark.parametrize("seed", range(15))
def test_the_motion_equals_that_with_the_named_joint(seed):
    """Pushes in the event's first and last tick check its place in the queue."""
    rng = random.Random(seed)
    tick = rng.choice([102, 103, 202, 203, rng.randrange(5, 400)])
    event = KINDS[seed % len(KINDS)] | {"at_s": tick / 1e3, "joint": "leader"}
    push = {"do": "push", "segment": "trunk", "force_n": 20.0}
    events = [event, *(push | {"at_s": at / 1e3} for at in (tick, tick + 150))]
    rng.shuffle(events)
    by_role = run_of(events)
    executed = next(at for at, each in by_role.events if at >= 0 and hasattr(each, "board"))
    event["joint"] = by_role.joints[leader_before(by_role, executed)]
    named = run_of(events)
    assert (by_role.state_sha256, by_role.events) == (named.state_sha256, named.events)
    assert lost_lines(by_role) == lost_lines(named)


def test_overlapping_outages_end_on_their_own_boards():
    run = run_of([UNPLUG | {"duration_s": 0.3}, UNPLUG | {"at_s": 0.35, "duration_s": 0.1}])
    first, second = leader_before(run, 250), leader_before(run, 350)
    assert first != second
    assert recorded(run, Unplug) == [(250, first), (350, second)]
    assert recorded(run, Plug) == [(450, second), (550, first)]
    assert not lost_lines(run)


def test_plug_and_ok_follow_the_command_that_they_undo():
    leader = {"joint": "leader"}
    run = run_of(
        [
            leader | {"at_s": 0.24, "do": "motor", "fault": "off"},
            leader | {"at_s": 0.25, "do": "unplug"},
            leader | {"at_s": 0.35, "do": "motor", "fault": "ok"},
            leader | {"at_s": 0.36, "do": "plug"},
        ]
    )
    board = leader_before(run, 240)
    assert leader_before(run, 350) != board
    assert recorded(run, MotorFault) == [(240, board), (350, board)]
    assert recorded(run, Plug) == [(360, board)]


@pytest.mark.parametrize(
    ("events", "keys", "reason"),
    [
        ([UNPLUG | {"at_s": 0.0}], {}, "not exactly one leader"),
        ([UNPLUG, UNPLUG | {"at_s": 0.26}], {}, "0.26 s (leader: unplug requested) had no effect"),
        ([{"at_s": 0.15, "do": "cut", "link": "knee-hip"}, UNPLUG], {}, "not exactly one leader"),
        ([UNPLUG], {"election.enabled": False}, "without elections"),
        ([{"at_s": 0.25, "do": "plug", "joint": "leader"}], {}, "no board that was unplugged"),
    ],
)
def test_an_event_without_its_board_is_lost(events, keys, reason):
    run = run_of(events, **keys)
    (line,) = lost_lines(run)
    assert reason in line
    assert (
        len(recorded(run, Plug))
        == len(recorded(run, Unplug))
        == events.count(UNPLUG) * ("0.26" in reason)
    )


def test_a_lost_unplug_confirms_no_failover():
    (result,) = RunAnalysis(run_of([UNPLUG | {"at_s": 0.0}])).requirement_results(["failover_ms<5"])
    assert result.caveat is not None


def test_a_joint_named_leader_takes_precedence():
    run = run_of([UNPLUG | {"at_s": 0.0}], **{"board.knee.joint": "leader"})
    assert recorded(run, Unplug) == [(0, 1)]


def test_a_scenario_without_such_events_keeps_its_form():
    assert b"leader_events" not in canonical(decmesh.Robot(paper()).scenario)


def test_a_replacement_needs_a_joint():
    with pytest.raises(ScenarioError, match="module: not allowed for leader"):
        run_of([{"at_s": 0.1, "do": "plug", "joint": "leader", "module": "head"}])


@pytest.mark.slow
def test_an_outage_that_outlasts_the_run_ends_in_the_follow_up_and_in_a_saved_file(tmp_path):
    events = [UNPLUG | {"duration_s": 0.5}]
    run = run_of(events)
    board = leader_before(run, 250)
    assert recorded(simulated(continuation(run, {}, 800)), Plug) == [(750, board)]
    decmesh.run(paper(events)).save(tmp_path / "run")
    saved = saved_scenario(tmp_path / "run")
    assert not saved.deviations
    assert tomllib.loads(saved.text)["event"] == [events[0] | {"joint": run.joints[board]}]


@pytest.mark.slow
def test_each_leg_has_its_leader():
    pytest.importorskip("mujoco")
    keys = {"run.duration_s": 0.5, "event": [UNPLUG | {"joint": "right_leader"}]}
    result = decmesh.run("biped", set=keys)
    ((_, board),) = recorded(result.ticks, Unplug)
    assert board in result.ticks.scenario.legs[1]
    assert result.ticks.enabled[249, board]
    values = result.measures
    assert values["failover_ms"] == values["right_failover_ms"] > values["left_failover_ms"] == 0
    both = decmesh.run("biped", set=keys | {"event": [UNPLUG]})
    assert [board // 3 for _, board in recorded(both.ticks, Unplug)] == [0, 1]


@pytest.mark.parametrize("called_tick", [100, 250])
def test_a_robot_moves_as_the_scenario(called_tick):
    robot = decmesh.Robot(paper())
    robot.step(called_tick)
    robot.do("unplug", joint="leader", at_s=(250 - called_tick) / 1e3, duration_s=0.15)
    robot.step(600)
    assert robot.fork().result().ticks.state_sha256 == run_of([UNPLUG]).state_sha256


def test_a_robot_without_a_leader_rejects_or_reports_the_event():
    robot = decmesh.Robot(paper())
    with pytest.raises(EventError, match="there is no leader, because no board is enabled"):
        robot.unplug("leader")
    robot.do("unplug", joint="leader", at_s=0.001)
    with pytest.raises(EventError, match="an event had no effect: there is no single leader"):
        robot.step(10)


def test_the_plant_resolves_a_control_request():
    scenario = decmesh.Robot(paper()).scenario
    twin = Twin(scenario, build_board)
    control = Control(twin.lockstep, PlantWatch(scenario.joints))

    def reply(*order):
        request = encode_control_request(
            json.dumps(["leader", *order]), twin.lockstep.plant.tick + 999
        )
        return json.loads(zlib.decompress(control.answer(request)))

    assert "no board is enabled" in reply(0, ["unplug", 0])["refused"]
    while twin.lockstep.plant.tick < 250:
        twin.tick()
    assert "one leg" in reply(1, ["unplug", 0])["refused"]
    assert "cannot address the leader" in reply(0, ["push", 0, 1.0, 1])["refused"]
    joint = scenario.joints[leader_before(run_of(), 250)]
    timed = reply(0, ["unplug", 0], 100)
    assert (timed["joint"], timed["until_tick"] - timed["tick"]) == (joint, 100)
    assert reply(0, ["plug", 0])["joint"] == joint
