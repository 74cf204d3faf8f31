"""Motor models, which turn the boards' torque commands into applied torques.

    command -> torque limit -> quantisation -> rate limit -> lag -> foot limit

Rule 1: a non-finite torque is never applied. The last valid command is held for the motor's
        `hold_ticks`, and then the torque is 0.
Rule 2: an ideal motor is not simulated: it applies the command, within its limit.
Rule 3: an undriven motor switches off at once. Its torque is 0, and it restarts from 0.
Rule 4: an injected fault (`motor_faults`) acts after the torque limit and before the foot limit.
"""

from collections.abc import Collection, Sequence
from math import copysign, fabs, inf, isfinite
from typing import NamedTuple, get_args

from plant_server.body.interface import SimulatedBody
from plant_server.hardware.foot import Foot, SoleState
from plant_server.hardware.motor_faults import ActiveMotorFault, MotorFaults
from plant_server.hardware.quantise import quantise
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.events import MotorFault, MotorFaultKind
from protocol.robot.hardware import IDEAL, FootSpec, MotorSpec

SAFE_TORQUE_NM = 0.0
UNPOWERED_FAULTS = ("off", "jammed")


class MotorState(NamedTuple):
    """One joint's command and motor, for the native tick loop. By default the motor is ideal."""

    limit_nm: float
    hold_ticks: int
    command_nm: float
    invalid_ticks: int
    applied_nm: float
    fault: int = 0
    """Index into `MotorFaultKind`."""
    fault_nm: float = 0.0
    saturated: int = 0
    """Saturated commands since the export."""
    modelled: bool = False
    step_nm: float = 0.0
    change_nm_max: float = inf
    end_share: float = 1.0
    mean_share: float = 1.0
    slewed_nm: float = 0.0
    reached_nm: float = 0.0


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
            command_nm = quantise(command_nm, self._step_nm)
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

    def force(self, torque_nm: float) -> None:
        """Set the torque at once, e.g. to 0 when the motor is switched off."""
        self._slewed_nm = self._reached_nm = torque_nm

    def export_state(self, ideal: MotorState) -> MotorState:
        """Add this model to the state of an ideal motor."""
        return ideal._replace(
            modelled=True,
            step_nm=self._step_nm or 0.0,
            change_nm_max=inf if self._change_nm_max is None else self._change_nm_max,
            end_share=self._end_share,
            mean_share=self._mean_share,
            slewed_nm=self._slewed_nm,
            reached_nm=self._reached_nm,
        )

    def import_state(self, state: MotorState) -> None:
        """Continue from a state."""
        self._slewed_nm, self._reached_nm = state.slewed_nm, state.reached_nm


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
        self._applied_nm = [0.0] * len(limits_nm)
        self.faults = MotorFaults()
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

    def apply_command(self, tick: int, command: MotorFault) -> None:
        """Start or clear a motor fault. It acts after the next `faults.update`."""
        limit_nm, applied_nm = self._limits_nm[command.board], self._applied_nm[command.board]
        self.faults.apply_command(tick, command, limit_nm=limit_nm, applied_nm=applied_nm)

    def torques_nm(self, body: SimulatedBody, undriven: Collection[int]) -> list[float]:
        """Advance by one tick and return the applied torques; 0 for `undriven` joints."""
        torques, faults = self._commands_nm.copy(), self.faults.applying
        if faults:
            undriven = {*undriven, *(i for i in faults if faults[i].kind in UNPOWERED_FAULTS)}
            for joint in faults.keys() - undriven:
                torques[joint] = self._faulty_torque_nm(joint, faults[joint])
        for joint in undriven:
            torques[joint] = 0.0
        for joint, motor in self._motors.items():
            if joint in undriven:
                motor.force(0.0)
            elif joint not in faults:
                torques[joint] = motor.torque_nm(torques[joint])
        if self._foot is not None:
            driven = 0 not in undriven
            torques[0] = self._foot.limit_torque(torques[0], body) if driven else self._foot.idle()
            self.tipping = self._foot.tipping
        self._applied_nm = torques
        return torques

    def _faulty_torque_nm(self, joint: int, fault: ActiveMotorFault) -> float:
        """Advance a weak or stuck motor by one tick."""
        motor, torque_nm = self._motors.get(joint), fault.torque_nm
        if fault.kind == "weak":
            limit_nm = fault.torque_nm
            torque_nm = min(max(self._commands_nm[joint], -limit_nm), limit_nm)
            if motor is not None:
                torque_nm = motor.torque_nm(torque_nm)
            if fabs(torque_nm) <= limit_nm:
                return torque_nm
            torque_nm = copysign(limit_nm, torque_nm)  # The lag must not delay the fault.
        if motor is not None:
            motor.force(torque_nm)
        return torque_nm

    def export_state(self) -> tuple[list[MotorState], SoleState]:
        """Return the state of each joint's motor, and that of the foot."""
        columns = self._limits_nm, self._hold_ticks, self._commands_nm, self._invalid_ticks
        motors = list(map(MotorState, *columns, self._applied_nm))
        for joint, (kind, fault_nm, _) in self.faults.applying.items():
            fault = get_args(MotorFaultKind).index(kind)
            motors[joint] = motors[joint]._replace(fault=fault, fault_nm=fault_nm)
        for joint, motor in self._motors.items():
            motors[joint] = motor.export_state(motors[joint])
        return motors, SoleState() if self._foot is None else self._foot.export_state()

    def import_state(self, motors: Sequence[MotorState], sole: SoleState) -> None:
        """Continue from exported states that the native tick loop has advanced."""
        self._commands_nm = [state.command_nm for state in motors]
        self._invalid_ticks = [state.invalid_ticks for state in motors]
        self._applied_nm = [state.applied_nm for state in motors]
        self.saturated += sum(state.saturated for state in motors)
        for joint, motor in self._motors.items():
            motor.import_state(motors[joint])
        if self._foot is not None:
            self.tipping = self._foot.tipping = bool(sole.tipping)
