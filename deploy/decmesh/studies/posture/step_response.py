"""How fast and how well something gets to where it stays: indicators as those of a step response.

They are COMTEST's for a support that tilts or moves once, in a raised cosine (V. Lippi et al.,
EUROBENCH). All levels are shares of the last value, so that a body that ends elsewhere than another
is measured by its own end.
"""

from typing import NamedTuple

import numpy as np

from decmesh.tabular.columns import Floats

SETTLED = 0.02
RISEN, HALF_WAY = 0.9, 0.5


class StepResponse(NamedTuple):
    """Of one answer; its values are in the answer's unit."""

    settling_s: float
    """The sample after the last one that is 2 % of the end away from it."""
    rise_s: float
    """When nine tenths of the end are passed first."""
    delay_s: float
    """When half of it is."""
    peak_s: float
    """When it is largest."""
    most: float
    least: float
    """From the peak on."""
    end: float

    @property
    def overshoot_percent(self) -> float:
        """How far the peak is past the end, of the end."""
        return 100.0 * (self.most / self.end - 1.0)


def step_response(times_s: Floats, answer: Floats) -> StepResponse:
    """Sum up an answer, (S,), that ends above 0."""
    end = float(answer[-1])
    assert end > 0.0, "the caller turns it round"
    away = np.flatnonzero(np.abs(answer - end) > SETTLED * end)
    settled = min(int(away[-1]) + 1, len(answer) - 1) if len(away) else 0
    peak = int(np.argmax(answer))
    return StepResponse(
        float(times_s[settled]),
        passing_s(times_s, answer, RISEN * end),
        passing_s(times_s, answer, HALF_WAY * end),
        float(times_s[peak]),
        float(answer[peak]),
        float(answer[peak:].min()),
        end,
    )


def passing_s(times_s: Floats, answer: Floats, level: float) -> float:
    """When an answer gets above a level first, straight between its samples."""
    above = int(np.argmax(answer > level))
    if above == 0:
        return float(times_s[0])
    return float(np.interp(level, answer[above - 1 : above + 1], times_s[above - 1 : above + 1]))
