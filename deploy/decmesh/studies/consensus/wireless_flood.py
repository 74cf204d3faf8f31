"""Max-consensus over a channel that superposes, by arrays: some epochs side by side.

Rule: fading, noise and lost frames are drawn by the hash that boards draw from, and all sums are of
        whole numbers: after each pair of slots every board knows what `AirConsensus` would know
        behind its `Antenna` (a test plays both).
"""

import numpy as np

from decmesh.studies.consensus.draws import draws, link_roots, uniform
from decmesh.studies.consensus.graphs import ArcTable
from decmesh.tabular.columns import Integers
from module_agent.firmware.link_model import LOSS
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
    """What all boards know in some epochs; arrays have an entry for each epoch and board."""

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
        """Pairs of slots that are over."""
        self.first_ticks = np.arange(epochs.start, epochs.stop) * period_ticks
        boards = np.arange(table.boards)
        self._ears = link_roots(seed, boards, boards)
        self._links = link_roots(seed, table.speakers, table.listeners)
        urgencies = np.concatenate([uniform(self._ears, epoch, 0) for epoch in epochs])
        self.own = (urgencies * LEVELS_PER_RAD).astype(np.int64) * (BOARDS_MAX + 1)
        self.own += np.tile(boards, len(epochs)) + 1
        self.known = self.own.copy()
        self.authorised = np.ones(len(self.own), dtype=np.bool_)
        self.broadcasts = np.zeros(len(epochs), dtype=np.int64)
        """Transmissions so far, in each epoch."""

    @property
    def knowing(self) -> Integers:
        """How many boards know the largest, in each epoch."""
        known = self.known.reshape(-1, self.table.boards)
        largest = self.own.reshape(known.shape).max(axis=1, keepdims=True)
        count: Integers = (known == largest).sum(axis=1)
        return count

    @property
    def enabled(self) -> Integers:
        """How many boards of each epoch have heard of nothing larger than their own."""
        count: Integers = (self.known == self.own).reshape(-1, self.table.boards).sum(axis=1)
        return count

    def play(self) -> None:
        """Let all who may speak do so, and all hear the sums."""
        self.round += 1
        self.broadcasts += self.authorised.reshape(-1, self.table.boards).sum(axis=1)
        levels, ones = self._sums()
        noise = self.air.noise
        spoken = ones > noise
        heard = -((noise * NOISE_LEVEL - levels) // np.where(spoken, ones + noise, 1))
        heard[~spoken] = 0
        self.authorised = heard <= self.known
        np.maximum(self.known, heard, out=self.known)

    def _sums(self) -> tuple[Integers, Integers]:
        """Superpose, at every listener, what its speakers say."""
        arcs, places = self.table.said_by(np.flatnonzero(self.authorised))
        ticks = self.first_ticks + self.round - 1
        spoken_ticks = ticks[places // self.table.boards]
        if self.loss > 0.0:
            heard = uniform(self._links[arcs], spoken_ticks, LOSS) >= self.loss
            arcs, places, spoken_ticks = arcs[heard], places[heard], spoken_ticks[heard]
        weakest = self.air.weakest
        bits = draws(self._links[arcs], spoken_ticks, FADING)
        strengths = weakest + (bits % np.uint64(FULL + 1 - weakest)).astype(np.int64)
        levels, ones = np.zeros_like(self.known), np.zeros_like(self.known)
        listeners = self.table.heard_at(arcs, places)
        np.add.at(levels, listeners, strengths * self.known[places])
        np.add.at(ones, listeners, strengths)
        if self.air.noise:
            levels += self._noise(ticks, LEVEL_NOISE) * NOISE_LEVEL
            ones += self._noise(ticks, ONE_NOISE)
        return levels, ones

    def _noise(self, ticks: Integers, purpose: int) -> Integers:
        ears = np.tile(self._ears, len(ticks))
        bits = draws(ears, np.repeat(ticks, self.table.boards), purpose)
        span = np.uint64(2 * self.air.noise + 1)
        return (bits % span).astype(np.int64) - self.air.noise
