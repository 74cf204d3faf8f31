"""The limits of a board's signals, and the independence of its reports from the runtime."""

from random import Random

import numpy as np
import pytest

import decmesh
from module_agent.firmware.signal_buffer import SignalBuffer, SignalError
from protocol.wire.frames import LONG_FRAME_BYTES_MAX, decode, encode
from protocol.wire.signals import NAME_LENGTH_MAX, SIGNALS_MAX, Signals


def reports(buffer, tick):
    return [report for rows in buffer.take(tick) for report in rows.reports(2**32 - 1)]


@pytest.mark.parametrize("name", ["", "a.b", "a b", "1a", "<b>", "ä", "a\n", "x" * 33, None, ["a"]])
def test_an_invalid_name_is_rejected_with_the_rule(name):
    with pytest.raises(SignalError, match="up to 32 ASCII"):
        SignalBuffer(1).set(name, 1.0)


@pytest.mark.parametrize("value", ["1", None, 1j, [1.0], np.zeros(2), 10**400])
def test_an_invalid_value_leaves_the_signals_unchanged(value):
    buffer = SignalBuffer(1)
    buffer.set("known", np.float32(2))
    for name in ("known", "new"):
        with pytest.raises(SignalError, match=name):
            buffer.set(name, value)
    assert (buffer.positions, [*buffer.values]) == ({"known": 0}, [2])


def test_the_largest_report_fits_a_frame_and_a_further_name_is_rejected():
    buffer = SignalBuffer(2**32 - 1)
    for number in range(SIGNALS_MAX):
        buffer.set(f"{number:_>{NAME_LENGTH_MAX}}", 0.1)
    with pytest.raises(SignalError, match="limit of 32"):
        buffer.set("another", 0)
    buffer.commit(2**30)
    (report,) = reports(buffer, 2**30)
    assert len(encode(report)) <= LONG_FRAME_BYTES_MAX
    assert decode(Signals, encode(report)) == report


@pytest.mark.parametrize("seed", range(5))
def test_reports_do_not_depend_on_when_they_are_taken(seed):
    random, often, once, taken = Random(seed), SignalBuffer(1), SignalBuffer(1), []
    for tick in range(-20, 1200):
        while random.random() < 0.5 ** (1 + 2 * seed):
            call = random.choice("abcd"), random.random()
            for buffer in (often, once):
                buffer.set(*call)
                buffer.commit(tick)
        taken += reports(often, tick)
    assert taken == reports(once, tick)
    assert [each.sequence for each in taken] == [*range(len(taken))]


def test_a_call_outside_a_run_does_nothing():
    assert decmesh.record("not a name", "not a number") is None
