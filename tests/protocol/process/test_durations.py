"""Parsing of command-line durations."""

import argparse

import pytest

from protocol.process.durations import duration_s, seconds


@pytest.mark.parametrize(
    ("text", "expected"),
    [("200ms", 0.2), ("1.5s", 1.5), (".5s", 0.5), ("2min", 120.0), (" 5ms ", 0.005)],
)
def test_number_with_unit_is_parsed(text: str, expected: float) -> None:
    assert duration_s(text) == expected


@pytest.mark.parametrize("text", ["0.009", "9ms", "9 ms", "9e-3", "+.009s", "9000us", "0.00015min"])
def test_all_spellings_give_the_same_float(text: str) -> None:
    assert duration_s(text) == seconds(text, is_short=True) == 0.009


def test_a_bare_number_of_whole_seconds_is_ambiguous_for_a_short_time() -> None:
    assert seconds("5") == seconds("5s", is_short=True) == 5.0
    with pytest.raises(ValueError, match="5ms or 5s"):
        seconds("5", is_short=True)


@pytest.mark.parametrize(
    "text",
    ["", "0", "ms", "0s", "0.0ms", "-1s", "1e999s", "nan s", "inf", "5%", "1d", "1s2"],
)
def test_invalid_duration_is_rejected_with_an_example(text: str) -> None:
    with pytest.raises(argparse.ArgumentTypeError, match="200ms"):
        duration_s(text)
