"""Vectorised version of `protocol.robot.random_hash`, with bit-identical results.

A vectorised network draws with the same arguments as the boards, so it loses exactly the frames
that the firmware would lose.
"""

import numpy as np
from numpy.typing import NDArray

from decmesh.tabular.columns import Floats, Integers
from protocol.robot.random_hash import MASK, mix

Bits = NDArray[np.uint64]


def link_roots(seed: int, senders: Integers, receivers: Integers) -> Bits:
    """Return the hash state that all draws of a directed link share."""
    start = np.uint64(mix(seed & MASK))
    return _mix(_mix(start ^ senders.astype(np.uint64)) ^ receivers.astype(np.uint64))


def draws(roots: Bits, ticks: Integers | int, purpose: int) -> Bits:
    """Return 64 random bits per link, for one purpose and tick."""
    return _mix(_mix(roots ^ np.asarray(ticks).astype(np.uint64)) ^ np.uint64(purpose))


def uniform(roots: Bits, ticks: Integers | int, purpose: int) -> Floats:
    """Return one uniform random number per link, with 0 <= u < 1."""
    return (draws(roots, ticks, purpose) >> np.uint64(11)).astype(np.float64) * 2.0**-53


def _mix(values: Bits) -> Bits:
    """Apply `mix` to each element."""
    with np.errstate(over="ignore"):  # The arithmetic is intentionally modulo 2^64.
        values = values + np.uint64(0x9E3779B97F4A7C15)
        values = (values ^ (values >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
        values = (values ^ (values >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
        return values ^ (values >> np.uint64(31))
