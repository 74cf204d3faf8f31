"""Probabilities of the outcomes if frames are lost in bursts.

Each arc is a two-state Markov chain that loses every frame during a burst, as a `[[link]]` with
`burst_start` and `burst_end` does. The chains are independent and stationary: they have been
running long before the election. They advance in every round, even if the arc carries no frame.

Each network state therefore has a probability for every subset of arcs that are in a burst. All
sums have only positive terms, so small probabilities keep their digits.
"""

from collections.abc import Sequence

import numpy as np

from decmesh.tabular.columns import Floats, Integers


def burst_transitions(loss: float, burst_ticks: float) -> tuple[float, float]:
    """Return the probabilities per tick that a burst starts and that it ends.

    The mean loss is start / (start + end). A loss that would need pauses of less than one tick
    between its bursts gets longer bursts.
    """
    end = min(1.0 / burst_ticks, 1.0, (1.0 - loss) / loss if loss else 1.0)
    return (min(end * loss / (1.0 - loss), 1.0) if end else 1.0), end


class BurstLoss:
    """The chains of all arcs, at one mean loss. Bit i of a subset stands for arc i."""

    def __init__(self, loss: float, burst_ticks: float, arcs: int) -> None:
        start, end = burst_transitions(loss, burst_ticks)
        chain = np.array([[1.0 - start, start], [end, 1.0 - end]])
        self._stationary = _power(np.array([[1.0 - loss, loss]]), arcs)
        # One matrix for all arcs would have 4^arcs entries, so each half of the arcs has its own.
        self._high, self._low = _power(chain, arcs // 2).T, _power(chain, arcs - arcs // 2)

    def propagate(self, rounds: Sequence[Integers], final_states: int) -> tuple[Floats, float]:
        """Return the probability of each final state, and that of leaving the searched states.

        Each round has a table of successors, (states, subsets), in which -1 means not searched.
        """
        weights, unsearched = self._stationary, 0.0
        subsets = weights.shape[1]
        sizes = [*(len(successors) for successors in rounds[1:]), final_states]
        for successors, size in zip(rounds, sizes, strict=True):
            advanced = self._high @ weights.reshape(-1, len(self._high), len(self._low)) @ self._low
            cells = (successors + 1) * subsets + np.arange(subsets)
            sums = np.bincount(cells.ravel(), advanced.ravel(), (size + 1) * subsets)
            unsearched += float(sums[:subsets].sum())
            weights = sums[subsets:].reshape(size, subsets).astype(float, copy=False)
        return weights.sum(axis=1), unsearched


def _power(matrix: Floats, arcs: int) -> Floats:
    """Return the joint matrix of independent arcs that each have `matrix`."""
    joint: Floats = np.ones((1, 1))
    for _ in range(arcs):
        joint = np.kron(joint, matrix).astype(float, copy=False)
    return joint
