"""The loop of a board in lockstep: what it says of who is missing while others say a lot."""

import time
from collections.abc import Sequence
from types import SimpleNamespace
from typing import Any, cast

import pytest

from decmesh.scenario.load import load
from module_agent.firmware.firmware import Actuation
from module_agent.process.lockstep import BoardLockstepLoop
from module_agent.process.network import MATCHING, BoardNetwork, LockstepInbox
from protocol.wire.frames import StallReport, decode
from protocol.wire.wiring import rig_of
from tests.module_agent.robot import DELAY_TICKS, RUN, config, observation

KNEE = 1
LONG_S = 30.0
"""For what must happen, however slow the machine is."""


class Place:
    """In place of a board's publishers: keeps what it says."""

    boot, records, round_trip_s = 1, False, 0.0

    def __init__(self) -> None:
        self.said: list[Actuation] = []
        self.told: list[tuple[bytes, ...]] = []
        self.asked = 0
        self.stalls: list[StallReport] = []

    def say(self, actuation: Actuation) -> None:
        self.said.append(actuation)
        self.say_to_neighbours(actuation.links)

    def say_to_neighbours(self, payloads: Sequence[bytes]) -> None:
        self.told.append(tuple(payloads))

    def ask(self, _request: bytes, _timeout_s: float) -> None:
        self.asked += 1

    def report_stall(self, payload: bytes) -> None:
        self.stalls.append(decode(StallReport, payload))

    def links_up(self) -> list[bool]:
        return [True, True]


def sample(payload: bytes) -> Any:
    """What Zenoh brings."""
    return SimpleNamespace(payload=SimpleNamespace(to_bytes=lambda: payload))


def loop(place: Place) -> BoardLockstepLoop:
    network = cast("BoardNetwork", place)
    return BoardLockstepLoop(network, LockstepInbox(2), config(KNEE), rig_of(load("paper")))


FLOODS = {
    "of the same observation": observation(KNEE, 1 - DELAY_TICKS),
    "of the last observation": observation(KNEE, -DELAY_TICKS),
    "of observations from another tick": observation(KNEE, 5),
    "of rubbish": bytes(100),
}


@pytest.mark.slow
@pytest.mark.parametrize("flood", FLOODS.values(), ids=list(FLOODS))
def test_a_flood_hides_nobody_who_is_missing(flood: bytes) -> None:
    """In the second tick the knee waits for frames of the first; there is always something else."""
    place = Place()
    knee = loop(place)
    knee.member.board = knee.make_board(RUN, 1)
    for tick in (-DELAY_TICKS, 1 - DELAY_TICKS):
        knee.inbox.events.put(sample(observation(KNEE, tick)))
        knee.take_next()
    assert len(place.said) == 1
    deadline_s = time.monotonic() + LONG_S
    while not place.stalls and time.monotonic() < deadline_s:
        knee.inbox.events.put(sample(flood))
        knee.take_next()
    assert place.stalls == [StallReport(RUN, 1, 1 - DELAY_TICKS, 0)]


@pytest.mark.slow
def test_a_flood_does_not_keep_a_board_from_asking_to_be_let_in() -> None:
    place = Place()
    knee = loop(place)
    deadline_s = time.monotonic() + LONG_S
    while place.asked < 3 and time.monotonic() < deadline_s:
        knee.inbox.events.put(sample(bytes(100)))
        knee.take_next()
    assert place.asked == 3


def test_when_a_link_is_back_whoever_is_a_tick_behind_gets_what_was_lost() -> None:
    """The ankle may lack the frame of a tick that the knee has left behind: all would wait."""
    place = Place()
    knee = loop(place)
    knee.member.board = knee.make_board(RUN, 1)
    first, second = (Actuation(b"torque", (bytes([tick]), bytes([tick]))) for tick in (1, 2))
    knee.member.say(first)
    knee.member.say(second)
    place.told.clear()
    knee.member.handle((MATCHING, None))
    assert place.told == [first.links, second.links]
    assert place.said[-1] is second
