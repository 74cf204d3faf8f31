"""Rounding to the steps of an encoder or a motor; `quantise.h` is the same in C."""

from math import floor, isfinite


def quantise(value: float, step: float) -> float:
    """Round to a multiple of `step`. The result is non-finite if the number of steps is."""
    steps = value / step + 0.5
    return step * (floor(steps) if isfinite(steps) else steps)
