"""Orders for all boards and for a board's cables take consecutive ticks and keep their duration."""

import json
import random

import pytest

from decmesh.scenario.load import load
from protocol.robot.events import LinkChange, LinkRepair, Plug, Unplug, values_of
from protocol.robot.network import MESH_BOARDS_MAX
from protocol.wire.control_requests import (
    NUMBER_MAX,
    AllBoardsOrder,
    CablesOrder,
    decode_control_request,
    encode_control_request,
)
from tests.plant_server.session.test_queued import HEAD, KNEE, NECK, PUSH, PausedRobot, timed

BOARDS = range(3)
CABLES = [((0, 1), (1, 0)), ((1, 2), (2, 1))]
CUT, HEAL = values_of(LinkChange((), {"cut": 1.0})), values_of(LinkRepair(()))


def outages(first_tick, ticks, boards=BOARDS):
    return [
        (first_tick + offset + place, kind(board))
        for offset, kind in ((0, Unplug), (ticks, Plug))
        for place, board in enumerate(boards)
    ]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_outages_are_consecutive_and_exact_among_other_commands(seed):
    draw, robot = random.Random(seed), PausedRobot()
    for tick in draw.sample(range(1, 25), draw.randrange(8)):
        robot.plant.command_queue.add(tick, PUSH)
    for _ in range(draw.randrange(3)):
        robot.send(draw.choice([PUSH, timed(LinkChange((), {"loss": 0.1}), draw.randint(1, 9))]))
    robot.step(draw.randrange(3))
    ticks = draw.randint(3, 12)
    reply = robot.send(AllBoardsOrder("unplug", ticks))
    events = []
    for _ in range(60):
        if draw.random() < 0.3:
            robot.send(PUSH)
        events += robot.step(1, Plug | Unplug)
    assert events == outages(reply["tick"], ticks)
    assert [entry["until_tick"] for entry in reply["boards"]] == [tick for tick, _ in events[3:]]


def test_without_consecutive_free_ticks_the_durations_are_still_exact():
    robot = PausedRobot()
    for tick in range(2, 200, 2):
        robot.plant.command_queue.add(tick, PUSH)
    robot.send(AllBoardsOrder("unplug", 10))
    assert [tick for tick, _ in robot.step(20, Plug | Unplug)] == [1, 3, 5, 11, 13, 15]


def test_modules_and_absent_boards_are_skipped():
    robot = PausedRobot()
    robot.send(HEAD)
    robot.send(Unplug(KNEE))
    robot.step(3)
    reply = robot.send(AllBoardsOrder("unplug", 5))
    assert [entry["joint"] for entry in reply["skipped"]] == ["knee", "neck"]
    assert robot.step(12) == outages(reply["tick"], 5, (0, 2))


def test_plugging_all_shortens_the_outage():
    robot = PausedRobot()
    robot.send(AllBoardsOrder("unplug", 10))
    assert robot.send(AllBoardsOrder("plug"))["tick"] == 4
    assert robot.step(20) == outages(1, 3)


def test_an_order_follows_commands_that_were_deferred():
    robot = PausedRobot()
    for order in (CablesOrder(CABLES, CUT), Unplug(KNEE), AllBoardsOrder("unplug")):
        robot.send(order)
    assert [entry["tick"] for entry in robot.send(AllBoardsOrder("plug"))["boards"]] == [6, 7, 8]


def test_a_timed_fault_of_cables_restores_each_after_its_duration():
    robot = PausedRobot()
    links = robot.send(CablesOrder(CABLES, CUT, 4))["links"]
    assert [tuple(entry.values()) for entry in links] == [("ankle-knee", 1, 5), ("knee-hip", 2, 6)]
    assert robot.step(9) == [
        (tick + place, LinkChange(pairs, {"cut": cut}))
        for tick, cut in ((1, 1.0), (5, 0.0))
        for place, pairs in enumerate(CABLES)
    ]


def test_a_cable_to_a_socket_is_left_out_while_that_stays_empty():
    robot, cables = PausedRobot(), [CABLES[1], ((2, NECK), (NECK, 2))]
    assert "neck is an empty socket" in robot.send(CablesOrder(cables[1:], CUT, 5))["refused"]
    assert len(robot.send(CablesOrder(cables, CUT, 5))["links"]) == 1
    assert len(robot.send(CablesOrder(cables, CUT))["links"]) == 2  # The scenario attaches one.
    assert len(robot.send(CablesOrder(cables, HEAL))["links"]) == 2


def test_the_end_of_the_run_skips_the_remaining_commands():
    scenario = load("paper", ["run.duration_s=0.002"])
    assert len(PausedRobot(scenario).send(AllBoardsOrder("unplug"))["skipped"]) == 2
    assert len(PausedRobot(scenario).send(CablesOrder(CABLES, CUT))["links"]) == 1


@pytest.mark.parametrize(
    ("order", "reason"),
    [
        (AllBoardsOrder("plug"), "knee is plugged in already"),
        (AllBoardsOrder("unplug", 2), "at least 3ms"),
        (AllBoardsOrder("push"), "push"),
        (CablesOrder(CABLES, CUT, 1), "at least 2ms"),
        (CablesOrder(CABLES, HEAL, 5), "heal cannot be timed"),
        (CablesOrder([*CABLES, ((0, 2),)], CUT), "ankle and hip have no link"),
        (CablesOrder(CABLES, values_of(PUSH)), "push cannot address cables"),
        (CablesOrder([], CUT), "length"),
        (CablesOrder([()], CUT), "length"),
    ],
)
def test_a_rejected_order_changes_nothing(order, reason):
    robot = PausedRobot()
    assert reason in robot.send(order)["refused"]
    assert robot.send(PUSH) == {"tick": 1}
    assert robot.step(3) == [(1, PUSH)]


def test_the_cables_of_a_board_in_the_largest_mesh_fit_into_a_request():
    last = MESH_BOARDS_MAX - 1
    order = CablesOrder([((other, last), (last, other)) for other in range(last)], CUT)
    request = json.dumps(values_of(order), separators=(",", ":"))
    assert decode_control_request(encode_control_request(request, NUMBER_MAX)).request == request
