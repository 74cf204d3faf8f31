"""A channel that superposes: what arrives, and what a board can and cannot make of it."""

from fractions import Fraction

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.superposition import (
    BOARDS_MAX,
    FULL,
    NOISE_LEVEL,
    Air,
    Antenna,
    Superposition,
    level,
)
from module_agent.firmware.wireless_consensus import AirConsensus

pytestmark = pytest.mark.sampling

LAW = settings(max_examples=200, deadline=None, derandomize=True)
LEVELS = st.integers(1, 2**40)
SAID = st.dictionaries(st.integers(1, 30), LEVELS, min_size=1, max_size=12)


@LAW
@given(SAID, st.integers(0, 2**32), st.integers(0, 10**6), st.integers(1, FULL))
def test_the_ratio_of_the_sums_is_a_convex_combination(
    said: dict[int, int], seed: int, slot: int, weakest: int
) -> None:
    """It is between the least and the largest that was said, whoever is first."""
    antenna = Antenna(Air(weakest), seed=seed, receiver=0, senders=range(40))
    sums = antenna.receive(slot, said.items())
    assert sums == antenna.receive(slot, reversed(said.items()))
    assert min(said.values()) <= Fraction(*sums) <= max(said.values())
    assert len(said) * weakest <= sums.ones <= len(said) * FULL


@LAW
@given(LEVELS, st.integers(0, 2**32), st.integers(0, 10**6))
def test_one_speaker_alone_arrives_to_the_digit(said: int, seed: int, slot: int) -> None:
    listener = AirConsensus(Air(), 0)
    antenna = Antenna(Air(), seed=seed, receiver=0, senders=range(40))
    listener.hear(antenna.receive(slot, [(3, said)]))
    assert listener.known == said


def test_who_is_below_what_it_hears_may_not_speak_until_it_is_not() -> None:
    board = AirConsensus(Air(), 5)
    for sums, known, authorised in [
        ((40, 10), 5, True),
        ((55, 10), 6, False),  # 5.5, rounded up.
        ((0, 0), 6, True),
        ((90, 10), 9, False),
        ((90, 10), 9, True),
    ]:
        board.hear(Superposition(*sums))
        assert (board.known, board.authorised) == (known, authorised)
    assert not board.enabled


@LAW
@given(SAID, st.integers(0, 2**32), st.integers(0, 10**6), st.integers(1, 100))
def test_noise_never_makes_a_board_hear_more_than_was_said(
    said: dict[int, int], seed: int, slot: int, noise: int
) -> None:
    """So the largest is never silenced; and silence stays silence."""
    air = Air(weakest=2 * noise + 1, noise=noise)
    antenna = Antenna(air, seed=seed, receiver=0, senders=range(40))
    assert max(said.values()) <= NOISE_LEVEL * 64
    listener = AirConsensus(air, 0)
    listener.hear(antenna.receive(slot, said.items()))
    assert listener.known <= max(said.values())
    listener = AirConsensus(air, 7)
    listener.hear(antenna.receive(slot, []))
    assert (listener.known, listener.authorised) == (7, True)


@LAW
@given(st.lists(st.tuples(st.floats(0, 60), st.integers(0, BOARDS_MAX - 1)), min_size=2))
def test_the_larger_candidate_has_the_larger_level_as_far_as_levels_go(
    candidates: list[tuple[float, int]],
) -> None:
    """Urgencies are told apart down to 2^-24 rad; of equal ones the higher board wins."""
    levels = [level(*each) for each in candidates]
    assert max(levels) < 2**40
    winner = candidates[levels.index(max(levels))]
    assert max(candidates)[0] - winner[0] < 2.0**-24
