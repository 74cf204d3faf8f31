"""A link's history names a rejected frame, and blames no neighbour whose frame is only missing."""

from random import Random

import pytest

from module_agent.firmware.links.link_history import LinkHistory
from protocol.wire.frames import LinkFrame, encode
from protocol.wire.user_frames import UserFrames
from tests.protocol.wire.test_frames import LINK

TICK = 8
"""The board waits in this tick, for the frame of the previous one."""


def frame(sent_tick, **changes):
    return encode(LINK._replace(**{"tick": sent_tick, **changes}))


def rejection(*arrivals, kind=LinkFrame):
    history = LinkHistory()
    history.arrivals.extend(arrivals)
    return history.rejection(kind, run_id=LINK.run_id, boards=3, tick=TICK)


@pytest.mark.parametrize(
    ("changes", "reason", "text"),
    [
        ({"run_id": 5}, "run", f"run_id = 5; expected {LINK.run_id}"),
        ({"incarnation": 0}, "incarnation", "incarnation = 0; expected"),
        ({"incarnation": 9}, "incarnation", "incarnation = 9; expected"),
        ({"tick": 0}, "tick", "tick = 0; expected 7"),
        ({"tick": 6, "round": 2}, "tick", "tick = 6; expected 7"),
        ({"tick": 99}, "tick", "tick = 99; expected 7"),
        ({"candidate": 3}, "range", "candidate = 3; expected 0 to 2"),
        ({"felt": 1.0}, "malformed", "felt = 1.0; expected int"),
    ],
)
@pytest.mark.parametrize("following", [[], [(8, frame(8))]], ids=["last", "then a valid one"])
def test_the_awaited_frame_is_explained(changes, reason, text, following):
    before = [(6, frame(5)), (7, frame(6)), (7, b"stray bytes")]
    found = rejection(*before, (7, frame(7, **changes)), *following)
    assert found.reason == reason
    assert text in found.detail


def test_a_sender_that_counts_from_the_next_tick_is_explained():
    assert rejection((None, frame(8)), (8, frame(9))).detail == "tick = 8; expected 7"


def test_a_step_board_expects_user_frames():
    assert "kind = 2; expected 11" in rejection((7, frame(7)), kind=UserFrames).detail


def test_stray_bytes_are_forgotten_after_a_valid_frame():
    assert rejection((7, b"stray bytes"), (7, frame(6))) is None
    assert rejection((5, b"stray bytes")) is None


@pytest.mark.parametrize("seed", range(50))
def test_a_correct_sender_is_not_blamed_for_an_outage(seed):
    """Frames are retransmitted, and lost from some tick on, while the sender may be replaced."""
    random, arrivals = Random(seed), []
    admitted, replaced, outage = (random.randint(0, TICK - 1) for _ in range(3))
    sent = [frame(tick, incarnation=1 + (tick >= replaced)) for tick in range(TICK + 1)]
    for tick in [*range(outage), *[TICK] * random.randint(0, 1)]:
        seen = min(tick + random.randint(0, 1), TICK) if tick >= admitted else None
        repeated = sent[max(tick - 1, 0) : tick + 1] if tick < TICK else [sent[tick]]
        arrivals += [(seen, each) for each in [sent[tick], *repeated * random.randint(0, 3)]]
    assert rejection(*arrivals) is None


def test_a_value_outside_the_bounds_of_its_field_is_explained():
    found = rejection((7, frame(7, mass_kg=-1.0)))
    assert found.reason == "range"
    assert "mass_kg" in found.detail


def test_a_frame_of_a_replaced_step_board_is_explained():
    stale = encode(UserFrames(LINK.run_id, 9, 7, 6, ()))
    assert rejection((7, stale), kind=UserFrames).reason == "incarnation"
