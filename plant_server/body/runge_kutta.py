"""The classical fourth-order Runge-Kutta method, on lists with one value per joint.

`c/runge_kutta.h` has the same operations in the same order.
"""

from collections.abc import Callable, Sequence

Vector = Sequence[float]


def moved(values: Vector, rates: Vector, time_s: float, /) -> list[float]:
    """Return the values after `time_s` at constant rates."""
    return [value + time_s * rate for value, rate in zip(values, rates, strict=True)]


def weighted(*stages: Vector) -> list[float]:
    """Return six times the weighted mean of the rates at the four stages."""
    return [a + 2.0 * (b + c) + d for a, b, c, d in zip(*stages, strict=True)]


def step(
    accelerations: Callable[[Vector, Vector, Vector], Vector],
    q: Vector,
    v: Vector,
    tau: Vector,
    step_s: float,
) -> tuple[list[float], list[float]]:
    """Return angles q and rates v after one step under constant torques tau."""
    half, sixth = 0.5 * step_s, step_s / 6.0
    a1 = accelerations(q, v, tau)
    v2 = moved(v, a1, half)
    a2 = accelerations(moved(q, v, half), v2, tau)
    v3 = moved(v, a2, half)
    a3 = accelerations(moved(q, v2, half), v3, tau)
    v4 = moved(v, a3, step_s)
    a4 = accelerations(moved(q, v3, step_s), v4, tau)
    return moved(q, weighted(v, v2, v3, v4), sixth), moved(v, weighted(a1, a2, a3, a4), sixth)
