"""How far each joint's loop is from the edge of stability, all other loops closed.

One joint's servo, or a part of it, is multiplied by k. The loop as a whole has a root at z where

    k = kappa(z) = 1 - 1/t(z)       t: what of the loop at z passes through that part

On the unit circle, |z| = 1, roots come and go. So the factors at which stability can change are
the positive real values of kappa there; and a further delay of d ticks, which multiplies a servo by
z^-d, is at an edge where |kappa| = 1. From a stable loop the nearest such edge is the margin, and
no eigenvalue is needed to find it, however long the delays are.
"""

from collections.abc import Callable
from functools import partial
from math import inf, isfinite, pi
from typing import NamedTuple

import numpy as np

from decmesh.stability.closed_loop import ClosedLoop, LoopMode
from decmesh.stability.frequency_response import Complexes, closing, octaves, response
from decmesh.tabular.columns import Floats

Kappa = Callable[[Floats], Complexes]
"""Of angles on the unit circle (a,): kappa of each joint, (a, n)."""

NARROW = np.concatenate([-np.geomspace(8.0, 0.05, 12), [0.0], np.geomspace(0.05, 8.0, 12)])
"""Further angles about each root near the circle, in distances of the root from it."""
ROOT_MIN = 1e-9
"""What is smaller than this is gone within a tick."""
HALVINGS = 40
REAL = 1e-6
"""Kappa is real when its imaginary part is below this share of it."""
FACTOR_MAX = 1e6
"""What is beyond is rounding."""
NONE = 0.0


class JointEdges(NamedTuple):
    """Where the stability of the whole may change, as one joint's servo does."""

    gains: tuple[float, ...]
    """Factors of all that the servo does, ascending."""
    dampings: tuple[float, ...]
    """Factors of K_d alone."""
    further_delay_ticks: float
    """The least further delay, not in whole ticks; infinite if none matters."""


def joint_edges(loop: ClosedLoop, mode: LoopMode) -> list[JointEdges]:
    """The edges of each joint in a mode, from the ground up."""
    angles = _angles(loop, mode)
    whole, damping = partial(_kappa, loop, mode, False), partial(_kappa, loop, mode, True)
    gains, dampings = _real_edges(whole, angles), _real_edges(damping, angles)
    return list(map(JointEdges, gains, dampings, _further_delays(whole, angles)))


def _kappa(loop: ClosedLoop, mode: LoopMode, damping_alone: bool, angles: Floats) -> Complexes:
    found = response(loop, mode, loop.tuning, angles)
    part = found.damping if damping_alone else found.through
    passed = np.einsum("aij,aji->ai", part, np.linalg.inv(closing(found.scale, found.through)))
    with np.errstate(divide="ignore", invalid="ignore"):
        kappa: Complexes = 1.0 - 1.0 / passed
    return kappa


def _angles(loop: ClosedLoop, mode: LoopMode) -> Floats:
    """Where to look: evenly by octaves, closely about roots near the circle."""
    values = np.linalg.eigvals(loop.step(mode, loop.tuning))
    roots = np.log(values[np.abs(values) > ROOT_MIN] + 0j)
    near = roots[np.abs(roots.real) < np.abs(roots.imag)]
    close = (near.imag[:, None] + np.abs(near.real)[:, None] * NARROW).ravel()
    spread = octaves(loop)
    close = close[(close > spread[1]) & (close < pi)]
    return np.unique(np.concatenate([spread, close]))


def _real_edges(kappa: Kappa, angles: Floats) -> list[tuple[float, ...]]:
    values = kappa(angles[[0, -1]])
    found: list[set[float]] = [set() for _ in values.T]
    for joint, at in _crossings(kappa, angles, np.imag):
        found[joint].add(_real_factor(kappa(np.array([at]))[0, joint]))
    for end in (0, -1):  # There kappa is real by itself.
        for joint, value in enumerate(values[end]):
            found[joint].add(_real_factor(value))
    return [tuple(sorted(factors - {NONE})) for factors in found]


def _real_factor(value: complex) -> float:
    real = isfinite(value.real) and abs(value.imag) <= REAL * abs(value)
    return float(value.real) if real and 0.0 < value.real <= FACTOR_MAX else NONE


def _further_delays(kappa: Kappa, angles: Floats) -> list[float]:
    least = [inf] * kappa(angles[:1]).shape[1]
    for joint, at in _crossings(kappa, angles, _logarithm):
        turned = float(-np.angle(kappa(np.array([at]))[0, joint]) % (2.0 * pi))
        least[joint] = min(least[joint], turned / at)
    return least


def _logarithm(values: Complexes) -> Floats:
    with np.errstate(divide="ignore"):
        sizes: Floats = np.log(np.abs(values))
    return sizes


def _crossings(
    kappa: Kappa, angles: Floats, of: Callable[[Complexes], Floats]
) -> list[tuple[int, float]]:
    """Joints and angles at which a function of kappa changes its sign."""
    signs = np.sign(of(kappa(angles)))
    before, joints = np.nonzero(np.diff(signs, axis=0))
    inner = before > 0  # At z = 1 kappa is real, which is no crossing.
    before, joints = before[inner], joints[inner]
    low, high, sign = angles[before], angles[before + 1], signs[before, joints]
    for _ in range(HALVINGS if len(joints) else 0):
        middle = (low + high) / 2.0
        same = np.sign(of(kappa(middle)[range(len(joints)), joints])) == sign
        low, high = np.where(same, middle, low), np.where(same, high, middle)
    return list(zip(joints.tolist(), low.tolist(), strict=True))
