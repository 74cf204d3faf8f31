"""The linearised loop with its elections, advanced one epoch at a time (S10, S11).

Between two latches the loop is linear, so an epoch is one matrix product. At a latch, a board that
becomes disabled stores its delayed sample as its setpoint, and an enabled board returns to its
reference. This reset can destabilise a loop that is stable for every fixed set of enabled boards.

The state holds the plant's state D ticks ago and the D torque vectors since, where D exceeds no
lumped delay by more than a tick. Every delayed sample is a linear function of these. Each board
adds its integral, its setpoint and its previous error.

In a quorum election the former winner stops one round before the latch; the model omits that round.
"""

from collections.abc import Iterator
from functools import cached_property

import numpy as np

from decmesh.prediction.loop.closed_loop import ClosedLoop
from decmesh.prediction.network.election_network import Booleans, Deliveries, epoch_timing
from decmesh.tabular.columns import Floats
from protocol.robot.gains import upright_gains

CACHED_NUMBERS_MAX = 20_000_000
"""Memory limit for epoch matrices, of which `link-orientation` needs one per set of winners."""


class SwitchedLoop:
    """A loop of n boards with S states. Arrays of states have one row per trajectory, (k, S)."""

    def __init__(self, loop: ClosedLoop) -> None:
        self.loop = loop
        self.timing = epoch_timing(loop.scenario)
        self.flops = 0.0
        """Nominal floating-point operations so far: a deterministic measure of the time spent."""
        self.deviations: Floats = np.zeros((0, 0))
        """The normalised joint deviations of each trajectory after the latest epoch, (k, n)."""
        n, plant_size = len(loop.scenario.boards), len(loop.plant.step)
        self._depth = max(int(loop.tuning.delay_ticks.max()), 1)
        end = plant_size + n * self._depth
        self._torques = slice(plant_size, end)
        self._integrals = slice(end, end + n)
        self._setpoints = slice(end + n, end + 2 * n)
        self._errors = slice(end + 2 * n, end + 3 * n)
        self.size = end + 3 * n
        self._holds_orientation = loop.scenario.election.disabled_holds == "link-orientation"
        self._voting_ticks = loop.scenario.election.rounds * self.timing.round_ticks
        self._all_enabled = np.ones(n, dtype=bool)
        self._epochs: dict[bytes, Floats] = {}

    def at_rest(self, angles_rad: Floats) -> Floats:
        """Return the states of a body held still at joint deviations (k, n), as in the warm-up."""
        plant, n = self.loop.plant, angles_rad.shape[1]
        size = len(plant.step)
        change = plant.step - np.eye(size)
        unknown = np.hstack([change[:, n:], plant.torques])
        rest = np.linalg.lstsq(unknown, -change[:, :n] @ angles_rad.T, rcond=None)[0].T
        states = np.zeros((len(angles_rad), self.size))
        states[:, :n], states[:, n:size] = angles_rad, rest[:, : size - n]
        states[:, self._torques] = np.tile(rest[:, size - n :], self._depth)
        return states

    def epochs(self, states: Floats, network: Deliveries) -> Iterator[tuple[Floats, Booleans]]:
        """Yield, per epoch, each trajectory's logarithmic growth (k,) and enabled boards (k, n).

        `states` are those of tick 0. The dynamics are scale-invariant, so states are normalised in
        every epoch.
        """
        plant, random = self.loop.plant, np.random.default_rng(0)
        controlled = self._delayed(plant.controlled)
        held = self._delayed(plant.segments) if self._holds_orientation else controlled
        states = states / np.linalg.norm(states, axis=1, keepdims=True)
        urgencies = np.abs(states @ controlled.T)
        enabled = np.full(urgencies.shape, network.votes is None)
        if network.votes is not None:  # All boards hold until the first quorum election ends.
            states[:, self._setpoints] = states @ held.T
        first_tick = self._tick(enabled[0] | (not self._holds_orientation))
        for _ in range(self._voting_ticks):  # For a few states, this is cheaper than a power.
            states = states @ first_tick.T
        always_agrees = network.votes is None and not network.may_fail.any()
        winners_from_last = np.eye(len(controlled), dtype=bool)[::-1]
        while True:
            previous = enabled
            if always_agrees:  # The most urgent board wins, and a tie goes to the higher one.
                enabled = winners_from_last[urgencies[:, ::-1].argmax(axis=1)]
            else:
                sampled = random.integers(len(network.reached), size=len(states))
                enabled = network.enabled(sampled, urgencies, previous)
            kept = np.where(previous, states @ held.T, states[:, self._setpoints])
            states[:, self._setpoints] = np.where(enabled, 0.0, kept)
            advanced = self._advanced(states, enabled)
            states, urgencies = advanced[:, : self.size], np.abs(advanced[:, self.size :])
            norms = np.sqrt(np.einsum("ij,ij->i", states, states)) + 1e-300
            states /= norms[:, None]
            self.deviations = states[:, : len(controlled)]
            yield np.log(norms), enabled

    def _advanced(self, states: Floats, enabled: Booleans) -> Floats:
        """Return the states at the next latch, followed by that election's signed urgencies."""
        self.flops += 2.0 * self.size * states.size
        if not self._holds_orientation:
            return np.asarray(states @ self._epoch(self._all_enabled).T)
        groups: dict[bytes, list[int]] = {}
        for row, winners in enumerate(enabled):
            groups.setdefault(winners.tobytes(), []).append(row)
        advanced = np.empty((len(states), self.size + enabled.shape[1]))
        for rows in groups.values():
            advanced[rows] = states[rows] @ self._epoch(enabled[rows[0]]).T
        return advanced

    def _epoch(self, enabled: Booleans) -> Floats:
        key = enabled.tobytes()
        if key not in self._epochs:
            if len(self._epochs) * self.size**2 > CACHED_NUMBERS_MAX:
                self._epochs.clear()
            self._epochs[key] = self._computed_epoch(self._tick(enabled))
            self.flops += 4.0 * self.size**3 * self.timing.epoch_ticks.bit_length()
        return self._epochs[key]

    def _computed_epoch(self, tick: Floats) -> Floats:
        """Return the map from one latch to the next and to that election's urgencies, (S + n, S).

        Both are powers of `tick`, so they share its repeated squares, which dominate the time.
        """
        latch_ticks = self.timing.epoch_ticks
        opening_ticks = latch_ticks - self._voting_ticks
        square, latch = tick, np.eye(self.size)
        urgencies = self._delayed(self.loop.plant.controlled)
        for bit in range(latch_ticks.bit_length()):
            if bit:
                square = square @ square
            if latch_ticks >> bit & 1:
                latch = latch @ square
            if opening_ticks >> bit & 1:
                urgencies = urgencies @ square
        return np.vstack([latch, urgencies])

    def _tick(self, enabled: Booleans) -> Floats:
        """Return the state's transition matrix over one tick, (S, S)."""
        plant, scenario = self.loop.plant, self.loop.scenario
        n, size, unit = len(enabled), len(plant.step), np.eye(self.size)
        moves = enabled[:, None]
        errors = self._delayed(np.where(moves, plant.controlled, plant.segments))
        errors -= unit[self._setpoints]
        rates = self._delayed(np.where(moves, plant.controlled_rates, plant.segment_rates))
        integrals = unit[self._integrals] + scenario.run.tick_s * errors
        sways = self._delayed(plant.sways)
        step, start, end = np.zeros_like(unit), self._torques.start, self._torques.stop
        step[:size, : size + n] = np.hstack([plant.step, plant.torques])
        step[start : end - n] = unit[start + n : end]
        for i, gains in enumerate(upright_gains(scenario.boards)):
            if gains.derives_error:
                rates[i] = (errors[i] - unit[self._errors][i]) / scenario.run.tick_s
            if not gains.ki_nm_rad_s * gains.g_servo:
                integrals[i] = 0.0  # An unused integral would count as a deviation that persists.
            servo = gains.kp_nm_rad * errors[i] + gains.kd_nm_s_rad * rates[i]
            servo += gains.ki_nm_rad_s * integrals[i]
            gravity = gains.gravity_weight * (gains.load_stiffness_nm_rad or 0.0) * sways[i]
            step[end - n + i] = -(gravity + gains.g_servo * servo)
        step[self._integrals], step[self._errors] = integrals, errors
        step[self._setpoints] = unit[self._setpoints]
        return step

    def _delayed(self, rows: Floats) -> Floats:
        """Map one measurement per board (n, N) to its value one lumped delay ago, (n, S)."""
        return np.array([row @ past for row, past in zip(rows, self._delay_maps, strict=True)])

    @cached_property
    def _delay_maps(self) -> list[Floats]:
        """Each board's map from the state to the plant's state one lumped delay ago, (N, S)."""
        plant, delays = self.loop.plant, self.loop.tuning.delay_ticks.tolist()
        size, n = plant.torques.shape
        past = np.eye(size, self.size)
        by_delay = {self._depth: past}
        for age in range(self._depth):
            past = plant.step @ past
            past[:, size + age * n : size + (age + 1) * n] += plant.torques
            if self._depth - age - 1 in delays:
                by_delay[self._depth - age - 1] = past
        return [by_delay[delay] for delay in delays]
