"""Hip law: PID with a reference ramp, a filtered derivative and gravity feed-forward."""

from math import isfinite, radians

GRAVITY_M_S2 = 9.81
RAMP_RAD_S = radians(60.0)
RATE_FILTER_S = 0.004
INTEGRAL_PER_S = 0.5  # Ratio of the integral gain to the proportional gain.
INTEGRAL_SHARE = 0.5  # Share of the torque limit that the integral may use.
MAX_GAP_TICKS = 20  # After a longer pause, the filter and the ramp start again.


def clamp(value, limit):
    return max(-limit, min(limit, value))


class Pid:
    def __init__(self, config):
        self.tick_s = config.tick_s
        self.limit_nm = config.gains.torque_limit_nm
        self.last_tick = None
        self.was_enabled = False
        self.setpoint_rad = 0.0
        self.rate_rad_s = 0.0
        self.integral_nm = 0.0
        self.output_nm = 0.0

    def torque_nm(self, seen):
        load, gains = seen.body.supported, seen.gains
        gravity_nm = load.mass_kg * GRAVITY_M_S2 * load.x_m
        if not isfinite(gravity_nm + seen.error_rad + seen.rate_rad_s):
            return self.output_nm

        if self.last_tick is None or seen.tick - self.last_tick > MAX_GAP_TICKS:
            self.rate_rad_s = seen.rate_rad_s
            self.was_enabled = False
        self.last_tick = seen.tick

        error_rad = self.tracking_error_rad(seen)
        weight = self.tick_s / (RATE_FILTER_S + self.tick_s)
        self.rate_rad_s += weight * (seen.rate_rad_s - self.rate_rad_s)

        feedback_nm = gains.kp_nm_rad * error_rad + gains.kd_nm_s_rad * self.rate_rad_s
        wanted_nm = -(gravity_nm + feedback_nm + self.integral_nm)
        self.output_nm = clamp(wanted_nm, self.limit_nm)

        # Do not integrate an error that would drive the motor further into its limit.
        winds_up = abs(wanted_nm) > self.limit_nm and wanted_nm * error_rad < 0.0
        if not winds_up:
            self.integral_nm += INTEGRAL_PER_S * gains.kp_nm_rad * error_rad * self.tick_s
            self.integral_nm = clamp(self.integral_nm, INTEGRAL_SHARE * self.limit_nm)
        return self.output_nm

    def tracking_error_rad(self, seen):
        """Error from the ramped reference while leading, and from the held angle otherwise."""
        takes_lead = seen.enabled and not self.was_enabled
        self.was_enabled = seen.enabled
        if not seen.enabled:
            return seen.error_rad
        if takes_lead:
            self.setpoint_rad = seen.controlled.rad
        # The ramp never lags behind the joint, as it could after the joint was blocked.
        if abs(seen.reference_rad - self.setpoint_rad) > abs(seen.error_rad):
            self.setpoint_rad = seen.controlled.rad
        remaining_rad = seen.reference_rad - self.setpoint_rad
        self.setpoint_rad += clamp(remaining_rad, RAMP_RAD_S * self.tick_s)
        return seen.controlled.rad - self.setpoint_rad
