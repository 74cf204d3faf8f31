"""The superposing wireless channel, and the information that a board obtains from its sums."""

from fractions import Fraction

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.election.wireless_consensus import AirConsensus
from module_agent.firmware.superposition import (
    BOARDS_MAX,
    FULL,
    NOISE_LEVEL,
    Air,
    Antenna,
    Superposition,
    level,
)

pytestmark = pytest.mark.sampling

PROPERTY = settings(max_examples=200, deadline=None, derandomize=True)
LEVELS = st.integers(1, 2**40)
SIGNALS = st.dictionaries(st.integers(1, 30), LEVELS, min_size=1, max_size=12)


@PROPERTY
@given(SIGNALS, st.integers(0, 2**32), st.integers(0, 10**6), st.integers(1, FULL))
def test_the_ratio_of_the_sums_is_a_convex_combination(
    signals: dict[int, int], seed: int, slot: int, weakest: int
) -> None:
    """The ratio lies between the smallest and the largest level, in any order of the senders."""
    antenna = Antenna(Air(weakest), seed=seed, receiver=0, senders=range(40))
    sums = antenna.receive(slot, signals.items())
    assert sums == antenna.receive(slot, reversed(signals.items()))
    assert min(signals.values()) <= Fraction(*sums) <= max(signals.values())
    assert len(signals) * weakest <= sums.ones <= len(signals) * FULL


@PROPERTY
@given(LEVELS, st.integers(0, 2**32), st.integers(0, 10**6))
def test_single_sender_is_received_exactly(sent_level: int, seed: int, slot: int) -> None:
    receiver = AirConsensus(Air(), 0)
    antenna = Antenna(Air(), seed=seed, receiver=0, senders=range(40))
    receiver.receive(antenna.receive(slot, [(3, sent_level)]))
    assert receiver.estimate == sent_level


def test_board_is_unauthorised_while_it_receives_more_than_its_estimate() -> None:
    board = AirConsensus(Air(), 5)
    for sums, estimate, authorised in [
        ((40, 10), 5, True),
        ((55, 10), 6, False),  # 5.5, rounded up.
        ((0, 0), 6, True),
        ((90, 10), 9, False),
        ((90, 10), 9, True),
    ]:
        board.receive(Superposition(*sums))
        assert (board.estimate, board.authorised) == (estimate, authorised)
    assert not board.enabled


@PROPERTY
@given(SIGNALS, st.integers(0, 2**32), st.integers(0, 10**6), st.integers(1, 100))
def test_noise_never_raises_an_estimate_above_the_largest_level(
    signals: dict[int, int], seed: int, slot: int, noise: int
) -> None:
    """The board with the largest level is therefore never silenced, and silence stays silence."""
    air = Air(weakest=2 * noise + 1, noise=noise)
    antenna = Antenna(air, seed=seed, receiver=0, senders=range(40))
    assert max(signals.values()) <= NOISE_LEVEL * 64
    receiver = AirConsensus(air, 0)
    receiver.receive(antenna.receive(slot, signals.items()))
    assert receiver.estimate <= max(signals.values())
    receiver = AirConsensus(air, 7)
    receiver.receive(antenna.receive(slot, []))
    assert (receiver.estimate, receiver.authorised) == (7, True)


@PROPERTY
@given(st.lists(st.tuples(st.floats(0, 60), st.integers(0, BOARDS_MAX - 1)), min_size=2))
def test_levels_preserve_the_order_within_their_resolution(
    candidates: list[tuple[float, int]],
) -> None:
    """Urgencies are resolved to 2^-24 rad, and the higher board index wins a tie."""
    levels = [level(*candidate) for candidate in candidates]
    assert max(levels) < 2**40
    winner = candidates[levels.index(max(levels))]
    assert max(candidates)[0] - winner[0] < 2.0**-24
