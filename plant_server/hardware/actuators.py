"""Motor models, which turn the boards' torque commands into applied torques.

    command -> torque limit -> quantisation -> rate limit -> lag -> foot limit

Rule 1: a non-finite torque is never applied. The last valid command is held for the motor's
        `hold_ticks`, and then the torque is 0.
Rule 2: an ideal motor is not simulated: it applies the command, within its limit.
Rule 3: an undriven motor switches off at once. Its torque is 0, and it restarts from 0.
"""

from collections.abc import Collection, Sequence
from math import copysign, fabs, floor, isfinite

from plant_server.body.interface import SimulatedBody
from plant_server.hardware.foot import Foot
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import IDEAL, FootSpec, MotorSpec

SAFE_TORQUE_NM = 0.0


class Motor:
    """A motor with quantisation, a rate limit and a first-order lag.

    With time constant T, its response to a command u that is held for a tick is

        tau(t) = u + (tau_0 - u) e^(-t/T)

    The body is integrated with a constant torque per tick, so it gets the mean of this curve, which
    has the same impulse. The next tick starts from the end of the curve.
    """

    def __init__(self, spec: MotorSpec, *, tick_s: float, arithmetic: Arithmetic = LIBM) -> None:
        self._step_nm = spec.torque_step_nm
        rate = spec.torque_rate_nm_s
        self._change_nm_max = None if rate is None else rate * tick_s
        self._end_share = self._mean_share = 1.0
        """The step response at the end of a tick, and its mean over the tick."""
        if spec.lag_s:
            self._end_share = -arithmetic.expm1(-tick_s / spec.lag_s)
            self._mean_share = 1.0 - self._end_share * spec.lag_s / tick_s
        self._slewed_nm = self._reached_nm = 0.0

    def torque_nm(self, command_nm: float) -> float:
        """Advance by one tick and return the mean torque."""
        if self._step_nm:
            command_nm = self._step_nm * floor(command_nm / self._step_nm + 0.5)
        change_max_nm = self._change_nm_max
        if change_max_nm is not None:
            command_nm = min(
                max(command_nm, self._slewed_nm - change_max_nm), self._slewed_nm + change_max_nm
            )
        self._slewed_nm = command_nm
        if self._mean_share == 1.0:
            self._reached_nm = command_nm
            return command_nm
        error_nm = command_nm - self._reached_nm
        mean_nm = self._reached_nm + self._mean_share * error_nm
        self._reached_nm += self._end_share * error_nm
        return mean_nm

    def stop(self) -> None:
        """Switch the motor off, which resets its torque to 0."""
        self._slewed_nm = self._reached_nm = 0.0


class Actuators:
    """The motors of all joints and their current torque commands."""

    def __init__(
        self,
        limits_nm: Sequence[float],
        motor_specs: Sequence[MotorSpec],
        foot: FootSpec | None,
        *,
        tick_s: float,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        """Take a limit and a spec per joint; with no specs, all motors are ideal.

        `foot` is None if the ground can bear any ankle torque.
        """
        self.saturated = 0
        self._limits_nm = list(limits_nm)
        self._tick_s, self._arithmetic = tick_s, arithmetic
        self._commands_nm = [0.0] * len(limits_nm)
        self._invalid_ticks = [0] * len(limits_nm)
        specs = motor_specs or (IDEAL,) * len(limits_nm)
        self._hold_ticks = [spec.hold_ticks for spec in specs]
        self._motors = {
            joint: Motor(spec, tick_s=tick_s, arithmetic=arithmetic)
            for joint, spec in enumerate(specs)
            if not spec.ideal
        }
        self._foot = None if foot is None else Foot(foot)
        self.tipping = False
        """Whether the ankle torque exceeded the foot's limit in the last tick."""

    def install(self, joint: int, limit_nm: float, spec: MotorSpec) -> None:
        """Replace a joint's motor by that of a module."""
        self._limits_nm[joint], self._hold_ticks[joint] = limit_nm, spec.hold_ticks
        self._motors.pop(joint, None)
        if not spec.ideal:
            self._motors[joint] = Motor(spec, tick_s=self._tick_s, arithmetic=self._arithmetic)

    def set_command(self, joint: int, torque_nm: float) -> None:
        """Set a joint's torque command, saturated. If it is non-finite, apply rule 1."""
        if isfinite(torque_nm):
            self._invalid_ticks[joint] = 0
            limit = self._limits_nm[joint]
            if fabs(torque_nm) > limit:
                self.saturated += 1
                torque_nm = copysign(limit, torque_nm)
            self._commands_nm[joint] = torque_nm
            return
        self._invalid_ticks[joint] += 1
        if self._invalid_ticks[joint] > self._hold_ticks[joint]:
            self._commands_nm[joint] = SAFE_TORQUE_NM

    def clear_command(self, joint: int) -> None:
        """Clear the command of a board that has left."""
        self._commands_nm[joint] = 0.0
        self._invalid_ticks[joint] = 0

    def torques_nm(self, body: SimulatedBody, undriven: Collection[int]) -> list[float]:
        """Advance by one tick and return the applied torques; 0 for `undriven` joints."""
        torques = self._commands_nm.copy()
        for joint in undriven:
            torques[joint] = 0.0
        for joint, motor in self._motors.items():
            if joint not in undriven:
                torques[joint] = motor.torque_nm(torques[joint])
            else:
                motor.stop()
        if self._foot is not None:
            driven = 0 not in undriven
            torques[0] = self._foot.limit_torque(torques[0], body) if driven else self._foot.idle()
            self.tipping = self._foot.tipping
        return torques
