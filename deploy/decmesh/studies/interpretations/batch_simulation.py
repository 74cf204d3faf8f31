"""Many bodies with their boards at once, as arrays: the search for unprinted values needs 100,000.

Rule 1: no law of its own. The step is the plant's own text, with an array for each number; the
        controller is `module_agent.firmware.servo`'s, the election the largest urgency, R rounds
        after an epoch has begun. A test holds all of it against the twin.
Rule 2: it searches, it does not testify. What is reported of a reading comes from the twin.

Everything has a column for each body, (joints, C) or (C,).
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from decmesh.tabular.columns import Floats, Integers
from plant_server.body.chain import Chain
from protocol.arithmetic.functions import LIBM
from protocol.robot.hardware import ServoGains
from protocol.robot.scenario import Controls, Scenario

ON_ARRAYS = replace(LIBM, sin=np.sin, cos=np.cos)
LOST_RAD = 6.0
"""A body that has turned so far is left where it is: it has fallen, and is no candidate."""


class Bodies(NamedTuple):
    """What differs between the bodies of a swarm."""

    initial_rad: Floats
    """Orientations of the links in space, (joints, C)."""
    gravity_weight: Floats
    """(C,)."""
    ki_per_s: Floats
    """(C,)."""
    period_ticks: Integers
    """T_e, (C,)."""
    elects: NDArray[np.bool_]
    """Whether one board moves at a time, (C,)."""


class BatchMotion(NamedTuple):
    """What became of a swarm."""

    orientations_rad: Floats
    """100 Hz samples, (S, joints, C)."""
    positive_j: Floats
    """Positive work of all joints, (C,)."""


class Sample(NamedTuple):
    """The joints of all bodies as of one tick."""

    joint_rad: Floats
    joint_rad_s: Floats


def simulate(scenario: Scenario, bodies: Bodies, *, samples: int) -> BatchMotion:
    """Play so many samples of 10 ms of the scenario, with the values of each body for its own."""
    boards = Boards(scenario, bodies)
    plant = Chain([board.link for board in scenario.boards], arithmetic=ON_ARRAYS)
    tick_s = scenario.run.tick_s
    per_sample = round(0.01 / tick_s)
    angles = np.diff(bodies.initial_rad, axis=0, prepend=0.0)
    rates = np.zeros_like(angles)
    positive_j = np.zeros(angles.shape[1])
    taken = []
    with np.errstate(over="ignore", invalid="ignore"):
        for tick in range((samples - 1) * per_sample + 1):
            if tick % per_sample == 0:
                lost = ~(np.abs(angles).max(axis=0) < LOST_RAD)
                angles[:, lost], rates[:, lost] = LOST_RAD, 0.0
                taken.append(np.cumsum(angles, axis=0))
            torques_nm = boards.torques_nm(tick, Sample(angles, rates))
            stepped = plant.free_step(list(angles), list(rates), list(torques_nm), tick_s)
            after, rates = map(np.array, stepped)
            positive_j += np.maximum(torques_nm * (after - angles), 0.0).sum(axis=0)
            angles = after
    return BatchMotion(np.stack(taken), positive_j)


class Boards:
    """All boards of all bodies: delay line, election and servo."""

    def __init__(self, scenario: Scenario, bodies: Bodies) -> None:
        boards, shape = scenario.boards, bodies.initial_rad.shape
        servos = [board.servo for board in boards]
        moments_kg_m = np.array(Chain([board.link for board in boards]).moments_kg_m)
        self.scenario, self.bodies = scenario, bodies
        self.holds_orientation = scenario.election.disabled_holds == "link-orientation"
        self.delay_ticks = boards[0].lumped_delay_ticks
        self.carried_kg_m = np.triu(np.broadcast_to(moments_kg_m, (len(boards),) * 2))
        """B_i of the links that each joint carries, (joints, joints)."""
        self.kp = _column([servo.kp_nm_rad for servo in servos])
        self.load_nm_rad = _column([_load_nm_rad(servo) for servo in servos])
        self.kd = _column([servo.kd_nm_s_rad for servo in servos])
        self.g_servo = _column([servo.g_servo for servo in servos])
        self.limit_nm = _column([servo.torque_limit_nm for servo in servos])
        self.reference_rad = _column([board.reference_rad for board in boards])
        self.line: list[Sample] = []
        """From one lumped delay ago until now; the posture at the start stood in it before."""
        self.enabled = np.ones(shape, dtype=np.bool_)
        self.urgency = np.zeros(shape)
        self.goal_rad = np.broadcast_to(self.reference_rad, shape)
        """The reference of an enabled board, and what a disabled one holds."""
        self.integral_rad_s = np.zeros(shape)
        self.error_rad = np.zeros(shape)

    def torques_nm(self, tick: int, now: Sample) -> Floats:
        """Play one tick of every board; the torque on every joint, (joints, C)."""
        self.line = [*self.line, now][-1 - self.delay_ticks :]
        seen = self.line[0]
        link_rad, link_rad_s = (
            np.cumsum(seen.joint_rad, axis=0),
            np.cumsum(seen.joint_rad_s, axis=0),
        )
        controlled_rad, rate_rad_s, sway_rad = self._controlled(seen, link_rad, link_rad_s)
        before = self.enabled
        self._elect(tick, controlled_rad)
        if self.holds_orientation:
            controlled_rad = np.where(self.enabled, controlled_rad, link_rad)
            rate_rad_s = np.where(self.enabled, rate_rad_s, link_rad_s)
        if self.enabled is not before:
            held_rad = np.where(before, controlled_rad, self.goal_rad)
            self.goal_rad = np.where(self.enabled, self.reference_rad, held_rad)
        if self.scenario.boards[0].servo.starts_empty and tick < self.delay_ticks:
            return np.zeros_like(controlled_rad)
        return self._servo(controlled_rad - self.goal_rad, rate_rad_s, sway_rad)

    def _servo(self, error_rad: Floats, rate_rad_s: Floats, sway_rad: Floats) -> Floats:
        """The law of `module_agent.firmware.servo`."""
        tick_s = self.scenario.run.tick_s
        if self.scenario.boards[0].servo.derives_error:
            rate_rad_s = (error_rad - self.error_rad) / tick_s
            self.error_rad = error_rad
        integral_rad_s = self.integral_rad_s + error_rad * tick_s
        proportional = error_rad + self.bodies.ki_per_s * integral_rad_s
        servo_nm = self.g_servo * (self.kp * proportional + self.kd * rate_rad_s)
        asked_nm: Floats = -(self.bodies.gravity_weight * self.load_nm_rad * sway_rad + servo_nm)
        beyond = np.abs(asked_nm) > self.limit_nm
        if beyond.any():
            outwards = beyond & (asked_nm * error_rad < 0.0)
            integral_rad_s = np.where(outwards, self.integral_rad_s, integral_rad_s)
            asked_nm = np.clip(asked_nm, -self.limit_nm, self.limit_nm)
        self.integral_rad_s = integral_rad_s
        return asked_nm

    def _elect(self, tick: int, controlled_rad: Floats) -> None:
        """All know their w at the start of an epoch, and R ticks later whose is the largest."""
        phase = tick % self.bodies.period_ticks
        opening = phase == 0
        if opening.any():
            urgency = np.abs(controlled_rad - self.reference_rad)
            self.urgency = np.where(opening, urgency, self.urgency)
        latching = self.bodies.elects & (phase == self.scenario.election.rounds)
        if latching.any():
            last = len(self.urgency) - 1
            winner = last - np.argmax(self.urgency[::-1], axis=0)  # Of equals, the higher board.
            elected = np.arange(last + 1)[:, None] == winner
            self.enabled = np.where(latching, elected, self.enabled)

    def _controlled(
        self, seen: Sample, link_rad: Floats, link_rad_s: Floats
    ) -> tuple[Floats, Floats, Floats]:
        """Each board's controlled variable, its rate, and the sway of all that its joint carries.

        What a joint carries has its centre of mass at the sum of B_i (sin, cos) of the links above.
        """
        sines, cosines = np.sin(link_rad), np.cos(link_rad)
        x, y = self.carried_kg_m @ sines, self.carried_kg_m @ cosines
        sway_rad = np.arctan2(x, y)
        angles, rates = sway_rad.copy(), np.empty_like(sway_rad)
        for i, board in enumerate(self.scenario.boards):
            match board.controls:
                case Controls.BODY_SWAY:
                    x_s = self.carried_kg_m[i] @ (cosines * link_rad_s)
                    y_s = -self.carried_kg_m[i] @ (sines * link_rad_s)
                    rates[i] = (x_s * y[i] - x[i] * y_s) / (x[i] * x[i] + y[i] * y[i])
                case Controls.JOINT_ANGLE:
                    angles[i], rates[i] = seen.joint_rad[i], seen.joint_rad_s[i]
                case Controls.LINK_ORIENTATION:
                    angles[i], rates[i] = link_rad[i], link_rad_s[i]
        return angles, rates, sway_rad


def _load_nm_rad(servo: ServoGains) -> float:
    """The m g h that a board is given for its G_g; K_p if it has not."""
    assert servo.heard == "nothing", "the paper's boards are given their gains"
    given_nm_rad = servo.load_stiffness_nm_rad
    return servo.kp_nm_rad if given_nm_rad is None else given_nm_rad


def _column(values: Sequence[float]) -> Floats:
    return np.array(values)[:, None]
