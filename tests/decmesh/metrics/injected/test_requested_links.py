"""A link fault has one entry in the list, whoever requested it and whatever a trace adds."""

import json
import zlib
from contextlib import suppress
from random import Random

import msgspec
import pytest

import decmesh
from decmesh.live.fault_spans import LiveFaults
from decmesh.metrics.injected.fault_log import FaultLog, listed_faults
from decmesh.metrics.injected.intervals import NEVER
from decmesh.metrics.injected.requested_links import RequestedLinks
from decmesh.recording.as_scenario import same_motion, saved_scenario
from decmesh.recording.trajectory import simulated
from plant_server.session.control import Control
from plant_server.session.watch import PlantWatch
from protocol.robot.events import EventError, LinkChange, LinkRepair, LinkRequest, values_of
from protocol.robot.link_stack import request_for, requested_action, timed_fault
from protocol.robot.structure import in_line
from protocol.wire.control_requests import TimedOrder, encode_control_request
from tests import commands
from tests.decmesh.recording.test_as_scenario import twin_of

pytestmark = pytest.mark.filterwarnings("ignore")

OUTAGE = [[0, 0, 0], [0.05, 0, 1], [0.08, 1, 0], [1, 1, 0]]
LOSS = {"do": "loss", "loss": 0.5}


def robot_with(events=(), links=(), duration_s=0.2):
    keys = {"run.duration_s": duration_s, "event": [*events], "link": [*links]}
    return decmesh.Robot("paper", set=keys | {"election.rounds": 4, "unattended.how": "braked"})


def finished(robot, requested=()):
    for event in requested:
        robot.do(event["do"], **{key: event[key] for key in event.keys() - {"do"}})
    robot.step(robot.scenario.run.ticks - robot.tick)
    return robot.result()


def intervals(faults):
    return [(f.first_tick, f.end_tick, f.name) for f in faults if "trace" not in f.effect_text]


def random_actions(random):
    """Return an action for each tick. The faults overlap, and some are permanent or protected."""
    actions, ends = [], []
    for number in range(1, 40):
        change = LinkChange((), {"loss": random.choice([0.0, 0.1, 0.2, 0.3, 0.4])})
        start, end = timed_fault(change, number, protected=random.random() < 0.2)
        choices = [change, LinkRepair(()), *[start] * 8, *random.sample(ends, min(len(ends), 6))]
        actions.append(action := random.choice(choices))
        ends = [each for each in ends if each != action] + [end] * (action is start)
    return actions


def holding(actions):
    """Return the losses that hold after some actions, by a direct reading of the manual."""
    active = []
    for action in map(request_for, actions, [0] * len(actions)):
        if action.ends:
            active = [each for each in active if each.number != action.number]
            continue
        if not action.number:
            active = [each for each in active if each.protected]
        active += [action] if action.changes else []
    plain = [each.changes["loss"] for each in active if not each.protected]
    uninterrupted = {loss for place, loss in enumerate(plain) if loss == min(plain[place:])}
    return (uninterrupted | {each.changes["loss"] for each in active if each.protected}) - {0.0}


@pytest.mark.parametrize("seed", range(20))
def test_only_a_later_milder_fault_interrupts_a_fault(seed):
    actions, links = random_actions(Random(seed)), RequestedLinks(in_line(2).adjacency, ())
    for tick, action in enumerate(actions):
        links.apply(tick, action)
        listed = {link.loss for _, end, link, _ in links.intervals((0, 1)) if end == NEVER}
        assert listed == holding(actions[: tick + 1]), tick
        assert requested_action(request_for(action, tick)) == action


def random_faults(random):
    """Return timed faults, which share no tick with each other or with a step of the trace."""
    ticks = random.sample(range(15, 190, 10), 6)
    kinds = [LOSS, LOSS | {"loss": 0.05}, {"do": "cut"}, {"do": "delay", "delay_ms": 2}]
    return [
        random.choice(kinds)
        | {"link": random.choice(["all", "knee", "knee-hip"])}
        | {"at_s": first / 1e3, "duration_s": (end - first) / 1e3}
        for first, end in map(sorted, zip(ticks[::2], ticks[1::2], strict=True))
    ]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_a_requested_fault_is_listed_and_saved_like_an_event(seed, tmp_path):
    links, events = [{"loss": 0.1}, {"trace": OUTAGE}], random_faults(Random(seed))
    expected = finished(robot_with(events, links)).ticks
    result = finished(robot_with(events[:1], links), events[1:])
    assert result.ticks.state_sha256 == expected.state_sha256
    assert listed_faults(result.ticks) == listed_faults(expected)
    assert "link_request" not in {event.what for event in result.events}
    live = LiveFaults(result.ticks.scenario)
    for entry in result.ticks.events:
        live.add([entry])
        shown = [fault._replace(end_tick=min(fault.end_tick, 200)) for fault in live.since(0)]
    assert sorted(intervals(shown)) == sorted(intervals(listed_faults(expected)))
    result.save(tmp_path / "run")
    assert same_motion(saved_scenario(tmp_path / "run"), lambda _: None)


@pytest.mark.slow
def test_the_timed_fault_of_a_client_does_not_split_a_constant_one(tmp_path):
    robot = robot_with(links=[{"loss": 0.1}])
    robot.step(20)
    twin = twin_of(robot)
    order = TimedOrder(30, values_of(LinkChange((), {"loss": 0.5})))
    control = Control(twin.lockstep, PlantWatch(twin.scenario.joints))
    request = encode_control_request(msgspec.json.encode(order).decode(), 1)
    reply = json.loads(zlib.decompress(control.answer(request)))
    result, first = finished(robot), reply["tick"]
    assert intervals(listed_faults(result.ticks)) == [
        (0, 200, "all links: loss 10 %"),
        (first, first + 30, "all links: loss 50 %"),
    ]
    requests = [event for _, event in result.ticks.events if isinstance(event, LinkRequest)]
    assert [(each.due_tick, each.ticks) for each in requests] == [(first, 30), (first + 30, 0)]
    result.save(tmp_path / "run")
    assert commands.decmesh("replay", tmp_path / "run").returncode == 0


@pytest.mark.parametrize("at_s", [0.04, 0.06], ids=["before", "inside"])
def test_a_fault_has_a_heal_even_if_it_begins_inside_an_outage(at_s):
    event = LOSS | {"at_s": at_s, "duration_s": round(0.12 - at_s, 3)}
    log = FaultLog(simulated(robot_with([event], [{"trace": OUTAGE}]).scenario))
    (fault,) = log.applied
    assert (fault.requested, fault.command.changes) == ((round(1e3 * at_s), 120), {"loss": 0.5})
    assert [heal.tick for heal in log.heals] == [120]


def test_a_fault_that_ends_inside_an_outage_has_its_own_end_but_no_heal():
    event = LOSS | {"at_s": 0.02, "duration_s": 0.04}
    log = FaultLog(simulated(robot_with([event], [{"trace": OUTAGE}]).scenario))
    assert ([fault.requested for fault in log.applied], log.heals) == ([(20, 60)], [])


def test_a_rejected_request_is_not_recorded():
    queue = twin_of(robot_with()).lockstep.plant.command_queue
    with suppress(EventError), queue.transaction():
        queue.add(5, LinkRepair(()))
        raise EventError
    assert queue.take_requests() == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_crowded_faults_on_a_trace_are_saved_with_their_stated_durations(seed, tmp_path):
    random = Random(seed)
    kinds = [
        {"do": "unplug", "joint": "hip"},
        {"do": "unplug", "joint": "ankle"},
        {"do": "delay", "link": "knee", "delay_ms": 4},
        {"do": "cut", "link": "knee"},
    ]
    events = [
        each | {"at_s": random.choice([0.04, 0.041]), "duration_s": random.choice([0.01, 0.03, 1])}
        for each in random.sample(kinds, 3)
    ]
    events.append({"do": "heal", "link": "knee-hip", "at_s": 0.06})
    result = finished(robot_with(events, [{"trace": OUTAGE}], duration_s=0.1))
    result.save(tmp_path / "run")
    again = saved_scenario(tmp_path / "run").simulable
    assert simulated(again).events == result.ticks.events
    assert again.rig.late_plugs == result.scenario.rig.late_plugs
