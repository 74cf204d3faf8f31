"""The fall rate of a set of runs, and the marks for values that do not cover all of them."""

from typing import NamedTuple

from decmesh.tabular.confidence import clopper_pearson

HEADING = "fall rate %\n(95 % CI)"
LEFT_OUT, FALLEN = "*", "†"
"""Marks for a value that leaves runs out, and for one that includes runs that fell."""
FALLEN_LEGEND = f"{FALLEN} includes runs that fell; a fall ends the run, unless it is a collapse."
SURVIVORS_LEGEND = f"{LEFT_OUT} leaves out the runs that fell or failed; they have no response."


class FallRate(NamedTuple):
    """The fraction of runs that fell, with its 95 % Clopper-Pearson interval."""

    rate: float
    low: float
    high: float


def fall_rate(fell: int, runs: int) -> FallRate | None:
    """Return the fall rate, or None if there are no runs."""
    return FallRate(fell / runs, *clopper_pearson(fell, runs)) if runs else None


def rate_text(rate: FallRate | None) -> str:
    """Format a fall rate and its interval in percent, as `40 (5.3-85)`."""
    if rate is None:
        return "-"
    return f"{_percent(rate.rate)} ({_percent(rate.low)}-{_percent(rate.high)})"


def _percent(fraction: float) -> str:
    """Round to two significant digits, but never to 0 or 100."""
    texts = (f"{float(f'{100.0 * fraction:.{digits}g}'):g}" for digits in range(2, 7))
    return next((text for text in texts if text != "100"), "100")
