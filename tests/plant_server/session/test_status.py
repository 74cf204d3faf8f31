"""The status during a tick, and the parts that only some robots have."""

from math import dist

import pytest
from msgspec.structs import replace

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from plant_server.session.config import plant_config
from plant_server.session.lockstep import Lockstep
from plant_server.session.plant import Plant
from plant_server.session.status import status
from plant_server.session.watch import PlantWatch
from protocol.wire.frames import encode
from tests.decmesh.emulation import needs_mujoco
from tests.plant_server.plant import RUN, open_tick, plant, torque_frame


def status_of(lockstep):
    return status(lockstep, PlantWatch(list(lockstep.plant.config.joints)))


@pytest.mark.parametrize("order", [(0, 1, 2), (2, 1, 0)])
def test_a_change_of_leader_is_shown_only_with_its_whole_tick(order):
    def leaders():
        return [i for i, board in enumerate(status_of(lockstep).boards) if board.enabled]

    lockstep, shown = plant(), []
    for leader in (0, 2):
        open_tick(lockstep)
        for board in order:
            frame = torque_frame(lockstep.plant.tick, board=board)
            lockstep.receive_torque(board, encode(frame._replace(enabled=int(board == leader))))
            shown.append(leaders())
        lockstep.close()
        shown.append(leaders())
    assert shown == 3 * [[]] + 4 * [[0]] + [[2]]


@needs_mujoco
def test_two_legs_are_shown_from_the_side():
    subject = Plant(plant_config(load("biped")), run_id=RUN)
    shown, trunk = status_of(Lockstep(subject)), subject.body.stance.trunk
    assert shown.com_m == (trunk.com_x_m, trunk.com_z_m)
    lengths_m = [dist(*ends) for ends in shown.segments_m]
    assert lengths_m[:6] == pytest.approx(
        [each.length_m for each in subject.config.segment_specs[:6]]
    )
    assert lengths_m[6:] == [0.0] * (subject.size - 6)
    assert shown.foot is shown.sole is None


def test_a_bus_is_idle_in_the_warm_up_and_then_reports_each_frame():
    twin = Twin(load("can-fd"))
    while twin.lockstep.plant.tick < 0:
        twin.tick()
    idle = status_of(twin.lockstep).bus
    assert (idle.load, idle.elapsed_s, idle.frames) == (0.0, 0.0, [])
    twin.tick()
    bus = status_of(twin.lockstep).bus
    assert [(link.sent, link.delivered) for link in bus.links] == [(1, 1)] * 4
    assert len(bus.frames) == 4
    assert bus.load == pytest.approx(bus.busy_s / bus.elapsed_s)


@needs_mujoco
def test_a_free_foot_is_shown_with_its_sole():
    config = plant_config(load("paper", ["run.engine=mujoco"]))
    config = config._replace(foot=replace(config.foot, ahead_m=0.2, behind_m=0.1))
    shown = status_of(Lockstep(Plant(config, run_id=RUN)))
    assert (shown.foot.ahead_m, shown.foot.behind_m, shown.sole) == (0.2, 0.1, None)
