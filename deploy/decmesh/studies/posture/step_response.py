"""Step-response indices: rise, delay, peak and settling time, and overshoot.

They are COMTEST's indices for a support that tilts or translates once, along a raised cosine (V.
Lippi et al., EUROBENCH). All levels are fractions of the final value, so each body is measured
against its own final position.
"""

from typing import NamedTuple

import numpy as np

from decmesh.tabular.columns import Floats

SETTLING_BAND = 0.02
RISE_LEVEL, DELAY_LEVEL = 0.9, 0.5


class StepResponse(NamedTuple):
    """The indices of one output. `most`, `least` and `end` are in the output's unit."""

    settling_s: float
    """Time of the sample after the last one that is more than 2 % from the final value."""
    rise_s: float
    """Time at which the output first exceeds 90 % of the final value."""
    delay_s: float
    """Time at which the output first exceeds 50 % of the final value."""
    peak_s: float
    """Time of the maximum."""
    most: float
    least: float
    """The minimum from the peak onward."""
    end: float

    @property
    def overshoot_percent(self) -> float:
        """The excess of the peak over the final value, in percent of the final value."""
        return 100.0 * (self.most / self.end - 1.0)


def step_response(times_s: Floats, output: Floats) -> StepResponse:
    """Compute the indices of an output, (S,), whose final value is positive."""
    end = float(output[-1])
    assert end > 0.0, "the caller turns it round"
    outside = np.flatnonzero(np.abs(output - end) > SETTLING_BAND * end)
    settled = min(int(outside[-1]) + 1, len(output) - 1) if len(outside) else 0
    peak = int(np.argmax(output))
    return StepResponse(
        float(times_s[settled]),
        crossing_time_s(times_s, output, RISE_LEVEL * end),
        crossing_time_s(times_s, output, DELAY_LEVEL * end),
        float(times_s[peak]),
        float(output[peak]),
        float(output[peak:].min()),
        end,
    )


def crossing_time_s(times_s: Floats, output: Floats, level: float) -> float:
    """Return the time at which an output first exceeds a level, interpolated linearly."""
    above = int(np.argmax(output > level))
    if above == 0:
        return float(times_s[0])
    return float(np.interp(level, output[above - 1 : above + 1], times_s[above - 1 : above + 1]))
