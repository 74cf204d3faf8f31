"""Stimuli as the tuples from which `c/stimuli.c` evaluates them."""

from array import array
from collections.abc import Iterable
from enum import IntEnum
from itertools import chain
from math import inf
from typing import NamedTuple, assert_never

from protocol.robot.stimuli import (
    AbsolutePoints,
    Points,
    Prts,
    RaisedCosine,
    Ramp,
    Sines,
    Stimulus,
    prts_positions,
    prts_states,
    sine_phases_rad,
)


class Kind(IntEnum):
    """`stimulus_kind_t`."""

    PRTS = 0
    RAISED_COSINE = 1
    RAMP = 2
    SINES = 3
    POINTS = 4
    ABSOLUTE_POINTS = 5


class Waveform(NamedTuple):
    """The fields of `stimulus_t`."""

    kind: Kind
    duration_s: float
    interval_s: float
    """The duration of a state, a move or a fade, or the interval between points."""
    rise_s: float = 0.0
    hold_s: float = inf
    speed_per_s: float = 0.0
    cycles: int = 0
    table: bytes = b""


def waveform(stimulus: Stimulus) -> Waveform:
    """Return a stimulus in the form that C evaluates."""
    duration_s = stimulus.duration_s
    match stimulus:
        case Prts(length, state_s, cycles, rise_s, seed):
            table = _table(prts_states(length, seed), prts_positions(length, seed)[:-1])
            speed = stimulus.speed_per_s
            return Waveform(Kind.PRTS, duration_s, state_s, rise_s, inf, speed, cycles, table)
        case RaisedCosine(out_s, hold_s):
            return Waveform(Kind.RAISED_COSINE, duration_s, out_s, hold_s=_hold_s(hold_s))
        case Ramp(ramp_s, rise_s, hold_s):
            return Waveform(Kind.RAMP, duration_s, ramp_s, rise_s, _hold_s(hold_s))
        case Sines(frequencies_hz, weights, length_s, fade_s, seed):
            count = len(frequencies_hz)
            table = _table(frequencies_hz, weights or [1.0] * count, sine_phases_rad(count, seed))
            hold_s = length_s - 2.0 * fade_s
            return Waveform(Kind.SINES, duration_s, fade_s, hold_s=hold_s, table=table)
        case Points(interval_s, values):
            kind = Kind.ABSOLUTE_POINTS if isinstance(stimulus, AbsolutePoints) else Kind.POINTS
            return Waveform(kind, duration_s, interval_s, table=array("d", values).tobytes())
        case _:
            assert_never(stimulus)


def _hold_s(hold_s: float | None) -> float:
    return inf if hold_s is None else hold_s


def _table(*columns: Iterable[float]) -> bytes:
    """Return the columns as rows of doubles."""
    return array("d", chain.from_iterable(zip(*columns, strict=True))).tobytes()
