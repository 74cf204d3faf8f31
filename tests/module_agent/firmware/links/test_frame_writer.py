"""The contents of a board's frames on special links, in realtime and after a fault."""

from collections import Counter
from unittest.mock import Mock

import pytest

from module_agent.firmware.controller import Candidate, FaultError
from module_agent.firmware.election.epochs import Gossip
from module_agent.firmware.links.frame_writer import BLANK_FRAME, FrameWriter, TickOutput
from module_agent.firmware.links.link_model import link_models
from module_agent.firmware.links.link_receiver import LinkReceiver
from module_agent.firmware.links.relay import Relay
from module_agent.firmware.realtime.translator import SlotTranslator
from module_agent.firmware.sensing.body_view import AngleAndRate, BodySample
from module_agent.firmware.sensing.dynamics import UNLOADED
from module_agent.firmware.sensing.kinematics import CarriedMass
from protocol.robot.cadence import Cadence
from protocol.robot.states import FaultCode, State
from protocol.wire.copies import BACKFILL, pack_copy
from protocol.wire.frames import (
    FAULT_PARTS_MAX,
    FAULT_TEXT_BYTES_MAX,
    NO_EPOCH,
    NO_ESTIMATE,
    NO_TICK,
    Fault,
    LinkFrame,
    TorqueFrame,
    decode,
)
from protocol.wire.link_frame import NO_ROLL, Roll
from tests.module_agent.robot import ROUNDS, config

CADENCE = Cadence((2, 2, 2), 2, 0, ahead_ticks_max=3, age_ticks_max=20, catches_up=False)
VOTE = Gossip(3, 1, Candidate(0.5, 2))
SAMPLE = BodySample(
    AngleAndRate(0.25, 1.0),
    AngleAndRate(0.75, 3.0),
    CarriedMass(40.0, 0.0, 0.5, 0.0, 0.0),
    UNLOADED,
)


def new_writer(index=1, **changes):
    board, view = config(index, **changes), Mock(hides_forces=False, requests_pause=False)
    view.for_below.return_value, view.for_above.return_value = (8, SAMPLE), (7, SAMPLE.link)
    links = [LinkReceiver(link, run_id=1, boards=3) for link in link_models(board)]
    translator = None if board.cadence is None else SlotTranslator(board)
    return FrameWriter(board, links, view, run_id=1, incarnation=2, translator=translator)


def output(writer, vote=VOTE):
    bodies = writer.bodies(State.RUNNING)
    return TickOutput(vote, vote, bodies, 1.0, State.RUNNING, enabled=True, controlled_rad=0.0)


def link_frames(writer, vote=VOTE):
    return [decode(LinkFrame, each) for each in writer.to_neighbours(10, output(writer, vote))]


def test_an_overtaken_sample_goes_to_the_parent_as_a_backfill():
    writer = new_writer()
    writer.relay, writer.view.backfill.return_value = Relay(config(1)), None
    assert [frame.copies for frame in link_frames(writer)] == [b"", b""]
    writer.view.backfill.return_value = 6, SAMPLE._replace(link=AngleAndRate(1.0, 5.0))
    down, up = link_frames(writer)
    writer.view.backfill.assert_called_with(sent_tick=8)
    older = down._replace(sample_tick=6, lower_link_rad=0.75, lower_link_rad_s=4.0)
    assert (down.copies, up.copies) == (pack_copy((1, 0), older, BACKFILL), b"")


def test_the_lowest_board_acknowledges_body_data_and_sends_no_backfill():
    writer = new_writer(0)
    writer.relay = Relay(config(0, detours=((1, 0, 0),)))
    list(writer.relay.receive(0, BLANK_FRAME._replace(tick=9), Counter()))
    (frame,) = link_frames(writer)
    assert (frame.copies, frame.body_heard_tick, frame.heard_tick) == (b"", 9, NO_TICK)


@pytest.mark.parametrize(
    ("changes", "epoch"),
    [({"no_cable_to": (0,)}, 3), ({"spare_neighbours": (0,)}, 3), ({"other_ankle": 0}, NO_EPOCH)],
)
def test_a_link_without_a_shared_joint_has_no_sample_and_the_ankle_link_no_vote(changes, epoch):
    frames = link_frames(new_writer(**changes))
    assert [(frame.sample_tick, frame.epoch) for frame in frames] == [(NO_TICK, epoch), (7, 3)]


@pytest.mark.parametrize(
    ("compact", "cadence", "round_", "epoch"),
    [
        (True, None, ROUNDS, NO_EPOCH),
        (True, None, ROUNDS - 1, 3),
        (True, CADENCE, ROUNDS, 3),
        (False, None, ROUNDS, 3),
    ],
)
def test_only_a_compact_lockstep_frame_omits_the_last_vote(compact, cadence, round_, epoch):
    writer = new_writer(compact_frames=compact, cadence=cadence)
    assert {frame.epoch for frame in link_frames(writer, VOTE._replace(round=round_))} == {epoch}


@pytest.mark.parametrize(("hides", "pauses"), [(True, False), (False, True)])
def test_isolation_is_sent_downwards_and_a_pause_upwards_with_a_sample(hides, pauses):
    writer = new_writer()
    writer.view.hides_forces, writer.view.requests_pause = hides, pauses
    down, up = link_frames(writer)
    assert (down.felt, down.mass_kg, up.mass_kg) == (int(not hides), 40.0, float(pauses))
    writer.view.for_above.return_value = NO_TICK, (0.0, 0.0)
    assert link_frames(writer)[1].mass_kg == 0.0


@pytest.mark.parametrize(
    ("estimate", "expected"), [(None, (0.0, NO_ESTIMATE)), (0.0, (0.0, 0.25)), (2.0, (2.0, 0.25))]
)
def test_the_torque_frame_has_the_vote_details_and_the_sizes_for_the_bus(estimate, expected):
    writer = new_writer(protocol="event-triggered", on_bus=True, cadence=CADENCE)
    vote = VOTE._replace(payload=(1.0,), silent=True, estimate=estimate, tolerance=0.25)
    payload = writer.to_plant(
        10, output(writer, vote), counter=0, counted=0, payloads=[bytes(30), bytes(50)]
    )
    frame = decode(TorqueFrame, payload)
    assert (frame.tick, frame.payload, frame.silent) == (20, (1.0,), 1)
    assert (frame.estimate, frame.tolerance) == expected
    assert [link.sent_bytes for link in frame.links] == [30, 50]


@pytest.mark.parametrize(("cadence", "tick"), [(None, 10), (CADENCE, 20)])
def test_a_fault_has_the_plant_tick_and_printable_text(cadence, tick):
    fault = FaultError(FaultCode(4), summary="a ~\n\té", trace="")
    (payload,) = new_writer(cadence=cadence).fault_frames(10, fault)
    assert decode(Fault, payload) == Fault(1, 2, tick, 4, 0, 1, "a ~\n\\t\\xe9")


def test_a_long_fault_is_truncated_after_escaping():
    fault = FaultError(FaultCode(4), summary="\t" * 10_000, trace="", full_disk=True)
    parts = [decode(Fault, each) for each in new_writer().fault_frames(10, fault)]
    assert [(part.part, part.parts, len(part.text)) for part in parts] == [
        (index, FAULT_PARTS_MAX, FAULT_TEXT_BYTES_MAX) for index in range(FAULT_PARTS_MAX)
    ]


def test_each_link_has_its_own_roll():
    writer, rolls = new_writer(), (NO_ROLL, Roll(9, 0.25, 0.5))
    payloads = writer.to_neighbours(10, output(writer)._replace(rolls=rolls))
    frames = [decode(LinkFrame, payload) for payload in payloads]
    assert tuple((each.roll_tick, each.roll_rad, each.roll_rad_s) for each in frames) == rolls
