"""A realtime board runs the same firmware at its own rate, on the inputs that have arrived."""

from dataclasses import replace

import pytest

from module_agent.assembly import assemble_realtime
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.firmware import RepeatedObservationError, ReplacedError
from module_agent.firmware.realtime.board import RealtimeBoard
from module_agent.firmware.realtime.translator import SlotTranslator
from protocol.robot.cadence import Cadence
from protocol.robot.events import ReferenceOrder, encode_board_command
from protocol.robot.states import State
from protocol.robot.structure import in_line
from protocol.wire.frames import (
    NO_TICK,
    LinkFrame,
    Neighbour,
    Observation,
    ProtocolError,
    Reason,
    TorqueFrame,
    decode,
    encode,
)
from tests.module_agent.robot import FULL, RUN, config, still

CADENCE = Cadence(
    ticks_per_period=(2, 1, 4),
    ticks_per_round=8,
    settle_ticks=20,
    ahead_ticks_max=250,
    age_ticks_max=40,
    catches_up=False,
)


def settings(index: int) -> BoardConfig:
    return config(index, FULL, cadence=CADENCE)


def board(index: int) -> RealtimeBoard:
    return assemble_realtime(settings(index), run_id=RUN, incarnation=1)


def observation(index: int, tick: int, *, command: bytes = b"", incarnation: int = 1) -> bytes:
    roster = tuple(Neighbour(1, NO_TICK, 0) for _ in in_line(3).adjacency[index])
    return encode(Observation(RUN, incarnation, tick, still(index, tick), command, roster))


def reference(rad: float) -> bytes:
    return encode_board_command(ReferenceOrder(rad))


@pytest.mark.parametrize(("index", "delay"), [(0, 4), (1, 9), (2, 1)])
def test_configuration_is_converted_to_slots(index: int, delay: int) -> None:
    """The delay is 10 ms minus one period in transit, in periods of 2, 1 and 4 ms."""
    slot_config = SlotTranslator(settings(index)).config
    assert slot_config.lumped_delay_ticks == delay
    assert slot_config.tick_s == pytest.approx(0.001 * CADENCE.ticks_per_period[index])


def test_a_delay_shorter_than_a_period_is_one_period() -> None:
    short = replace(settings(2), lumped_delay_ticks=1)
    assert SlotTranslator(short).config.lumped_delay_ticks == 1


def test_frames_carry_plant_ticks() -> None:
    hip = board(2)
    for slot in range(-8, 6):
        hip.observe(observation(2, 4 * slot))
        actuation = hip.step(slot)
    link, torque = decode(LinkFrame, actuation.links[0]), decode(TorqueFrame, actuation.torque)
    assert (link.tick, link.sample_tick, torque.tick) == (20, 20, 20)
    assert link.heard_tick == NO_TICK


def test_an_observation_holds_until_the_next_one() -> None:
    hip = board(2)
    for slot in range(-8, 6):
        if slot < 2:
            hip.observe(observation(2, 4 * slot))
        torque = decode(TorqueFrame, hip.step(slot).torque)
    assert torque.state == State.HOLDING
    assert hip.used.seen_tick == 4
    for slot in range(6, 20):
        torque = decode(TorqueFrame, hip.step(slot).torque)
    assert (torque.state, torque.torque_nm, torque.enabled) == (State.SAFE, 0.0, 0)


def test_slots_may_be_skipped() -> None:
    hip = board(2)
    for slot in (-8, -7, -3, 0, 1, 7, 8, 400, 401, 402):
        hip.observe(observation(2, 4 * slot))
        torque = decode(TorqueFrame, hip.step(slot).torque)
    assert torque.state == State.RUNNING


def test_commands_of_superseded_observations_are_applied() -> None:
    hip = board(2)
    hip.observe(observation(2, 0, command=reference(0.25)))
    hip.observe(observation(2, 4))
    assert hip.board.reference_rad == 0.0
    hip.step(1)
    assert hip.board.reference_rad == 0.25
    hip.observe(observation(2, 8, command=reference(0.5)))
    hip.step(2)
    hip.step(3)
    assert hip.board.reference_rad == 0.5


def test_a_command_is_applied_once() -> None:
    """A later change of the reference is not overwritten in the following slots."""
    hip = board(2)
    hip.observe(observation(2, 0, command=reference(0.25)))
    hip.step(1)
    assert hip.board.reference_rad == 0.25
    hip.board.reference_rad = 0.5
    hip.observe(observation(2, 8))
    for slot in (2, 3, 4):
        hip.step(slot)
        assert hip.board.reference_rad == 0.5


def test_an_older_observation_changes_nothing() -> None:
    hip = board(2)
    hip.observe(observation(2, 8))
    with pytest.raises(RepeatedObservationError):
        hip.observe(observation(2, 8))
    with pytest.raises(ProtocolError) as rejected:
        hip.observe(observation(2, 4))
    assert rejected.value.reason is Reason.TICK
    assert hip.seen_tick == 8


def test_observation_for_another_incarnation_raises_replaced_error() -> None:
    with pytest.raises(ReplacedError):
        board(2).observe(observation(2, 8, incarnation=2))
