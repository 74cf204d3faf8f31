"""The plant names the rejected frames of a late tick, and gives up only on a confirmed one."""

from math import nan

import pytest

from plant_server.session.rejections import CONFIRMATIONS, Rejections
from protocol.wire.frames import Reason, encode
from protocol.wire.rejections import Rejection
from tests.plant_server.plant import HIP, KNEE, finish_tick, open_tick, plant, torque_frame

JOINTS = "ankle", "knee", "hip"


@pytest.mark.parametrize("reason", Reason)
def test_only_a_repeated_permanent_rejection_is_final(reason):
    rejections, finals = Rejections(JOINTS), []
    for _ in range(CONFIRMATIONS):
        rejections.add(KNEE, HIP, Rejection(reason, "why"))
        finals.append(rejections.check([KNEE], {KNEE: HIP})[KNEE].is_final)
    is_permanent = reason in ("size", "corrupt", "version", "malformed", "range")
    assert finals == [False] * (CONFIRMATIONS - 1) + [is_permanent]


def test_a_burst_of_invalid_frames_does_not_end_the_wait_for_a_slow_board():
    rejections = Rejections(JOINTS)
    for _ in range(10):
        rejections.add(HIP, HIP, Rejection(Reason.CORRUPT, "why"))
    assert not any(rejections.check([HIP], {})[HIP].is_final for _ in range(100))


def test_a_frame_that_is_no_longer_awaited_is_not_named():
    rejections = Rejections(JOINTS)
    rejections.add(KNEE, HIP, Rejection(Reason.RANGE, "why"))
    rejections.add(HIP, HIP, Rejection(Reason.RANGE, "why"))
    assert rejections.check([KNEE], {KNEE: 0}) == {}
    rejections.clear()
    assert rejections.check([KNEE, HIP], {KNEE: HIP}) == {}


@pytest.mark.parametrize(
    ("changes", "detail"),
    [
        ({"incarnation": 5}, "incarnation = 5; expected 1"),
        ({"tick": 99}, "tick = 99; expected 0"),
        ({"candidate": 3}, "candidate = 3; expected 0 to 2"),
        ({"links": ()}, "length of links = 0; expected 1, one per neighbour"),
    ],
)
def test_the_checks_of_the_plant_are_explained(changes, detail):
    lockstep = plant()
    open_tick(lockstep)
    frame = torque_frame(lockstep.plant.tick, 1.0, board=HIP)
    lockstep.receive_torque(HIP, encode(frame._replace(**changes)))
    assert lockstep.take_rejections()[HIP].detail == detail
    assert lockstep.take_rejections() == {}


@pytest.mark.parametrize("torque_nm", [1.0, nan])
def test_a_retransmitted_reply_is_not_a_rejection(torque_nm):
    lockstep = plant()
    open_tick(lockstep)
    payload = encode(torque_frame(lockstep.plant.tick, torque_nm, board=HIP))
    lockstep.receive_torque(HIP, b"stray bytes")
    assert lockstep.receive_torque(HIP, payload)
    finish_tick(lockstep)
    open_tick(lockstep)
    lockstep.receive_torque(HIP, payload)
    assert lockstep.take_rejections() == {}
