"""Timed faults restore the earlier state, and only an operator can stop a run."""

import json
from zlib import decompress

import pytest

from plant_server.session.control import Control
from plant_server.session.watch import PlantWatch
from protocol.robot.events import LinkChange, LinkRepair, Plug, Push, Unplug, values_of
from protocol.wire.control_requests import StopOrder, TimedOrder, encode_control_request
from tests.plant_server.plant import JOINTS, KNEE, finish_tick, open_tick, plant

UP, DOWN = (0, 1), (1, 0)


def make_control():
    return Control(plant(), PlantWatch(list(JOINTS)))


def send(control, order, *, may_command=True):
    payload = encode_control_request(json.dumps(values_of(order)), control.driver.plant.tick)
    return json.loads(decompress(control.answer(payload, may_command=may_command)))


def loss(value, *pairs):
    return LinkChange(pairs, {"loss": value})


def timed(command, ticks):
    return TimedOrder(ticks, values_of(command))


def losses(orders, ticks=9, starts=None):
    """Send each order one tick before its key; return the loss on UP and DOWN from tick 1 on."""
    control, rates = make_control(), []
    for tick in range(ticks + 1):
        open_tick(control.driver)
        if tick + 1 in orders:
            assert send(control, orders[tick + 1])["tick"] == (starts or {}).get(tick + 1, tick + 1)
        finish_tick(control.driver)
        rates.append([control.driver.plant.roster.links[pair].loss for pair in (UP, DOWN)])
    return [list(column) for column in zip(*rates[1:], strict=True)]


@pytest.mark.parametrize(
    ("orders", "expected"),
    [
        ({1: loss(0.1), 3: timed(loss(1), 3)}, [0.1, 0.1, 1, 1, 1, 0.1, 0.1, 0.1, 0.1]),
        ({1: timed(loss(0.5), 3), 2: timed(loss(1), 5)}, [0.5, 1, 1, 1, 1, 1, 0, 0, 0]),
        ({1: timed(loss(0.5), 6), 2: timed(loss(1), 2)}, [0.5, 1, 1, 0.5, 0.5, 0.5, 0, 0, 0]),
        ({1: timed(loss(1), 4), 3: loss(0.5)}, [1, 1, *[0.5] * 7]),
        ({1: loss(0.1), 2: timed(loss(1), 4), 4: LinkRepair(())}, [0.1, 1, 1, *[0] * 6]),
        ({1: timed(loss(1), 3), 2: LinkChange((), {"delay_ticks": 2})}, [1, 1, 1, *[0] * 6]),
    ],
    ids=["earlier", "overlap", "nested", "permanent", "heal", "other parameter"],
)
def test_a_timed_fault_restores_the_link(orders, expected):
    assert losses(orders) == [expected, expected]


@pytest.mark.parametrize(
    ("orders", "starts", "expected"),
    [
        ({1: timed(loss(1), 3), 4: Push(2, 1.0, 1)}, {4: 5}, [1, 1, 1, 0, 0, 0, 0, 0, 0]),
        (
            {1: timed(loss(1, DOWN), 4), 2: timed(loss(1, UP), 3)},
            {2: 3},
            [0, 0, 1, 1, 1, 0, 0, 0, 0],
        ),
        (
            {1: timed(loss(1), 2), 3: loss(0.5), 4: loss(0.1)},
            {3: 4, 4: 5},
            [1, 1, 0, 0.5, *[0.1] * 5],
        ),
    ],
    ids=["command at the end", "same end", "order is kept"],
)
def test_a_command_waits_so_that_durations_are_exact(orders, starts, expected):
    assert losses(orders, starts=starts)[0] == expected


def test_a_timed_fault_avoids_ending_on_a_scheduled_event():
    control = make_control()
    control.driver.plant.command_queue.add(4, Push(2, 1.0, 1))
    assert send(control, timed(loss(1), 3)) == {"tick": 2, "until_tick": 5}


def test_each_link_returns_to_its_own_value():
    up, down = losses({1: loss(0.1, UP), 2: timed(loss(1), 2)})
    assert (up[2], down[2], up[-1], down[-1]) == (1, 1, 0.1, 0)


def test_a_timed_unplug_schedules_a_plug_that_an_earlier_plug_cancels():
    control = make_control()
    server = control.driver.plant
    assert send(control, timed(Unplug(KNEE), 5)) == {"tick": 1, "until_tick": 6}
    assert server.command_queue.due(1) == Unplug(KNEE)
    assert server.command_queue.due(5) is None
    assert server.command_queue.contains(Plug(KNEE))
    server.remove(KNEE, "unplugged", midway=False)
    assert send(control, Plug(KNEE)) == {"tick": 1}
    assert [server.command_queue.due(tick) for tick in (1, 6)] == [Plug(KNEE), None]


@pytest.mark.parametrize("order", [timed(Push(2, 1.0, 1), 5), timed(loss(1), 0), TimedOrder(1, [])])
def test_an_invalid_timed_order_schedules_nothing(order):
    control = make_control()
    assert "refused" in send(control, order)
    assert control.driver.plant.command_queue.due(100) is None


def test_a_read_only_client_cannot_stop_the_run():
    control = make_control()
    assert "read-only" in send(control, StopOrder(), may_command=False)["refused"]
    assert not control.stop_requested
    assert send(control, StopOrder()) == {"tick": 0}
    assert control.stop_requested


@pytest.mark.parametrize(("tick", "remains"), [(4, False), (5, True)])
def test_only_an_earlier_command_cancels_the_end_of_an_unplug(tick, remains):
    control = make_control()
    control.timed_faults.schedule_end(Plug(KNEE), 5)
    control.timed_faults.cancel_plug(KNEE, tick)
    assert control.driver.plant.command_queue.contains(Plug(KNEE)) == remains


def test_a_live_command_does_not_overtake_a_deferred_one():
    control = make_control()
    control.timed_faults.defer(5)
    assert send(control, loss(0.5))["tick"] == 6
