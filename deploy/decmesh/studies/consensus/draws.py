"""The hash of `protocol.robot.random_hash` for whole arrays: the same bits for the same arguments.

Rule: wherever boards draw, so does an array here. A network of arrays then loses the very frames
that the boards' own code would lose.
"""

import numpy as np
from numpy.typing import NDArray

from decmesh.tabular.columns import Floats, Integers
from protocol.robot.random_hash import MASK, mix

Bits = NDArray[np.uint64]


def link_roots(seed: int, senders: Integers, receivers: Integers) -> Bits:
    """What all draws of a directed link have in common."""
    start = np.uint64(mix(seed & MASK))
    return _mixed(_mixed(start ^ senders.astype(np.uint64)) ^ receivers.astype(np.uint64))


def draws(roots: Bits, ticks: Integers | int, purpose: int) -> Bits:
    """64 random bits for one purpose at one tick of each link."""
    return _mixed(_mixed(roots ^ np.asarray(ticks).astype(np.uint64)) ^ np.uint64(purpose))


def uniform(roots: Bits, ticks: Integers | int, purpose: int) -> Floats:
    """0 <= u < 1, all equally likely."""
    return (draws(roots, ticks, purpose) >> np.uint64(11)).astype(np.float64) * 2.0**-53


def _mixed(values: Bits) -> Bits:
    """`mix` of each."""
    with np.errstate(over="ignore"):  # Modulo 2^64 is meant.
        values = values + np.uint64(0x9E3779B97F4A7C15)
        values = (values ^ (values >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
        values = (values ^ (values >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
        return values ^ (values >> np.uint64(31))
