"""Commands in a paused run are validated against the state after the queued commands."""

import json
from itertools import count, product
from zlib import decompress

import pytest
from msgspec.structs import replace

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from decmesh.scenario.module_file import read_module
from plant_server.session.control import Control
from plant_server.session.watch import PlantWatch
from protocol.robot.body_changes import Load
from protocol.robot.events import (
    Admission,
    Command,
    LinkChange,
    Plug,
    Push,
    ReferenceChange,
    SensorFault,
    Unplug,
    values_of,
)
from protocol.robot.modules import Attach, decode_module
from protocol.wire.control_requests import (
    STATUS,
    PaceOrder,
    StopOrder,
    TimedOrder,
    encode_control_request,
)

KNEE, NECK = 1, 3
HEAD = Attach(NECK, read_module("head", 1.0))
PUSH = Push(0, 1.0, 1)
SCENARIO = load("add-module", ["unattended.how=braked"])


class PausedRobot:
    """An in-process robot that receives commands between two ticks, as a paused plant does."""

    def __init__(self, scenario=SCENARIO):
        self.twin = Twin(scenario)
        self.plant = self.twin.lockstep.plant
        self.control = Control(self.twin.lockstep, PlantWatch(scenario.joints))
        self._numbers = count()
        self.step(-self.plant.tick)

    def send(self, order):
        request = order if order == STATUS else json.dumps(values_of(order))
        payload = encode_control_request(request, next(self._numbers))
        return json.loads(decompress(self.control.answer(payload)))

    def step(self, ticks, kind=Command):
        records = [self.twin.tick() for _ in range(ticks)]
        return [
            (record.tick, event)
            for record in records
            for event in record.events
            if isinstance(event, kind)
        ]


def timed(command, ticks):
    return TimedOrder(ticks, values_of(command))


def test_unplug_then_plug_replaces_the_board():
    robot = PausedRobot()
    assert [robot.send(order) for order in (Unplug(KNEE), Plug(KNEE))] == [{"tick": 1}, {"tick": 2}]
    assert robot.step(3, Admission) == [(2, Admission(KNEE, 2))]


@pytest.mark.slow
@pytest.mark.parametrize(
    "orders",
    [
        (Unplug(KNEE), Plug(KNEE), ReferenceChange(KNEE, 0.1)),
        (HEAD, Unplug(NECK), Plug(NECK)),
        (HEAD, Unplug(NECK), ReferenceChange(NECK, 0.1)),
        (HEAD, Unplug(NECK), SensorFault(NECK, "encoder", "off", 0.0, 0)),
        (HEAD, Load(NECK, 1.0, 0.1, 0.0), Load(NECK, -1.0, 0.1, 0.0)),
    ],
    ids=["board", "module", "reference", "sensor", "load"],
)
def test_a_paused_robot_accepts_the_same_commands_as_a_running_one(orders):
    for sequence in product(orders, repeat=3):
        paused, running = PausedRobot(), PausedRobot()
        for order in sequence:
            accepted = "refused" not in running.send(order)
            running.step(2)
            assert ("refused" not in paused.send(order)) == accepted, sequence
        paused.step(6)
        assert paused.plant.roster.incarnations == running.plant.roster.incarnations


def test_a_repeated_command_is_rejected_with_the_queued_one_as_the_reason():
    robot = PausedRobot()
    for order in (Unplug(KNEE), Plug(KNEE)):
        assert "tick" in robot.send(order)
        assert "queued" in robot.send(order)["refused"]


def test_a_plug_cancels_only_the_end_of_the_timed_unplug():
    robot = PausedRobot()
    orders = Unplug(KNEE), Plug(KNEE), timed(Unplug(KNEE), 8), Plug(KNEE), Unplug(KNEE)
    assert [robot.send(order)["tick"] for order in orders] == [1, 2, 3, 4, 5]
    assert [tick for tick, _ in robot.step(15)] == [1, 2, 3, 4, 5]


def test_a_rejected_command_keeps_the_end_of_a_timed_unplug():
    robot = PausedRobot()
    robot.send(timed(Unplug(KNEE), 5))
    assert "refused" in robot.send(timed(Unplug(KNEE), 9))
    assert robot.step(12) == [(1, Unplug(KNEE)), (6, Plug(KNEE))]


def test_queued_commands_do_not_lengthen_a_timed_unplug():
    robot = PausedRobot()
    robot.send(timed(Unplug(KNEE), 2))
    assert [robot.send(PUSH)["tick"] for _ in range(3)] == [2, 4, 5]
    assert robot.step(7) == [(1, Unplug(KNEE)), (2, PUSH), (3, Plug(KNEE)), (4, PUSH), (5, PUSH)]


def test_the_reply_is_exact_after_a_step_with_commands_still_queued():
    robot = PausedRobot()
    robot.send(PUSH)
    robot.send(PUSH)
    robot.step(1)
    assert robot.send(timed(Unplug(KNEE), 4)) == {"tick": 3, "until_tick": 7}
    assert robot.step(8)[2:] == [(3, Unplug(KNEE)), (7, Plug(KNEE))]


def test_an_unplug_cancels_the_start_up_of_a_queued_plug():
    robot = PausedRobot(load("paper", ["board.knee.clock.start_up_ms=5"]))
    for order in (Unplug(KNEE), Plug(KNEE), Unplug(KNEE)):
        assert "tick" in robot.send(order)
    assert robot.step(12, Admission) == []


def test_the_status_has_the_centre_of_mass_of_a_queued_module():
    robot = PausedRobot()
    robot.send(HEAD)
    assert robot.send(STATUS)["queued_coms_m"][NECK] == decode_module(HEAD.module).link.com_m


@pytest.mark.parametrize("order", [PUSH, timed(Unplug(KNEE), 5), PaceOrder(1.0), StopOrder()])
def test_a_run_that_has_ended_early_rejects_all_orders(order):
    robot = PausedRobot()
    robot.step(3)
    robot.control.watch.ended = True
    assert robot.send(order) == {"refused": "the run has ended at tick 3"}
    assert robot.send(STATUS)["tick"] == 3


def test_a_board_whose_process_is_ending_counts_as_unplugged():
    robot = PausedRobot()
    robot.control.watch.plugs.begin(KNEE, "unplug", 0.0)
    assert "knee" in robot.send(Unplug(KNEE))["refused"]
    assert robot.send(Plug(KNEE)) == {"tick": 1}


@pytest.mark.parametrize("ticks", [None, 50])
def test_a_fault_of_the_cable_to_an_empty_socket_needs_a_queued_module(ticks):
    robot = PausedRobot(replace(SCENARIO, events=()))
    cut = LinkChange(((2, NECK), (NECK, 2)), {"cut": 1.0})
    order = cut if ticks is None else TimedOrder(ticks, values_of(cut))
    assert "neck is an empty socket" in robot.send(order)["refused"]
    assert "tick" in robot.send(LinkChange((), cut.changes)), "all links"
    robot.send(HEAD)
    assert "tick" in robot.send(order)


def test_only_the_commands_of_clients_are_pending_and_only_until_they_act():
    robot = PausedRobot()
    robot.plant.command_queue.add(20, PUSH)
    robot.send(TimedOrder(50, values_of(Unplug(KNEE))))
    robot.send(PUSH)
    unplug, push = robot.send(STATUS)["pending"]
    assert (unplug, push[:13]) == ("knee: unplug requested", "shank: pushed")
    robot.step(5)
    assert "pending" not in robot.send(STATUS)
