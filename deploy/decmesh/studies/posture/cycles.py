"""The cycles of a stimulus that repeats itself, and the harmonics of a cycle that it has power in.

A pseudorandom ternary sequence (PRTS) has its period, and COMTEST's bands. Sines have power at
their own frequencies only: a cycle is the shortest time of 20 s or more in which all of them go
round a whole number of times. So one sine lasts as long as COMTEST's sequence does, and three
cycles are the minute of COMTEST's sine.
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
"""Of a tilt, in COMTEST and for Peterka. Shorter states shift all bands to higher frequencies."""
LONGEST_S = 1000.0
WHOLE = 1e-6
"""So near to a whole number of turns is one."""


class StimulusCycle(NamedTuple):
    """What of a stimulus repeats itself."""

    duration_s: float
    repeats: int
    """Whole ones in the stimulus."""
    after_s: float
    """Since the stimulus began, until the first: it fades in."""
    bands: Sequence[Band]
    """Harmonics of a cycle that belong together."""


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
    return StimulusCycle(duration_s, int(steady_s / duration_s + WHOLE), stimulus.fade_s, bands)


def common_cycle_s(frequencies_hz: Sequence[float], tick_s: float) -> float:
    """Find a time in which each frequency goes round a whole number of times. Raises ValueError."""
    first_hz = frequencies_hz[0]
    for turns in range(ceil(SHORT_CYCLE_S * first_hz - WHOLE), int(LONGEST_S * first_hz) + 1):
        duration_s = turns / first_hz
        whole = all(abs(hz * duration_s - round(hz * duration_s)) < WHOLE for hz in frequencies_hz)
        if whole and whole_ticks(duration_s * 1e3, tick_s * 1e3) is not None:
            return duration_s
    listed = ", ".join(f"{hz:g}" for hz in frequencies_hz)
    raise ValueError(
        f"cannot compute a frequency response: sines of {listed} Hz have no common period within "
        f"{LONGEST_S:g} s; choose rounder frequencies"
    )
