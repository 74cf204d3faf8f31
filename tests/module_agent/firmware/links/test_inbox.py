"""Bus orders, presence, and the distribution of a board's frames (S25, S38)."""

from unittest.mock import Mock

import pytest

from module_agent.firmware.controller import ServoInput
from module_agent.firmware.links.frame_writer import BLANK_FRAME
from module_agent.firmware.links.inbox import BodyRouter, Inbox, RosterlessServo, body_handlers
from module_agent.firmware.links.link_model import link_models
from module_agent.firmware.links.link_receiver import LinkReceiver
from protocol.robot.bus import BusOrder
from protocol.robot.events import ANY, PERFECT, LinkOrder, ReferenceOrder, encode_board_command
from protocol.wire.frames import NO_TICK, Neighbour, Observation, Reason, encode
from tests.module_agent.robot import config

FRAME = BLANK_FRAME._replace(run_id=1, incarnation=4, tick=0, heard_tick=-1)
REFERENCE = encode_board_command(ReferenceOrder(0.1))


def knee_inbox(**changes):
    board = config(1, **changes)
    receivers = [LinkReceiver(link, run_id=1, boards=3) for link in link_models(board)]
    return Inbox(board, receivers, BodyRouter({}))


def observation(tick):
    return Observation(1, 1, tick, (), REFERENCE, (Neighbour(4, tick - 1, 1),) * 2)


@pytest.mark.parametrize(
    ("order", "command", "masks", "malformed"),
    [
        (BusOrder((0, 6), b""), b"", [0, 6], 0),
        (BusOrder((0, 6), REFERENCE), REFERENCE, [0, 6], 0),
        (BusOrder((6,), REFERENCE), b"", [1, 1], 1),
        (BusOrder((6, 6, 6), REFERENCE), b"", [1, 1], 1),
        (BusOrder((0, 6), encode_board_command(BusOrder((2, 2), b""))), b"", [0, 6], 1),
    ],
    ids=["plain", "with a command", "too few masks", "too many masks", "nested"],
)
def test_a_bus_order_has_one_mask_per_link(order, command, masks, malformed):
    inbox = knee_inbox()
    assert inbox.apply_bus_order(order) == command
    assert [receiver.delivered_mask for receiver in inbox.receivers] == masks
    assert inbox.rejections(Reason.MALFORMED) == malformed


def test_presence_follows_the_consumed_frames_after_their_delay():
    delayed = PERFECT._replace(delay_ticks=4)
    inbox = knee_inbox(neighbour_timeout_ticks=2, sockets=(2,), standing_links=(delayed, PERFECT))
    inbox.receivers[0].put(encode(FRAME))
    for tick, present in enumerate([[0], [0], [], [], [0], [0], []], start=1):
        inbox.consume(tick, tick, observation(tick))
        assert inbox.present_voters(observation(tick)) == present, tick


def test_with_a_timeout_a_custom_servo_sees_neither_roster_nor_command():
    inbox, inner = knee_inbox(neighbour_timeout_ticks=2, sockets=(2,)), Mock()
    seen = ServoInput._make(range(len(ServoInput._fields)))._replace(observation=observation(5))
    assert RosterlessServo(inner, inbox.receivers).torque_nm(seen) is inner.torque_nm.return_value
    known = Neighbour(1, NO_TICK, 0), Neighbour(0, NO_TICK, 0)
    hidden = observation(5)._replace(neighbours=known, command=b"")
    inner.torque_nm.assert_called_once_with(seen._replace(observation=hidden))


def test_the_ankle_link_delivers_no_votes_and_is_not_awaited():
    inbox = knee_inbox(other_ankle=0)
    assert [vote.link for vote in inbox.votes([(0, FRAME), (1, FRAME)])] == [1]
    assert inbox.present_voters(observation(1)) == [1]


@pytest.mark.parametrize(
    "changes", [{"no_cable_to": (0,)}, {"spare_neighbours": (0,)}, {"other_ankle": 0}], ids=str
)
def test_a_link_without_a_shared_joint_delivers_no_body_data(changes):
    view = Mock()
    BodyRouter(body_handlers(config(1, **changes), view)).consume(1, 1, [(0, FRAME), (1, FRAME)])
    view.receive_from_below.assert_not_called()
    view.receive_from_above.assert_called_once_with(FRAME, branch=0)


def test_each_child_has_its_own_branch():
    view = Mock()
    handlers = body_handlers(config(1, neighbours=(0, 2, 4), above=(2, 3, 4)), view)
    handlers[2](FRAME)
    view.receive_from_above.assert_called_once_with(FRAME, branch=1)


@pytest.mark.parametrize(("sender", "cuts"), [(0, [1, 0]), (1, [0, 0]), (2, [0, 1]), (ANY, [1, 1])])
def test_a_link_order_addresses_one_sender_or_all(sender, cuts):
    inbox = knee_inbox()
    inbox.apply_link_order(LinkOrder(sender, PERFECT._replace(cut=1.0)))
    assert [receiver.link.parameters.cut for receiver in inbox.receivers] == cuts
