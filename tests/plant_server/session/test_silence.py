"""Each board has its own silence timer."""

from plant_server.session.silence import Silence


def test_silence_counts_from_the_start_of_the_tick_or_the_last_reset() -> None:
    silence = Silence()
    silence.begin(10.0)
    assert silence.longer_than(0.2, [0, 1, 2], 10.1) == []
    silence.reset(1, 10.15)
    assert silence.longer_than(0.2, [0, 1, 2], 10.25) == [0, 2]
    assert silence.longer_than(0.2, [1], 10.4) == [1]
    assert silence.longer_than(0.2, [], 99.0) == []


def test_a_reset_does_not_carry_over_to_the_next_tick() -> None:
    silence = Silence()
    silence.begin(0.0)
    silence.reset(0, 5.0)
    silence.begin(1.0)
    assert silence.longer_than(1.0, [0, 1], 2.0) == [0, 1]
