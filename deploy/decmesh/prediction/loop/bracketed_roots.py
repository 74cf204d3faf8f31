"""The roots of many functions at once, by the Illinois variant of regula falsi.

SciPy has such a solver, but importing it takes longer than the analysis of a small robot.
"""

from collections.abc import Callable

import numpy as np

from decmesh.tabular.columns import Floats, Integers

RELATIVE_TOLERANCE = 1e-14
SECANT_STEPS = 15
"""A smooth function needs fewer. At a pole or in rounding noise, bisection then takes over."""
BISECTIONS = 40


def bracketed_roots(
    function: Callable[[Floats, Integers], Floats], ends: Floats, end_values: Floats
) -> Floats:
    """Return a point in each of k brackets at which its function changes sign, (k,).

    `ends` and `end_values` are (2, k), and the ends are positive. `function` takes points and the
    indices of their brackets. A bracket whose function is NaN is not refined.
    """
    (kept, latest), (kept_values, latest_values) = ends.copy(), end_values.copy()
    for step in range(SECANT_STEPS + BISECTIONS):
        is_wide = np.abs(kept - latest) > RELATIVE_TOLERANCE * latest
        active = np.flatnonzero(is_wide & (np.abs(latest_values) > 0.0))
        if not len(active):
            break
        start, start_values = latest[active], latest_values[active]
        width = kept[active] - start
        with np.errstate(all="ignore"):
            share = start_values / (start_values - kept_values[active])
        share = np.where((share > 0.0) & (step < SECANT_STEPS), share, 0.5)
        # A minimum step closes the bracket when one end has converged.
        share_min = 0.5 * RELATIVE_TOLERANCE * start / np.abs(width)
        latest[active] = start + np.clip(share, share_min, 1.0 - share_min) * width
        latest_values[active] = function(latest[active], active)
        crossed = np.sign(latest_values[active]) != np.sign(start_values)
        kept[active] = np.where(crossed, start, kept[active])
        kept_values[active] = np.where(crossed, start_values, 0.5 * kept_values[active])
    roots: Floats = latest
    return roots
