"""The range of force of one MuJoCo actuator, at rest in one pose, over all its inputs.

This follows `mj_fwdActuation`: force = gain * (control or activation) + bias, clamped to the force
range. An activation has its steady state. A servo's force also grows with the joint's distance from
its setpoint, so its gain and control range are no limit of the motor.
"""

from collections.abc import Iterator
from math import inf, isnan
from typing import Any, NamedTuple

from plant_server.body.mujoco_library import mujoco

_DYNAMICS, _GAIN, _BIAS, _INPUT = mujoco.mjtDyn, mujoco.mjtGain, mujoco.mjtBias, mujoco.mjtCtrlInput
_POSITION, _VELOCITY, _FEEDFORWARD, _VOLTAGE = _INPUTS = (
    _INPUT.mjINPUT_POS.value,
    _INPUT.mjINPUT_VEL.value,
    _INPUT.mjINPUT_FF.value,
    _INPUT.mjINPUT_VOLTAGE.value,
)
"""The inputs that a PID servo or a DC motor can have, in the order of their controls."""
_KNOWN = (
    ("NONE", "INTEGRATOR", "FILTER", "FILTEREXACT", "MUSCLE", "DCMOTOR", "PID"),
    ("FIXED", "AFFINE", "MUSCLE", "DCMOTOR", "SO3", "PID"),
    ("NONE", "AFFINE", "MUSCLE", "DCMOTOR", "SO3"),
)
"""The types of dynamics, gain and bias. Any other is a callback, or is from a later MuJoCo."""


class Span(NamedTuple):
    """A closed interval, whose ends may be infinite."""

    low: float = 0.0
    high: float = 0.0

    @property
    def magnitude(self) -> float:
        """The largest absolute value."""
        return max(abs(self.low), abs(self.high))

    def times(self, factor: float) -> Span:
        """Return the scaled interval. A factor of 0 also cancels an infinite end."""
        return Span(*sorted((factor * self.low, factor * self.high))) if factor else Span()

    def plus(self, other: Span) -> Span:
        """Return the interval of the sum of two independent values."""
        return Span(self.low + other.low, self.high + other.high)

    def shifted(self, offset: float) -> Span:
        """Return the interval plus a constant."""
        return Span(self.low + offset, self.high + offset)

    def clamped(self, limits: Span) -> Span:
        """Return the values that remain after clamping to `limits`."""
        return Span(*(min(max(end, limits.low), limits.high) for end in self))


UNBOUNDED = Span(-inf, inf)


def limits_of(ranges: Any, limited: Any, index: int) -> Span:
    """Return one of a model's ranges, if MuJoCo enforces it."""
    return Span(*ranges[index].tolist()) if limited[index] else UNBOUNDED


class Actuator:
    """An actuator of a model. `data` has the transmissions of the pose."""

    def __init__(self, model: Any, data: Any, number: int) -> None:
        self._model, self.number = model, number
        self.output = int(model.actuator_outadr[number])
        self._length = float(data.actuator_length[self.output])
        self._dynamics = _DYNAMICS(model.actuator_dyntype[number])
        self._gain = _GAIN(model.actuator_gaintype[number])
        self._bias = _BIAS(model.actuator_biastype[number])
        self._dynprm: list[float] = model.actuator_dynprm[number].tolist()
        self._gainprm: list[float] = model.actuator_gainprm[number].tolist()
        self._biasprm: list[float] = model.actuator_biasprm[number].tolist()
        self._signature = int(model.actuator_ctrlspec[number])
        first = int(model.actuator_ctrladr[number])
        self._controls = range(first, first + int(model.actuator_ctrlnum[number]))

    @property
    def is_disabled(self) -> bool:
        """Whether its group or all actuation is switched off."""
        options, group = self._model.opt, int(self._model.actuator_group[self.number])
        in_group = group >= 0 and options.disableactuator >> group & 1
        return bool(in_group or options.disableflags & mujoco.mjtDisableBit.mjDSBL_ACTUATION.value)

    @property
    def is_opaque(self) -> bool:
        """Whether code outside the file computes its force."""
        kinds = (self._dynamics, self._gain, self._bias)
        return bool(self._model.actuator_plugin[self.number] >= 0) or any(
            kind.name.partition("_")[2] not in names
            for kind, names in zip(kinds, _KNOWN, strict=True)
        )

    @property
    def is_servo(self) -> bool:
        """Whether an input is a setpoint of position or velocity."""
        if self._gain in (_GAIN.mjGAIN_PID, _GAIN.mjGAIN_DCMOTOR):
            kp, ki, kd = self._pid_gains()
            return bool(
                (self._signature & _POSITION and (kp or ki)) or (self._signature & _VELOCITY and kd)
            )
        gain, (_, stiffness, damping) = self._gainprm[0], self._biasprm[:3]
        return self._gain == _GAIN.mjGAIN_SO3 or (
            (self._gain, self._bias) == (_GAIN.mjGAIN_FIXED, _BIAS.mjBIAS_AFFINE)
            and self._signature != _INPUT.mjINPUT_PRESSURE.value
            and gain != 0.0
            and (stiffness != 0.0 or damping == -gain)
        )

    def force(self, *, saturated: bool) -> Span:
        """Return the range of force. With `saturated`, a servo's error is as large as needed.

        An actuator whose inputs have no effect at rest, such as a damper, is no motor and gives 0.
        """
        model, has_error = self._model, saturated and self.is_servo
        if self.is_opaque or self._gain == _GAIN.mjGAIN_SO3:
            force = UNBOUNDED
        elif self._gain == _GAIN.mjGAIN_DCMOTOR:
            force = self._stall_force(UNBOUNDED if has_error else self._pid_force())
        elif has_error:
            force = UNBOUNDED
        elif self._gain == _GAIN.mjGAIN_PID:
            force = self._pid_force().shifted(self._biasprm[0])
        else:
            force = self._activation().times(self._gain_at_rest()).shifted(self._bias_at_rest())
        if force.low == force.high:
            return Span()
        limits = limits_of(model.actuator_forcerange, model.actuator_forcelimited, self.number)
        if self._gain == _GAIN.mjGAIN_SO3:  # The range limits the norm of three outputs.
            limits = Span(-limits.high, limits.high)
        return (UNBOUNDED if any(map(isnan, force)) else force).clamped(limits)

    def omissions(self) -> Iterator[str]:
        """Yield the properties that the file gives the actuator, and a scenario does not get."""
        model, number = self._model, self.number
        is_dc, is_affine = self._gain == _GAIN.mjGAIN_DCMOTOR, self._gain == _GAIN.mjGAIN_AFFINE
        has_bias = self._bias == _BIAS.mjBIAS_AFFINE and any(self._biasprm[1:3])
        properties = {
            "plugin or callback": self.is_opaque,
            "servo gains": self.is_servo,
            "dynamics": model.actuator_actnum[number],
            "delay": model.actuator_delay[number],
            "back EMF": is_dc,
            "cogging": is_dc and self._biasprm[0],
            "LuGre friction": is_dc and self._dynprm[5],
            "muscle curves": self._gain == _GAIN.mjGAIN_MUSCLE,
            "force that depends on position or speed": (has_bias and not self.is_servo)
            or (is_affine and any(self._gainprm[1:3])),
            "constant force": self._bias == _BIAS.mjBIAS_AFFINE and self._biasprm[0],
            "nonlinear damping": model.actuator_dampingpoly[number].any(),
            "range that is NaN": any(map(isnan, model.actuator_forcerange[number]))
            or any(isnan(end) for i in self._controls for end in self._control(i)),
            "control range that is switched off": any(
                model.actuator_ctrlrange[i].any() and self._control(i) == UNBOUNDED
                for i in self._controls
            ),
            "force range that is switched off": model.actuator_forcerange[number].any()
            and not model.actuator_forcelimited[number],
        }
        return (name for name, is_given in properties.items() if is_given)

    def _control(self, index: int) -> Span:
        model = self._model
        if model.opt.disableflags & mujoco.mjtDisableBit.mjDSBL_CLAMPCTRL.value:
            return UNBOUNDED
        return limits_of(model.actuator_ctrlrange, model.actuator_ctrllimited, index)

    def _input(self, kind: int) -> Span:
        """Return the range of one of several inputs. An absent input is 0."""
        present = [each for each in _INPUTS if self._signature & each]
        return self._control(self._controls[present.index(kind)]) if kind in present else Span()

    def _activation(self) -> Span:
        """Return the range of the value that multiplies the gain."""
        model, values = self._model, self._control(self._controls[0]) if self._controls else Span()
        if self._dynamics == _DYNAMICS.mjDYN_NONE:
            return values
        if self._dynamics == _DYNAMICS.mjDYN_INTEGRATOR:
            values = Span(-inf if values.low < 0.0 else 0.0, inf if values.high > 0.0 else 0.0)
        elif self._dynamics == _DYNAMICS.mjDYN_MUSCLE:
            values = values.clamped(Span(0.0, 1.0))
        limits = limits_of(model.actuator_actrange, model.actuator_actlimited, self.number)
        return values.clamped(limits)

    def _gain_at_rest(self) -> float:
        if self._gain == _GAIN.mjGAIN_MUSCLE:
            curve = self._muscle_curve(self._gainprm)
            return float(mujoco.mju_muscleGain(self._length, 0.0, *curve))
        slope = self._gainprm[1] if self._gain == _GAIN.mjGAIN_AFFINE else 0.0
        return self._gainprm[0] + slope * self._length

    def _bias_at_rest(self) -> float:
        if self._bias == _BIAS.mjBIAS_MUSCLE:
            return float(mujoco.mju_muscleBias(self._length, *self._muscle_curve(self._biasprm)))
        is_affine = self._bias == _BIAS.mjBIAS_AFFINE
        return self._biasprm[0] + self._biasprm[1] * self._length if is_affine else 0.0

    def _muscle_curve(self, parameters: list[float]) -> tuple[Any, float, list[float]]:
        model = self._model
        lengths, acceleration = model.actuator_lengthrange, model.actuator_acc0
        return lengths[self.output], acceleration[self.output], parameters[:9]

    def _pid_gains(self) -> tuple[float, float, float]:
        if self._gain == _GAIN.mjGAIN_DCMOTOR:
            return self._gainprm[4], self._gainprm[5], self._gainprm[6]
        return -self._biasprm[1], self._gainprm[0], -self._biasprm[2]

    def _pid_force(self) -> Span:
        kp, ki, kd = self._pid_gains()
        windup = self._dynprm[8 if self._gain == _GAIN.mjGAIN_DCMOTOR else 0] or inf
        force = self._input(_POSITION).shifted(-self._length).times(kp)
        force = force.plus(Span(-windup, windup).times(ki))
        return force.plus(self._input(_VELOCITY).times(kd)).plus(self._input(_FEEDFORWARD))

    def _stall_force(self, demand: Span) -> Span:
        """Return a DC motor's force for its controller's demand, with cold windings."""
        resistance_ohm, constant, per_kelvin, reference_c = self._gainprm[:4]
        supply_v, voltage_v = self._gainprm[7] or inf, self._input(_VOLTAGE)
        if constant and self._signature & (_POSITION | _VELOCITY | _FEEDFORWARD):
            drive_v = demand.times(resistance_ohm / constant).clamped(Span(-supply_v, supply_v))
            voltage_v = voltage_v.plus(drive_v)
        if self._dynprm[2] > 0.0:  # A thermal model starts at the ambient temperature.
            resistance_ohm *= 1.0 + per_kelvin * (self._dynprm[4] - reference_c)
        return voltage_v.times(constant / max(resistance_ohm, mujoco.mjMINVAL))
