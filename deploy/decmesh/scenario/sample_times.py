"""Find the sampling interval of time stamps that may have been rounded when they were saved."""

from collections.abc import Callable, Sequence
from decimal import Decimal
from itertools import pairwise

from decmesh.tabular.table_rows import TableError

INTERVAL_S_MIN, INTERVAL_S_MAX = 1e-4, 1e5
SPACING_TOLERANCE = 1e-3
"""Tolerance for any time stamp, as a fraction of the interval."""
LONG_ROWS = 20
COARSE, COARSE_IF_LONG = 0.15, 0.5
"""Largest rounding step, in intervals. A short list such as 0, 0.2, 0.5 is taken as exact."""


def interval_s(times: Sequence[float], unit_s: float, locate: Callable[[int], str]) -> float:
    """Return the interval of evenly spaced times; `locate` names a row. Raises `TableError`."""
    steps = [later - earlier for earlier, later in pairwise(times)]
    for row, step in enumerate(steps, 1):
        if step <= 0.0:
            raise TableError(
                f"{locate(row)}: {times[row]:.15g} follows {times[row - 1]:.15g};"
                " time must increase"
            )
    interval = (times[-1] - times[0]) / len(steps)
    offset = max(abs(time - times[0] - i * interval) for i, time in enumerate(times))
    if offset > SPACING_TOLERANCE * interval and not _is_rounding(times, steps, interval, offset):
        median_step = sorted(steps)[(len(steps) - 1) // 2]
        row = max(range(len(steps)), key=lambda i: round(abs(steps[i] / median_step - 1.0), 6))
        raise TableError(
            f"{locate(row + 1)}: time is not evenly spaced: a step of {steps[row]:.6g} among steps"
            f" of {median_step:.6g}; resample the data or save more digits"
        )
    seconds = interval * unit_s
    if not INTERVAL_S_MIN * (1.0 - 1e-9) <= seconds <= INTERVAL_S_MAX:
        raise TableError(
            f"{locate(1)}: samples are {seconds:g} s apart; resample to an interval of"
            f" {INTERVAL_S_MIN:g} to {INTERVAL_S_MAX:g} s"
        )
    return max(seconds, INTERVAL_S_MIN)


def _is_rounding(
    times: Sequence[float], steps: Sequence[float], interval: float, offset: float
) -> bool:
    """Return whether rounding explains the uneven steps.

    Rounded steps differ by one unit of the last digit; a missing sample adds at least two.
    """
    digit = _last_digit(times)
    coarse = COARSE_IF_LONG if len(times) >= LONG_ROWS else COARSE
    error = max(offset, max(steps) - min(steps))
    return digit <= coarse * interval and error <= digit + SPACING_TOLERANCE * interval


def _last_digit(times: Sequence[float]) -> float:
    """Return the coarsest rounding step, for fixed decimals as for fixed significant digits."""
    numbers = [Decimal(f"{time:.15g}").normalize() for time in times if time]
    finest = min(int(number.as_tuple().exponent) for number in numbers)
    digits = max(len(number.as_tuple().digits) for number in numbers)
    exponent = max(finest, max(number.adjusted() for number in numbers) - digits + 1)
    return float(f"1e{exponent}")
