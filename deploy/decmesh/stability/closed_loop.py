"""The closed loop: the linear robot, its servos, their lumped delays, torques held for a tick.

    w[k] = K_p alpha + K_d alpha' + K_i integral(alpha) + G_g alpha_CoM        of the sample of k
    u[k] = -w[k - delay]

This is the law of `module_agent.firmware.servo` without its limits; references and held values are
constant within a mode. The state is that of the linear robot, an integral for each board that has
one, and the values that are under way in the delays.

What is not enabled holds. By the paper's equation it holds its controlled variable with the same
gains, so the loop is the same whichever board is elected. With `disabled_holds =
"link-orientation"` it holds something else, and the loop depends on who is elected: a `Mode`.

Stable means here: in every mode each deviation from the standing posture dies out, all eigenvalues
of the step from one tick to the next are inside the unit circle. Switching between modes and the
held values that it latches are analysed in `decmesh.stability.switched`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from math import log, pi
from typing import NamedTuple

import numpy as np

from decmesh.stability.gains import upright_gains, with_upright_gains
from decmesh.stability.linear_plant import LinearPlant, linear_plant
from decmesh.tabular.columns import Floats, Integers
from protocol.robot.scenario import Scenario

STATES_MAX = 1000
"""Limit on the size of the model, because the time for eigenvalues grows with its cube."""


class LoopMode(NamedTuple):
    """Which boards move to their references while the others hold."""

    enabled: tuple[int, ...]
    """Boards, from the ground up."""


class Tuning(NamedTuple):
    """What may be changed about the servos, for each joint: (n,)."""

    gains: Floats
    """Factors of all that a servo does."""
    dampings: Floats
    """Factors of K_d alone."""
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
    """What the servos ask for, of the state of the linear robot: each (n, N)."""

    rest: Floats
    """K_p, gravity, and what the integral takes in of this tick's sample."""
    damping: Floats
    """K_d."""
    error: Floats
    """What is integrated in a tick."""
    integral_nm_rad_s: Floats
    """K_i G_servo, (n,)."""


@dataclass(frozen=True)
class ClosedLoop:
    """The closed loop of a scenario."""

    scenario: Scenario

    @cached_property
    def plant(self) -> LinearPlant:
        """The robot without its servos."""
        return linear_plant(self.scenario)

    @cached_property
    def tuning(self) -> Tuning:
        """The servos as they are. In realtime a torque is held longer: half a period of delay."""
        boards = self.scenario.boards
        held_ticks = [(board.ticks_per_period or 1) // 2 for board in boards]
        delays = [board.lumped_delay_ticks for board in boards]
        ones = np.ones(len(boards))
        return Tuning(ones, ones, np.array(delays) + np.array(held_ticks))

    @cached_property
    def modes(self) -> list[LoopMode]:
        """All boards enabled; each alone as well, if that is another loop."""
        everybody = tuple(range(len(self.scenario.boards)))
        election = self.scenario.election
        if election.enabled and election.disabled_holds == "link-orientation":
            return [LoopMode(everybody), *(LoopMode((board,)) for board in everybody)]
        return [LoopMode(everybody)]

    @property
    def states(self) -> int:
        """Numbers in the state, but for what motors and sensors remember: known at once."""
        boards = self.scenario.boards
        integrals = sum(board.servo.ki_nm_rad_s > 0.0 for board in boards)
        return 2 * len(boards) + integrals + int(self.tuning.delay_ticks.sum())

    def servo_rows(self, mode: LoopMode) -> ServoRows:
        """What the servos do in a mode, without their delays."""
        plant, boards = self.plant, self.scenario.boards
        target, rate = plant.controlled.copy(), plant.controlled_rates.copy()
        if self.scenario.election.disabled_holds == "link-orientation":
            for i in set(range(len(boards))).difference(mode.enabled):
                target[i], rate[i] = plant.links[i], plant.link_rates[i]
        gains = upright_gains(boards)
        weight = _column([own.g_servo for own in gains])
        kp = _column([own.kp_nm_rad for own in gains])
        kd = _column([own.kd_nm_s_rad for own in gains])
        ki = _column([own.ki_nm_rad_s for own in gains])
        loads = _column([own.load_stiffness_nm_rad or 0.0 for own in gains])
        gravity = _column([own.gravity_weight for own in gains]) * loads * plant.sways
        error = self.scenario.run.tick_s * target
        rest = gravity + weight * (kp * target + ki * error)
        return ServoRows(rest, weight * kd * rate, error, (weight * ki)[:, 0])

    def step(self, mode: LoopMode, tuning: Tuning) -> Floats:
        """The step of the whole state over a tick, (S, S)."""
        plant, rows = self.plant, self.servo_rows(mode)
        size = len(plant.step)
        integrals = np.flatnonzero(rows.integral_nm_rad_s)
        ends = size + len(integrals) + np.cumsum(tuning.delay_ticks)
        whole = np.zeros((int(ends[-1]),) * 2)
        whole[:size, :size] = plant.step
        asked = np.zeros((len(ends), len(whole)))
        asked[:, :size] = rows.rest + tuning.dampings[:, None] * rows.damping
        for at, i in enumerate(integrals, start=size):
            whole[at, :size], whole[at, at] = rows.error[i], 1.0
            asked[i, at] = rows.integral_nm_rad_s[i]
        asked *= -tuning.gains[:, None]
        lines = zip(ends.tolist(), tuning.delay_ticks.tolist(), strict=True)
        for board, (end, delay) in enumerate(lines):
            if not delay:
                whole[:size] += np.outer(plant.torques[:, board], asked[board])
                continue
            whole[end - delay] = asked[board]
            whole[range(end - delay + 1, end), range(end - delay, end - 1)] = 1.0
            whole[:size, end - 1] = plant.torques[:, board]
        return whole

    def dominant(self, mode: LoopMode, tuning: Tuning) -> Dominant:
        """The dominant deviation in a mode."""
        values = np.linalg.eigvals(self.step(mode, tuning))
        largest = values[np.abs(values).argmax()]
        tick_s = self.scenario.run.tick_s
        frequency_hz = abs(float(np.angle(largest))) / (2.0 * pi * tick_s)
        return Dominant(log(max(abs(largest), 1e-300)) / tick_s, frequency_hz)

    def worst(self, tuning: Tuning) -> Dominant:
        """The dominant deviation of all modes."""
        return max(self.dominant(mode, tuning) for mode in self.modes)


def unsupported(scenario: Scenario) -> str | None:
    """Return the reason why a scenario has no linear model of tractable size, or None."""
    for board in scenario.boards:
        if board.controller is not None:
            return f"{board.joint} uses a custom controller"
    for board in scenario.boards:
        if board.estimators is not None:
            return f"{board.joint} uses disturbance estimators, which are nonlinear"
    states = ClosedLoop(with_upright_gains(scenario)).states
    if states > STATES_MAX:
        return f"the model has {states:,} states; the limit is {STATES_MAX:,}"
    return None


def _column(values: Sequence[float]) -> Floats:
    return np.array(values)[:, None]
