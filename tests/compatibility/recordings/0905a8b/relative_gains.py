"""A law that converts automatic gains from multiples of m g h, as the manual of 0.16.0 did."""

from math import sqrt


class Law:
    def __init__(self, config):
        self.gains = config.gains

    def torque_nm(self, seen):
        gains, load = self.gains, seen.body.supported
        weight_n = 9.81 * load.mass_kg
        mgh_nm_rad = weight_n * sqrt(load.x_m * load.x_m + load.y_m * load.y_m)
        scale = mgh_nm_rad if gains.heard == "gains" else 1.0
        feedback = gains.kp_nm_rad * seen.error_rad + gains.kd_nm_s_rad * seen.rate_rad_s
        return -(gains.gravity_weight * weight_n * load.x_m + scale * feedback)
