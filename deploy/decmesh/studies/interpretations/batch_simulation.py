"""Vectorised simulation of many bodies with their boards; the parameter search needs 100,000.

The module adds no model of its own. It runs the plant's integration step on arrays and reproduces
the control law of `module_agent.firmware.control.servo`. An election enables the board with the
largest urgency, R rounds after the start of the epoch. A test compares all of this with the
in-process run.

The simulation serves only the search. Reported results come from in-process runs.

Arrays have one column per body: (joints, C) or (C,).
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

ARRAY_ARITHMETIC = replace(LIBM, sin=np.sin, cos=np.cos)
FALLEN_RAD = 6.0
"""A body with a joint angle beyond this has fallen. It is frozen and is no longer a candidate."""


class Bodies(NamedTuple):
    """The parameters that differ between the bodies of a batch."""

    initial_rad: Floats
    """Initial segment orientations in space, (joints, C)."""
    gravity_weight: Floats
    """Weight of the gravity compensation, (C,)."""
    ki_per_s: Floats
    """Integral gain relative to K_p, (C,)."""
    period_ticks: Integers
    """T_e, (C,)."""
    elects: NDArray[np.bool_]
    """Whether elections are enabled, so that one joint moves at a time, (C,)."""


class BatchMotion(NamedTuple):
    """The simulated motion of a batch."""

    orientations_rad: Floats
    """Segment orientations sampled at 100 Hz, (S, joints, C)."""
    positive_j: Floats
    """Positive work of all joints, (C,)."""


class Sample(NamedTuple):
    """The joint angles and rates of all bodies in one tick."""

    joint_rad: Floats
    joint_rad_s: Floats


def simulate(scenario: Scenario, bodies: Bodies, *, samples: int) -> BatchMotion:
    """Simulate the scenario with each body's parameters, for `samples` samples of 10 ms."""
    boards = Boards(scenario, bodies)
    plant = Chain([board.link for board in scenario.boards], arithmetic=ARRAY_ARITHMETIC)
    tick_s = scenario.run.tick_s
    per_sample = round(0.01 / tick_s)
    angles = np.diff(bodies.initial_rad, axis=0, prepend=0.0)
    rates = np.zeros_like(angles)
    positive_j = np.zeros(angles.shape[1])
    sampled = []
    with np.errstate(over="ignore", invalid="ignore"):
        for tick in range((samples - 1) * per_sample + 1):
            if tick % per_sample == 0:
                fallen = ~(np.abs(angles).max(axis=0) < FALLEN_RAD)
                angles[:, fallen], rates[:, fallen] = FALLEN_RAD, 0.0
                sampled.append(np.cumsum(angles, axis=0))
            torques_nm = boards.torques_nm(tick, Sample(angles, rates))
            stepped = plant.free_step(list(angles), list(rates), list(torques_nm), tick_s)
            after, rates = map(np.array, stepped)
            positive_j += np.maximum(torques_nm * (after - angles), 0.0).sum(axis=0)
            angles = after
    return BatchMotion(np.stack(sampled), positive_j)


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
        """B_i of the segments that each joint carries, (joints, joints)."""
        self.kp = _column([servo.kp_nm_rad for servo in servos])
        self.load_nm_rad = _column([_load_nm_rad(servo) for servo in servos])
        self.kd = _column([servo.kd_nm_s_rad for servo in servos])
        self.g_servo = _column([servo.g_servo for servo in servos])
        self.limit_nm = _column([servo.torque_limit_nm for servo in servos])
        self.reference_rad = _column([board.reference_rad for board in boards])
        self.delay_line: list[Sample] = []
        """Samples from one lumped delay ago until now. Initially, the starting posture is used."""
        self.enabled = np.ones(shape, dtype=np.bool_)
        self.urgency = np.zeros(shape)
        self.goal_rad = np.broadcast_to(self.reference_rad, shape)
        """The reference of an enabled board, or the value that a disabled board holds."""
        self.integral_rad_s = np.zeros(shape)
        self.error_rad = np.zeros(shape)

    def torques_nm(self, tick: int, now: Sample) -> Floats:
        """Step every board by one tick and return the joint torques, (joints, C)."""
        self.delay_line = [*self.delay_line, now][-1 - self.delay_ticks :]
        delayed = self.delay_line[0]
        segment_rad, segment_rad_s = (
            np.cumsum(delayed.joint_rad, axis=0),
            np.cumsum(delayed.joint_rad_s, axis=0),
        )
        controlled_rad, rate_rad_s, sway_rad = self._controlled(delayed, segment_rad, segment_rad_s)
        before = self.enabled
        self._elect(tick, controlled_rad)
        if self.holds_orientation:
            controlled_rad = np.where(self.enabled, controlled_rad, segment_rad)
            rate_rad_s = np.where(self.enabled, rate_rad_s, segment_rad_s)
        if self.enabled is not before:
            held_rad = np.where(before, controlled_rad, self.goal_rad)
            self.goal_rad = np.where(self.enabled, self.reference_rad, held_rad)
        if self.scenario.boards[0].servo.starts_empty and tick < self.delay_ticks:
            return np.zeros_like(controlled_rad)
        return self._servo(controlled_rad - self.goal_rad, rate_rad_s, sway_rad)

    def _servo(self, error_rad: Floats, rate_rad_s: Floats, sway_rad: Floats) -> Floats:
        """Apply the control law of `module_agent.firmware.control.servo`."""
        tick_s = self.scenario.run.tick_s
        if self.scenario.boards[0].servo.derives_error:
            rate_rad_s = (error_rad - self.error_rad) / tick_s
            self.error_rad = error_rad
        integral_rad_s = self.integral_rad_s + error_rad * tick_s
        proportional = error_rad + self.bodies.ki_per_s * integral_rad_s
        servo_nm = self.g_servo * (self.kp * proportional + self.kd * rate_rad_s)
        command_nm: Floats = -(self.bodies.gravity_weight * self.load_nm_rad * sway_rad + servo_nm)
        saturated = np.abs(command_nm) > self.limit_nm
        if saturated.any():
            winding_up = saturated & (command_nm * error_rad < 0.0)
            integral_rad_s = np.where(winding_up, self.integral_rad_s, integral_rad_s)
            command_nm = np.clip(command_nm, -self.limit_nm, self.limit_nm)
        self.integral_rad_s = integral_rad_s
        return command_nm

    def _elect(self, tick: int, controlled_rad: Floats) -> None:
        """Sample the urgencies at the start of an epoch, and enable the winner R ticks later."""
        phase = tick % self.bodies.period_ticks
        opening = phase == 0
        if opening.any():
            urgency = np.abs(controlled_rad - self.reference_rad)
            self.urgency = np.where(opening, urgency, self.urgency)
        latching = self.bodies.elects & (phase == self.scenario.election.rounds)
        if latching.any():
            last = len(self.urgency) - 1
            winner = last - np.argmax(self.urgency[::-1], axis=0)  # A tie goes to the higher board.
            elected = np.arange(last + 1)[:, None] == winner
            self.enabled = np.where(latching, elected, self.enabled)

    def _controlled(
        self, delayed: Sample, segment_rad: Floats, segment_rad_s: Floats
    ) -> tuple[Floats, Floats, Floats]:
        """Return each board's controlled variable, its rate, and the sway of the carried mass.

        The centre of mass that a joint carries lies in the direction of the sum of B_i (sin, cos)
        over the segments above it.
        """
        sines, cosines = np.sin(segment_rad), np.cos(segment_rad)
        x, y = self.carried_kg_m @ sines, self.carried_kg_m @ cosines
        sway_rad = np.arctan2(x, y)
        angles, rates = sway_rad.copy(), np.empty_like(sway_rad)
        for i, board in enumerate(self.scenario.boards):
            match board.controls:
                case Controls.BODY_SWAY:
                    x_s = self.carried_kg_m[i] @ (cosines * segment_rad_s)
                    y_s = -self.carried_kg_m[i] @ (sines * segment_rad_s)
                    rates[i] = (x_s * y[i] - x[i] * y_s) / (x[i] * x[i] + y[i] * y[i])
                case Controls.JOINT_ANGLE:
                    angles[i], rates[i] = delayed.joint_rad[i], delayed.joint_rad_s[i]
                case Controls.LINK_ORIENTATION:
                    angles[i], rates[i] = segment_rad[i], segment_rad_s[i]
        return angles, rates, sway_rad


def _load_nm_rad(servo: ServoGains) -> float:
    """Return the m g h that a board uses for G_g, which defaults to its K_p."""
    assert servo.heard == "nothing", "the paper's boards are given their gains"
    given_nm_rad = servo.load_stiffness_nm_rad
    return servo.kp_nm_rad if given_nm_rad is None else given_nm_rad


def _column(values: Sequence[float]) -> Floats:
    return np.array(values)[:, None]
