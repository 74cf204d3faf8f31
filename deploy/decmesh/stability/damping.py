"""Choose K_d from the linear model, without simulation. `new` and `import` start from it."""

from math import inf

import numpy as np

from decmesh.stability.closed_loop import ClosedLoop, Tuning
from decmesh.tabular.columns import Floats

MARGIN = 1.25
"""The loop must stay stable with all gains multiplied or divided by this factor."""
FACTOR_MIN = 0.008
"""K_d is not reduced below this fraction of its initial value."""


def damping_factors(loop: ClosedLoop) -> Floats | None:
    """Return a factor for each joint's K_d that gives the gain margin, (n,); None on failure.

    Each step halves the K_d whose reduction lowers the growth rate most.
    """
    factors = np.ones(len(loop.scenario.boards))
    growth_per_s = growth_at_margin_per_s(loop, loop.tuning)
    while growth_per_s >= 0.0:
        halved = factors * (1.0 - 0.5 * np.eye(len(factors)))
        trials = [
            (growth_at_margin_per_s(loop, loop.tuning._replace(dampings=dampings)), dampings)
            for dampings in halved
            if dampings.min() >= FACTOR_MIN
        ]
        lowest_per_s, best = min(trials, key=lambda trial: trial[0], default=(inf, factors))
        if lowest_per_s >= growth_per_s:
            return None
        growth_per_s, factors = lowest_per_s, best
    return factors


def growth_at_margin_per_s(loop: ClosedLoop, tuning: Tuning) -> float:
    """Return the largest growth rate at the nominal gains and at both ends of the gain margin."""
    ends = [tuning._replace(gains=gain * tuning.gains) for gain in (1.0 / MARGIN, 1.0, MARGIN)]
    return max(loop.worst(end).growth_per_s for end in ends)
