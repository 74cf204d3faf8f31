"""The cycle of a periodic stimulus, and the harmonics in which it has power.

The cycle of a pseudorandom ternary sequence (PRTS) is its period, and its bands are COMTEST's.
Sines have power only at their own frequencies. Their cycle is the shortest time of at least 20 s
that contains a whole number of periods of each. One cycle thus lasts about as long as COMTEST's
sequence, and three cycles match the minute of COMTEST's sine.
"""

from collections.abc import Sequence
from math import ceil
from typing import NamedTuple

from decmesh.scenario.ticks import whole_ticks
from decmesh.studies.posture.frequency_response import (
    SHORT_CYCLE_S,
    Band,
    bands_of_long_cycle,
)
from protocol.robot.stimuli import Prts, Sines

STATE_S = 0.25
"""Duration of a PRTS state in COMTEST's and Peterka's tilts. Shorter states shift all bands up."""
CYCLE_MAX_S = 1000.0
WHOLE_TOLERANCE = 1e-6
"""Tolerance within which a number of periods counts as whole."""


class StimulusCycle(NamedTuple):
    """The repeating part of a stimulus."""

    duration_s: float
    repeats: int
    """The number of whole cycles in the stimulus."""
    fade_in_s: float
    """The fade-in time, from the start of the stimulus to its first cycle."""
    bands: Sequence[Band]
    """The harmonics of a cycle, grouped into bands."""


def cycle_of(stimulus: Prts | Sines, tick_s: float) -> StimulusCycle:
    """Find the cycle of a stimulus. Raises ValueError if none is a whole number of ticks."""
    if isinstance(stimulus, Prts):
        if whole_ticks(stimulus.period_s * 1e3, tick_s * 1e3) is None:
            raise ValueError(
                "cannot compute a frequency response: the stimulus period of "
                f"{stimulus.period_s:g} s is not a whole number of ticks; change stimulus.state_s"
            )
        bands = bands_of_long_cycle(stimulus.states * STATE_S)
        return StimulusCycle(stimulus.period_s, stimulus.cycles, 0.0, bands)
    duration_s = common_cycle_s(stimulus.frequencies_hz, tick_s)
    steady_s = stimulus.length_s - 2.0 * stimulus.fade_s
    harmonics = sorted({round(hz * duration_s) for hz in stimulus.frequencies_hz})
    bands = tuple((harmonic,) for harmonic in harmonics)
    return StimulusCycle(
        duration_s, int(steady_s / duration_s + WHOLE_TOLERANCE), stimulus.fade_s, bands
    )


def common_cycle_s(frequencies_hz: Sequence[float], tick_s: float) -> float:
    """Find a duration with a whole number of periods of each frequency. Raises ValueError."""
    first_hz = frequencies_hz[0]
    for periods in range(
        ceil(SHORT_CYCLE_S * first_hz - WHOLE_TOLERANCE), int(CYCLE_MAX_S * first_hz) + 1
    ):
        duration_s = periods / first_hz
        whole = all(
            abs(hz * duration_s - round(hz * duration_s)) < WHOLE_TOLERANCE for hz in frequencies_hz
        )
        if whole and whole_ticks(duration_s * 1e3, tick_s * 1e3) is not None:
            return duration_s
    listed = ", ".join(f"{hz:g}" for hz in frequencies_hz)
    raise ValueError(
        f"cannot compute a frequency response: sines of {listed} Hz have no common period within "
        f"{CYCLE_MAX_S:g} s; choose rounder frequencies"
    )
