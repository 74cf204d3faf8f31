"""A jam locks a joint in every mode, and its end restores the current one (S17, S33)."""

from unittest.mock import Mock, call

import pytest

from plant_server.session.undriven_joints import UndrivenJoints
from protocol.robot.events import EnergyLoss
from protocol.robot.failsafe import FailsafeSettings
from tests.plant_server.plant import HIP, KNEE, PASSIVE, plant


def new_joints(**changes):
    return UndrivenJoints(plant(unattended=PASSIVE, **changes).plant.config, Mock())


@pytest.mark.parametrize("driven", [False, True])
def test_a_mode_that_changes_during_a_jam_applies_at_its_end(driven):
    joints = new_joints()
    assert joints.set_jammed({KNEE}) == [EnergyLoss(KNEE, joints.body.brake.return_value)]
    assert joints.set_jammed({KNEE}) == []
    joints.leave(KNEE, 5)
    if driven:
        joints.drive(KNEE)
    assert joints.body.mock_calls == [call.brake(KNEE)]
    joints.set_jammed(set())
    assert joints.body.mock_calls[1:] == [
        call.release(KNEE) if driven else call.make_passive(KNEE, 80.0, 4.0)
    ]


@pytest.mark.parametrize(
    ("board", "expected"),
    [
        ("none", call.brake(HIP)),
        ("drives", call.release(HIP)),
        ("left", call.make_passive(HIP, 80.0, 4.0)),
    ],
)
def test_a_module_stays_locked_after_a_jam_until_it_has_had_a_board(board, expected):
    joints = new_joints()
    joints.set_jammed({HIP})
    joints.vacate(HIP)
    joints.occupy(HIP, 5)
    assert joints.undriven_since == {HIP: 5}
    assert joints.set_jammed({HIP}), "the previous module took its jam along"
    if board == "drives":
        joints.drive(HIP)
    elif board == "left":
        joints.leave(HIP, 6)
    joints.set_jammed(set())
    assert joints.body.mock_calls[-1] == expected


@pytest.mark.parametrize(("mode", "rest_angles"), [("basic", 2), ("fail-operational", 1)])
def test_a_joint_is_undriven_since_its_first_board_left(mode, rest_angles):
    joints = new_joints(failsafe=FailsafeSettings(mode=mode))
    joints.leave(KNEE, 5)
    joints.leave(KNEE, 9)
    assert (joints.undriven_since, joints.body.make_passive.call_count) == ({KNEE: 5}, rest_angles)
