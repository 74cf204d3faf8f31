"""Ankle balance: PID on body sway with a setpoint ramp and gravity feedforward."""

from math import isfinite, radians

from decmesh import State

MAX_GAP_S = 0.02  # After a longer pause, the stored state is out of date.
COAST_S = 0.05  # Time constant with which the torque fades without a valid sample.
INTEGRAL_SHARE = 0.5  # Largest integral, as a share of the torque limit.


def clamp(value, limit):
    return max(-limit, min(limit, value))


class Law:
    def __init__(self, config, ramp_deg_s=8.0, rate_filter_ms=4.0, ki_per_s=0.4):
        self.dt_s = config.tick_s
        self.limit_nm = config.gains.torque_limit_nm
        self.ramp_step_rad = radians(ramp_deg_s) * self.dt_s
        self.alpha = self.dt_s / (self.dt_s + rate_filter_ms / 1000.0)
        self.ki_per_s = ki_per_s
        self.last_tick = None
        self.setpoint_rad = 0.0
        self.rate_rad_s = 0.0
        self.integral_nm = 0.0
        self.output_nm = 0.0

    def restart(self, seen):
        """Take over from the present posture, without a bump."""
        self.setpoint_rad = seen.controlled.rad
        self.rate_rad_s = seen.rate_rad_s
        self.integral_nm = 0.0

    def torque_nm(self, seen):
        load = seen.body.supported
        if not isfinite(seen.error_rad + seen.rate_rad_s + load.x_m):
            self.output_nm *= 1.0 - self.dt_s / COAST_S
            return self.output_nm

        if self.last_tick is None or (seen.tick - self.last_tick) * self.dt_s > MAX_GAP_S:
            self.restart(seen)
        self.last_tick = seen.tick

        # The target is the reference while this joint leads, and else the held value.
        target_rad = seen.controlled.rad - seen.error_rad
        self.setpoint_rad += clamp(target_rad - self.setpoint_rad, self.ramp_step_rad)
        error_rad = seen.controlled.rad - self.setpoint_rad
        self.rate_rad_s += self.alpha * (seen.rate_rad_s - self.rate_rad_s)

        gains = seen.gains
        gravity_nm = load.mass_kg * 9.81 * load.x_m
        feedback_nm = gains.kp_nm_rad * error_rad + gains.kd_nm_s_rad * self.rate_rad_s
        wanted_nm = -(gravity_nm + feedback_nm + self.integral_nm)
        self.output_nm = clamp(wanted_nm, self.limit_nm)

        # Integrate only fresh samples, and never further into saturation.
        winding_up = abs(wanted_nm) > self.limit_nm and wanted_nm * error_rad < 0.0
        if seen.state != State.HOLDING and not winding_up:
            self.integral_nm += self.ki_per_s * gains.kp_nm_rad * error_rad * self.dt_s
            self.integral_nm = clamp(self.integral_nm, INTEGRAL_SHARE * self.limit_nm)
        return self.output_nm
