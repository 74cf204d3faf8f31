"""Vectorised max-consensus over a superposing wireless channel, for several epochs in parallel.

Fading, noise and frame losses come from the hash that the boards use, and all sums are integers.
After each pair of slots, every board therefore has the value that `AirConsensus` would have behind
its `Antenna`. A test compares the two.
"""

import numpy as np

from decmesh.studies.consensus.draws import draws, link_roots, uniform
from decmesh.studies.consensus.graphs import ArcTable
from decmesh.tabular.columns import Integers
from module_agent.firmware.links.link_model import LOSS
from module_agent.firmware.superposition import (
    BOARDS_MAX,
    FADING,
    FULL,
    LEVEL_NOISE,
    LEVELS_PER_RAD,
    NOISE_LEVEL,
    ONE_NOISE,
    Air,
)


class WirelessFlood:
    """The state of all boards in several epochs. Flat arrays have one entry per epoch and board."""

    def __init__(
        self,
        table: ArcTable,
        air: Air,
        *,
        seed: int,
        loss: float,
        epochs: range,
        period_ticks: int,
    ) -> None:
        self.table = table
        self.air = air
        self.loss = loss
        self.round = 0
        """The number of completed slot pairs."""
        self.first_ticks = np.arange(epochs.start, epochs.stop) * period_ticks
        boards = np.arange(table.boards)
        self._board_roots = link_roots(seed, boards, boards)
        self._link_roots = link_roots(seed, table.senders, table.receivers)
        urgencies = np.concatenate([uniform(self._board_roots, epoch, 0) for epoch in epochs])
        self.initial = (urgencies * LEVELS_PER_RAD).astype(np.int64) * (BOARDS_MAX + 1)
        self.initial += np.tile(boards, len(epochs)) + 1
        self.best = self.initial.copy()
        self.authorised = np.ones(len(self.initial), dtype=np.bool_)
        self.broadcasts = np.zeros(len(epochs), dtype=np.int64)
        """Transmissions so far, in each epoch."""

    @property
    def informed(self) -> Integers:
        """The number of boards that have the maximum, in each epoch."""
        best = self.best.reshape(-1, self.table.boards)
        largest = self.initial.reshape(best.shape).max(axis=1, keepdims=True)
        count: Integers = (best == largest).sum(axis=1)
        return count

    @property
    def enabled(self) -> Integers:
        """The number of boards in each epoch that have received no value larger than their own."""
        count: Integers = (self.best == self.initial).reshape(-1, self.table.boards).sum(axis=1)
        return count

    def step(self) -> None:
        """Run one pair of slots: authorised boards transmit, and all boards receive the sums."""
        self.round += 1
        self.broadcasts += self.authorised.reshape(-1, self.table.boards).sum(axis=1)
        levels, ones = self._sums()
        noise = self.air.noise
        detected = ones > noise
        received = -((noise * NOISE_LEVEL - levels) // np.where(detected, ones + noise, 1))
        received[~detected] = 0
        self.authorised = received <= self.best
        np.maximum(self.best, received, out=self.best)

    def _sums(self) -> tuple[Integers, Integers]:
        """Return the superposed signals of both slots at every receiver."""
        arcs, places = self.table.outgoing(np.flatnonzero(self.authorised))
        ticks = self.first_ticks + self.round - 1
        sent_ticks = ticks[places // self.table.boards]
        if self.loss > 0.0:
            delivered = uniform(self._link_roots[arcs], sent_ticks, LOSS) >= self.loss
            arcs, places, sent_ticks = arcs[delivered], places[delivered], sent_ticks[delivered]
        weakest = self.air.weakest
        bits = draws(self._link_roots[arcs], sent_ticks, FADING)
        strengths = weakest + (bits % np.uint64(FULL + 1 - weakest)).astype(np.int64)
        levels, ones = np.zeros_like(self.best), np.zeros_like(self.best)
        receivers = self.table.receiver_places(arcs, places)
        np.add.at(levels, receivers, strengths * self.best[places])
        np.add.at(ones, receivers, strengths)
        if self.air.noise:
            levels += self._noise(ticks, LEVEL_NOISE) * NOISE_LEVEL
            ones += self._noise(ticks, ONE_NOISE)
        return levels, ones

    def _noise(self, ticks: Integers, purpose: int) -> Integers:
        roots = np.tile(self._board_roots, len(ticks))
        bits = draws(roots, np.repeat(ticks, self.table.boards), purpose)
        span = np.uint64(2 * self.air.noise + 1)
        return (bits % span).astype(np.int64) - self.air.noise
