"""The servo and the gravity compensation of one DEC module (the paper's equation 8).

    tau = -[ G_g alpha_CoM + G_servo (K_p eps + K_d d(alpha)/dt + K_i integral(eps)) ]

The paper writes this sum without the minus sign and the integral. Its delay is in `DelayLine`, so
all inputs are one lumped delay old.

G_g is the gravity weight times the load stiffness, which is m g h of the supported mass. The load
stiffness is either configured or computed from the data of the boards above. In the second case K_p
can scale with it too (the paper's plug and play). The error eps is that of equation 9 (`error`).

Servo and motor share their torque and rate limits, because anti-windup must know when the motor
saturates.
"""

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.control.gains import feedback_scale, load_stiffness_nm_rad
from module_agent.firmware.control.integral_leak import leak_rad
from module_agent.firmware.controller import ServoInput
from module_agent.firmware.sensing.kinematics import CarriedMass
from protocol.robot.hardware import GRAVITY_M_S2


class Servo:
    """A PID servo with gravity compensation. Its only state is the integral of the error."""

    def __init__(self, config: BoardConfig) -> None:
        self._config, self._arithmetic = config, config.math
        self.gains = config.gains
        self.low_nm, self.high_nm = -self.gains.torque_limit_nm, self.gains.torque_limit_nm
        """The range of the torque. A fail-operational ankle narrows it."""
        self.tick_s = config.tick_s
        self.integral_rad_s = 0.0
        self._leak_rad = config.integral_leak_rad
        gains, load_nm_rad = config.gains, config.gains.load_stiffness_nm_rad
        self._uses_measured_load = gains.heard != "nothing"
        self._scales_gains = gains.heard == "gains"
        self._configured_nm_rad = gains.kp_nm_rad if load_nm_rad is None else load_nm_rad

    def torque_nm(self, seen: ServoInput) -> float:
        """Advance the integral by one tick and return the joint torque, within its limits."""
        integrand_rad = seen.error_rad
        if self._leak_rad:
            integrand_rad -= leak_rad(self.integral_rad_s, self._leak_rad)
        integral_rad_s = self.integral_rad_s + integrand_rad * self.tick_s
        torque_nm = self.control_law_nm(seen, integral_rad_s)
        # Anti-windup: the integral is frozen while the error would saturate the torque further.
        if torque_nm > self.high_nm:
            winds_up, torque_nm = seen.error_rad < 0.0, self.high_nm
        elif torque_nm < self.low_nm:
            winds_up, torque_nm = seen.error_rad > 0.0, self.low_nm
        else:
            winds_up = False
        if not winds_up:
            self.integral_rad_s = integral_rad_s
        return torque_nm

    def control_law_nm(self, seen: ServoInput, integral_rad_s: float) -> float:
        """Return the torque of equation 8."""
        gains, supported = self.gains, seen.body.supported
        load_nm_rad = self._load_nm_rad(supported)
        gravity_nm = gains.gravity_weight * load_nm_rad * supported.sway_rad()
        servo_nm = (
            gains.kp_nm_rad * seen.error_rad
            + gains.kd_nm_s_rad * seen.rate_rad_s
            + gains.ki_nm_rad_s * integral_rad_s
        )
        if self._scales_gains:
            servo_nm *= load_nm_rad
        return -(gravity_nm + gains.g_servo * servo_nm)

    def infer_integral(self, seen: ServoInput, torque_nm: float) -> None:
        """Set the integral with which this servo would give another controller's torque.

        A saturated torque does not show the integral, which then stays.
        """
        gains, carried = self.gains, seen.body.supported
        gain = feedback_scale(self._config, carried) * gains.ki_nm_rad_s
        if gain == 0.0 or abs(torque_nm) >= gains.torque_limit_nm:
            return
        load_nm_rad = self._load_nm_rad(carried)
        servo = gains.kp_nm_rad * seen.error_rad + gains.kd_nm_s_rad * seen.rate_rad_s
        if self._scales_gains:
            servo *= load_nm_rad
        gravity_nm = gains.gravity_weight * load_nm_rad * carried.sway_rad()
        self.integral_rad_s = (-(gravity_nm + gains.g_servo * servo) - torque_nm) / gain

    def resting_error_rad(self, carried: CarriedMass, passive_nm: float) -> float:
        """Return the error at which the torque holds a load at rest; 0 if there is none."""
        gains, scale = self.gains, feedback_scale(self._config, carried)
        if scale * gains.kp_nm_rad == 0.0:
            return 0.0
        gravity_nm_rad = gains.gravity_weight * self._load_nm_rad(carried)
        load_nm = GRAVITY_M_S2 * carried.mass_kg * carried.x_m + passive_nm
        feedback = (load_nm - gravity_nm_rad * carried.sway_rad()) / scale
        return (feedback - gains.ki_nm_rad_s * self.integral_rad_s) / gains.kp_nm_rad

    def _load_nm_rad(self, carried: CarriedMass) -> float:
        """Return the load stiffness, of which G_g is the share `gravity_weight`."""
        if self._uses_measured_load:
            return load_stiffness_nm_rad(carried, self._arithmetic)
        return self._configured_nm_rad


class SlewingServo(Servo):
    """A servo that limits its torque to the motor's slew rate.

    The integral is also frozen while the slew rate is saturated and the error would saturate it
    further.
    """

    def __init__(self, config: BoardConfig) -> None:
        super().__init__(config)
        assert config.torque_rate_nm_s is not None, "requires a torque rate limit"
        self._change_nm_max = config.torque_rate_nm_s * config.tick_s
        self._commanded_nm = 0.0

    def torque_nm(self, seen: ServoInput) -> float:
        """Return the torque of `Servo`, limited to one tick's change from the previous one."""
        previous_integral = self.integral_rad_s
        change = super().torque_nm(seen) - self._commanded_nm
        change_max = self._change_nm_max
        if change > change_max:
            change, winds_up = change_max, seen.error_rad < 0.0
        elif change < -change_max:
            change, winds_up = -change_max, seen.error_rad > 0.0
        else:
            winds_up = False
        if winds_up:
            self.integral_rad_s = previous_integral
        self._commanded_nm += change
        return self._commanded_nm


def plain_servo(config: BoardConfig) -> Servo:
    """Build the built-in servo for a board's motor."""
    return Servo(config) if config.torque_rate_nm_s is None else SlewingServo(config)
