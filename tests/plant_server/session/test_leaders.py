"""The board that a command for the leader addresses, and the board of the command that ends it."""

import pytest

from decmesh.scenario.load import load
from plant_server.session.config import plant_config
from plant_server.session.leaders import Leaders
from protocol.robot.events import EventError, MotorFault, Plug, SensorFault, Unplug
from protocol.robot.leader_events import LeaderCommand
from protocol.robot.states import State
from tests.plant_server.plant import ANKLE, HIP, KNEE, plant, torque_frame

UNPLUG, PLUG = LeaderCommand(0, Unplug(0)), LeaderCommand(0, Plug(0))


def frames(*enabled, size=3):
    return [torque_frame(0)._replace(enabled=int(board in enabled)) for board in range(size)]


@pytest.fixture
def leaders():
    return plant().plant.leaders


def test_the_leader_is_the_only_enabled_board_that_drives(leaders):
    assert (
        leaders.board_for(UNPLUG, [None, torque_frame(0, state=State.SAFE), torque_frame(0)]) == HIP
    )
    for enabled in [(), (ANKLE, HIP)]:
        with pytest.raises(EventError, match="no leader"):
            leaders.board_for(UNPLUG, frames(*enabled))
    with pytest.raises(EventError, match="one leg"):
        leaders.board_for(LeaderCommand(1, Unplug(0)), frames(HIP))


def test_a_sensor_fault_needs_a_leader_with_that_sensor(leaders):
    imu, every = (
        LeaderCommand(0, SensorFault(0, name, "stuck", 0.0, 0)) for name in ("imu", "all")
    )
    assert leaders.board_for(imu, frames(HIP)) == HIP
    assert leaders.board_for(every, frames(KNEE)) == KNEE
    with pytest.raises(EventError, match=r"knee.*imu"):
        leaders.board_for(imu, frames(KNEE))


def test_ok_addresses_the_last_leader_with_a_fault_of_its_kind(leaders):
    stuck, ok = (LeaderCommand(0, MotorFault(0, kind, 0.0, 0)) for kind in ("stuck", "ok"))
    sensor_ok = LeaderCommand(0, SensorFault(0, "all", "ok", 0.0, 0))
    leaders.note(stuck, KNEE)
    leaders.note(stuck, ANKLE)
    leaders.note(sensor_ok, KNEE)
    assert [leaders.board_for(each, frames(HIP)) for each in (ok, stuck, sensor_ok)] == [
        ANKLE,
        HIP,
        HIP,
    ]


def test_a_plug_addresses_the_last_unplugged_leader_of_its_leg():
    leaders, other_leg = Leaders(plant_config(load("biped"))), LeaderCommand(1, Unplug(0))
    assert leaders.board_for(other_leg, frames(1, 4, size=6)) == 4
    for action, board in [(UNPLUG, 1), (UNPLUG, 2), (UNPLUG, 1), (other_leg, 4)]:
        leaders.note(action, board)
    for board in (1, 2):
        assert leaders.board_for(PLUG, []) == board
        leaders.note(PLUG, board)
    with pytest.raises(EventError, match="absent"):
        leaders.board_for(PLUG, [])


def test_a_scheduled_unplug_is_remembered_until_the_board_is_admitted():
    subject = plant().plant
    subject.latest = frames(KNEE)
    subject.command_queue.add(0, UNPLUG)
    assert subject.begin() == Unplug(KNEE)
    assert subject.board_for(PLUG) == KNEE
    subject.admit(KNEE, 2)
    with pytest.raises(EventError, match="absent"):
        subject.board_for(PLUG)


@pytest.mark.parametrize("leader", [ANKLE, HIP, None])
def test_a_timed_unplug_and_its_end_get_one_board_or_are_both_dropped(leader):
    subject, action = plant().plant, LeaderCommand(0, Unplug(0), 1)
    subject.latest, queue = frames(leader), subject.command_queue
    for tick, command in [(0, action), (0, Unplug(KNEE)), (5, action.end)]:
        queue.add(tick, command)
    first, lost = subject.begin(), [each for each, _ in subject.leaders.lost]
    if leader is None:
        assert (first, lost, queue.next_tick) == (Unplug(KNEE), [action], None)
    else:
        assert (first, lost, queue.due_by(5)) == (Unplug(leader), [], [Unplug(KNEE), Plug(leader)])
