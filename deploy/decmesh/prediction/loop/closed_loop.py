"""The closed loop of linearised plant, servos and lumped delays, with torques held for a tick.

    w[k] = K_p alpha + K_d alpha' + K_i integral(alpha) + G_g alpha_CoM        from sample k
    u[k] = -w[k - delay]

This is the control law of `module_agent.firmware.control.servo` without its limits. References and
held values are constant within a mode. The state consists of the plant's state, one integral for
each board that has one, and the contents of the delay lines.

A disabled board holds its position. In the paper's equation it holds its controlled variable with
the same gains, so the loop does not depend on the winner. With `disabled_holds =
"link-orientation"` it holds its segment's orientation instead, so each winner gives a different
`LoopMode`.

The loop is stable if, in every mode, all deviations from the standing posture decay: all
eigenvalues of the one-tick transition matrix lie inside the unit circle. Switching between modes,
and the held values that it latches, are analysed in `decmesh.prediction.loop.switched`.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cached_property
from math import log, pi
from typing import NamedTuple

import numpy as np

from decmesh.prediction.loop.linear_plant import LinearPlant, linear_plant
from decmesh.prediction.loop.loop_delay import loop_delay_ticks
from decmesh.tabular.columns import Floats, Integers
from protocol.robot.gains import upright_gains, with_upright_gains
from protocol.robot.scenario import Scenario

STATES_MAX = 1000
"""Limit on the size of the model, because the time for eigenvalues grows with its cube."""
NEAR_ROOT = 1.0 + 1e-14
"""At the root itself, the matrix of the inverse iteration can be singular."""


class LoopMode(NamedTuple):
    """A set of enabled boards, which move to their references while the others hold."""

    enabled: tuple[int, ...]
    """The indices of the enabled boards, from the ground up."""


class Tuning(NamedTuple):
    """The adjustable servo parameters of each joint, each (n,)."""

    gains: Floats
    """Factors applied to all gains of each servo."""
    dampings: Floats
    """Factors applied to K_d alone."""
    delay_ticks: Integers


class Dominant(NamedTuple):
    """The dominant mode: the one that grows fastest or decays slowest."""

    growth_per_s: float
    """Exponential growth rate; negative if the mode decays."""
    frequency_hz: float
    """Oscillation frequency; 0.0 if the mode does not oscillate."""

    @property
    def stable(self) -> bool:
        """Whether the mode decays."""
        return self.growth_per_s < 0.0


class ServoRows(NamedTuple):
    """The matrices that map the plant's state to the terms of the servos, each (n, N)."""

    rest: Floats
    """All terms but damping: K_p, gravity, and the current sample's part of the integral."""
    damping: Floats
    """The K_d term."""
    error: Floats
    """The increment of the integral per tick."""
    integral_nm_rad_s: Floats
    """K_i G_servo, (n,)."""


@dataclass(frozen=True)
class ClosedLoop:
    """The closed loop of a scenario."""

    scenario: Scenario

    @cached_property
    def plant(self) -> LinearPlant:
        """The linearised robot without its servos."""
        return linear_plant(self.scenario)

    @cached_property
    def tuning(self) -> Tuning:
        """The nominal tuning, with the delays of the scenario's mode."""
        delays = [loop_delay_ticks(self.scenario, i) for i in range(len(self.scenario.boards))]
        ones = np.ones(len(delays))
        return Tuning(ones, ones, np.array(delays))

    @cached_property
    def modes(self) -> list[LoopMode]:
        """The mode with all boards enabled, and one mode per winner if those loops differ."""
        all_boards = tuple(range(len(self.scenario.boards)))
        election = self.scenario.election
        if election.enabled and election.disabled_holds == "link-orientation":
            return [LoopMode(all_boards), *(LoopMode((board,)) for board in all_boards)]
        return [LoopMode(all_boards)]

    @property
    def states(self) -> int:
        """The number of states, excluding motor lags and sensor filters; cheap to compute."""
        boards = self.scenario.boards
        integrals = sum(board.servo.ki_nm_rad_s > 0.0 for board in boards)
        return 2 * len(boards) + integrals + int(self.tuning.delay_ticks.sum())

    @property
    def work(self) -> float:
        """The cost of the eigenvalues of all modes. A unit is roughly 5 ms."""
        return len(self.modes) * (self.states / 120) ** 2

    def servo_rows(self, mode: LoopMode) -> ServoRows:
        """Return the servo matrices of a mode, without the delays. Do not modify them."""
        if mode not in self._rows_by_mode:
            self._rows_by_mode[mode] = self._computed_rows(mode)
        return self._rows_by_mode[mode]

    @cached_property
    def _rows_by_mode(self) -> dict[LoopMode, ServoRows]:
        return {}

    def _computed_rows(self, mode: LoopMode) -> ServoRows:
        plant, boards = self.plant, self.scenario.boards
        target, rate = plant.controlled.copy(), plant.controlled_rates.copy()
        if self.scenario.election.disabled_holds == "link-orientation":
            for i in set(range(len(boards))).difference(mode.enabled):
                target[i], rate[i] = plant.segments[i], plant.segment_rates[i]
        gains = upright_gains(boards)
        weight = _column([servo.g_servo for servo in gains])
        kp = _column([servo.kp_nm_rad for servo in gains])
        kd = _column([servo.kd_nm_s_rad for servo in gains])
        ki = _column([servo.ki_nm_rad_s for servo in gains])
        loads = _column([servo.load_stiffness_nm_rad or 0.0 for servo in gains])
        gravity = _column([servo.gravity_weight for servo in gains]) * loads * plant.sways
        error = self.scenario.run.tick_s * target
        rest = gravity + weight * (kp * target + ki * error)
        return ServoRows(rest, weight * kd * rate, error, (weight * ki)[:, 0])

    def demands(self, mode: LoopMode, tuning: Tuning) -> Floats:
        """Return the map from the full state to the torques that enter the delay lines, (n, S)."""
        rows, size = self.servo_rows(mode), len(self.plant.step)
        integrals = np.flatnonzero(rows.integral_nm_rad_s)
        demand = np.zeros((len(rows.rest), size + len(integrals) + int(tuning.delay_ticks.sum())))
        demand[:, :size] = rows.rest + tuning.dampings[:, None] * rows.damping
        demand[integrals, size + np.arange(len(integrals))] = rows.integral_nm_rad_s[integrals]
        demand *= -tuning.gains[:, None]
        return demand

    def step(self, mode: LoopMode, tuning: Tuning) -> Floats:
        """Return the one-tick transition matrix of the full state, (S, S)."""
        plant, rows = self.plant, self.servo_rows(mode)
        size = len(plant.step)
        integrals = np.flatnonzero(rows.integral_nm_rad_s)
        ends = size + len(integrals) + np.cumsum(tuning.delay_ticks)
        transition = np.zeros((int(ends[-1]),) * 2)
        transition[:size, :size] = plant.step
        for row, i in enumerate(integrals, start=size):
            transition[row, :size], transition[row, row] = rows.error[i], 1.0
        demand = self.demands(mode, tuning)
        lines = zip(ends.tolist(), tuning.delay_ticks.tolist(), strict=True)
        for board, (end, delay) in enumerate(lines):
            if not delay:
                transition[:size] += np.outer(plant.torques[:, board], demand[board])
                continue
            transition[end - delay] = demand[board]
            transition[range(end - delay + 1, end), range(end - delay, end - 1)] = 1.0
            transition[:size, end - 1] = plant.torques[:, board]
        return transition

    def dominant(self, mode: LoopMode, tuning: Tuning) -> Dominant:
        """Return the growth rate and frequency of the dominant eigenvalue in a mode."""
        values = np.linalg.eigvals(self.step(mode, tuning))
        largest = values[np.abs(values).argmax()]
        tick_s = self.scenario.run.tick_s
        frequency_hz = abs(float(np.angle(largest))) / (2.0 * pi * tick_s)
        return Dominant(log(max(abs(largest), 1e-300)) / tick_s, frequency_hz)

    def worst(self, tuning: Tuning) -> Dominant:
        """Return the least stable dominant eigenvalue over all modes."""
        return max(self.dominant(mode, tuning) for mode in self.modes)

    def driving_joint(self, mode: LoopMode, dominant: Dominant) -> str:
        """Return the joint whose motor does the most work on the dominant mode."""
        scenario, tuning = self.scenario, self.tuning
        exponent_per_s = complex(dominant.growth_per_s, 2.0 * pi * dominant.frequency_hz)
        root, step = np.exp(exponent_per_s * scenario.run.tick_s), self.step(mode, tuning)
        # One step of inverse iteration gives the eigenvector, because its eigenvalue is known.
        start = np.random.default_rng(0).normal(size=len(step))
        shape = np.linalg.solve(step - root * NEAR_ROOT * np.eye(len(step)), start)
        lags_s = np.array([board.actuator.lag_s for board in scenario.boards])
        commands = self.demands(mode, tuning) @ shape * root**-tuning.delay_ticks
        torques = commands / (1.0 + exponent_per_s * lags_s)
        movements = (root - 1.0) * shape[: len(scenario.boards)]
        return scenario.joints[int((torques.conj() * movements).real.argmax())]


def unsupported(scenario: Scenario) -> str | None:
    """Return the reason why a scenario has no linear model of tractable size, or None."""
    for board in scenario.boards:
        if board.controller is not None:
            return f"{board.joint} uses a custom controller"
        if board.step is not None:
            return f"{board.joint} is a step board with its own control law"
    for board in scenario.boards:
        if board.estimators is not None:
            return f"{board.joint} uses disturbance estimators, which are nonlinear"
    states = ClosedLoop(with_upright_gains(scenario)).states
    if states > STATES_MAX:
        return f"the model has {states:,} states; the limit is {STATES_MAX:,}"
    return None


@contextmanager
def if_computable() -> Iterator[None]:
    """Leave the block if the model is ill-conditioned. NumPy's LinAlgError is a ValueError."""
    with suppress(ArithmeticError, ValueError), np.errstate(all="ignore"):
        yield


def _column(values: Sequence[float]) -> Floats:
    return np.array(values)[:, None]
