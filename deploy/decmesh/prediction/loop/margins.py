"""Gain and delay margins of each joint's loop, with all other loops closed.

If one joint's servo, or a part of it, is multiplied by k, the closed loop has a root at z where

    k = kappa(z) = 1 - 1/t(z)       t: the complementary sensitivity of that part

Stability changes only when a root crosses the unit circle, |z| = 1. The critical factors are
therefore the positive real values of kappa on the circle. An additional delay of d ticks multiplies
a servo by z^-d, so it can be critical only where |kappa| = 1. For a stable loop, the nearest
critical value is the margin. Finding it needs no eigenvalue search, however long the delays are.
"""

from collections.abc import Callable
from math import ceil, inf, isfinite, pi
from typing import NamedTuple

import numpy as np

from decmesh.prediction.loop.bracketed_roots import bracketed_roots
from decmesh.prediction.loop.closed_loop import ClosedLoop, LoopMode
from decmesh.prediction.loop.frequency_response import Complexes, angle_grid, response
from decmesh.tabular.columns import Floats, Integers

ROOT_OFFSETS = np.concatenate([-np.geomspace(8.0, 0.05, 12), [0.0], np.geomspace(0.05, 8.0, 12)])
"""Offsets of extra angles around each root near the circle, in units of its distance from it."""
ROOT_MIN = 1e-9
"""Smaller roots decay within one tick and are ignored."""
BLOCK_NUMBERS = 200_000
"""Angles are evaluated in blocks whose plant matrices have about this many entries together."""
REAL_TOLERANCE = 1e-6
"""Kappa counts as real if its imaginary part is at most this fraction of its magnitude."""
FACTOR_MAX = 1e6
"""Larger factors are rounding artefacts."""
NONE = 0.0


class SampledKappa(NamedTuple):
    """The kappa of each joint, on the search grid and as a function of other angles."""

    angles: Floats
    """The grid on the unit circle, (a,)."""
    values: Complexes
    """Kappa on the grid, (a, n)."""
    at: Callable[[Floats], Complexes]


class JointEdges(NamedTuple):
    """The critical values of one joint's servo, at which the loop's stability may change."""

    gains: tuple[float, ...]
    """Critical factors for all gains of the servo, ascending."""
    dampings: tuple[float, ...]
    """Critical factors for K_d alone."""
    further_delay_ticks: float
    """The smallest critical additional delay, in fractional ticks; infinite if there is none."""


def joint_edges(loop: ClosedLoop, mode: LoopMode) -> list[JointEdges]:
    """Return the critical values of each joint in a mode, from the ground up."""
    angles = _angles(loop, mode)
    on_grid = _kappas(loop, mode, angles, (False, True))

    def sampled(*, damping_alone: bool) -> SampledKappa:
        return SampledKappa(
            angles,
            on_grid[int(damping_alone)],
            lambda others: _kappas(loop, mode, others, (damping_alone,))[0],
        )

    gain, damping = sampled(damping_alone=False), sampled(damping_alone=True)
    return list(map(JointEdges, _real_edges(gain), _real_edges(damping), _further_delays(gain)))


def _kappas(
    loop: ClosedLoop, mode: LoopMode, angles: Floats, damping_alone: tuple[bool, ...]
) -> Complexes:
    """Return kappa for each of the k entries of `damping_alone`, (k, a, n)."""
    blocks = []
    for block in np.array_split(angles, ceil(len(angles) * loop.plant.step.size / BLOCK_NUMBERS)):
        difference, loop_gain, damping, _ = response(loop, mode, loop.tuning, block)
        inverse = np.asarray(np.linalg.inv(difference), np.complex128)
        blocks.append([_kappa(damping if alone else loop_gain, inverse) for alone in damping_alone])
    return np.concatenate(blocks, axis=1)


def _kappa(part: Complexes, inverse_difference: Complexes) -> Complexes:
    sensitivity = np.einsum("aij,aji->ai", part, inverse_difference)
    with np.errstate(divide="ignore", invalid="ignore"):
        kappa: Complexes = 1.0 - 1.0 / sensitivity
    return kappa


def _angles(loop: ClosedLoop, mode: LoopMode) -> Floats:
    """Return the search grid: logarithmic, with extra angles around roots near the circle."""
    values = np.linalg.eigvals(loop.step(mode, loop.tuning))
    roots = np.log(values[np.abs(values) > ROOT_MIN] + 0j)
    near_circle = roots[np.abs(roots.real) < np.abs(roots.imag)]
    extra = (near_circle.imag[:, None] + np.abs(near_circle.real)[:, None] * ROOT_OFFSETS).ravel()
    grid = angle_grid(loop)
    extra = extra[(extra > grid[1]) & (extra < pi)]
    return np.unique(np.concatenate([grid, extra]))


def _real_edges(kappa: SampledKappa) -> list[tuple[float, ...]]:
    # Kappa is always real at z = 1 and z = -1.
    edges = [set(map(_real_factor, ends)) for ends in kappa.values[[0, -1]].T]
    for joint, angle in _crossings(kappa, np.imag):
        edges[joint].add(_real_factor(kappa.at(np.array([angle]))[0, joint]))
    return [tuple(sorted(factors - {NONE})) for factors in edges]


def _real_factor(value: complex) -> float:
    real = isfinite(value.real) and abs(value.imag) <= REAL_TOLERANCE * abs(value)
    return float(value.real) if real and 0.0 < value.real <= FACTOR_MAX else NONE


def _further_delays(kappa: SampledKappa) -> list[float]:
    delays = [inf] * kappa.values.shape[1]
    for joint, angle in _crossings(kappa, _log_magnitude):
        phase_lag = float(-np.angle(kappa.at(np.array([angle]))[0, joint]) % (2.0 * pi))
        delays[joint] = min(delays[joint], phase_lag / angle)
    return delays


def _log_magnitude(values: Complexes) -> Floats:
    with np.errstate(divide="ignore"):
        sizes: Floats = np.log(np.abs(values))
    return sizes


def _crossings(
    kappa: SampledKappa, function: Callable[[Complexes], Floats]
) -> list[tuple[int, float]]:
    """Return the joints and angles at which a function of kappa changes sign."""
    on_grid = function(kappa.values)
    before, joints = np.nonzero(np.diff(np.sign(on_grid), axis=0))
    inner = before > 0  # Kappa is always real at z = 1; that is not a crossing.
    before, joints = before[inner], joints[inner]

    def value(angles: Floats, brackets: Integers) -> Floats:
        return function(kappa.at(angles)[range(len(angles)), joints[brackets]])

    ends = np.array([before, before + 1])
    roots = bracketed_roots(value, kappa.angles[ends], on_grid[ends, joints])
    return list(zip(joints.tolist(), roots.tolist(), strict=True))
