"""Trunk orientation by active disturbance rejection.

The trunk is modelled as an inertia under gravity. An observer estimates all other torques from
the measured rate, and the law cancels them and closes a PD loop around the rest.
"""

from collections import deque
from math import isfinite

from decmesh import State

GRAVITY_M_S2 = 9.81
GYRATION_FACTOR = 4.0 / 3.0  # Inertia of a rod about its end, over that of a point mass.
MAX_GAP_TICKS = 10  # After a longer pause, the observer starts again.
MAX_ERROR_RAD = 0.35  # Larger errors are approached at a constant speed.


def clamp(value, limit):
    return max(-limit, min(limit, value))


class Law:
    def __init__(self, config, loop_rad_s=6.0, damping=0.9, observer_rad_s=5.0, delay_ms=10.0):
        self.dt_s = config.tick_s
        self.limit_nm = config.gains.torque_limit_nm
        self.stiffness = loop_rad_s**2
        self.damping = 2.0 * damping * loop_rad_s
        self.rate_gain = 2.0 * observer_rad_s
        self.disturbance_gain = observer_rad_s**2
        self.delay_ticks = max(1, round(delay_ms / 1000.0 / self.dt_s))
        self.last_tick = None
        self.reset(0.0, 0.0)

    def reset(self, rate_rad_s, torque_nm):
        self.rate_rad_s = rate_rad_s
        self.disturbance_nm = 0.0
        # Samples are delayed, so the observer needs the torques of the same age.
        self.applied_nm = deque([torque_nm] * self.delay_ticks, maxlen=self.delay_ticks)

    def observe(self, seen, inertia, gravity_nm):
        innovation = seen.rate_rad_s - self.rate_rad_s
        net_nm = self.applied_nm[0] + gravity_nm + self.disturbance_nm
        self.rate_rad_s += (net_nm / inertia + self.rate_gain * innovation) * self.dt_s
        self.disturbance_nm += inertia * self.disturbance_gain * innovation * self.dt_s
        self.disturbance_nm = clamp(self.disturbance_nm, self.limit_nm)

    def torque_nm(self, seen):
        load = seen.body.supported
        inertia = GYRATION_FACTOR * load.mass_kg * (load.x_m**2 + load.y_m**2)
        gravity_nm = load.mass_kg * GRAVITY_M_S2 * load.x_m
        if not isfinite(seen.error_rad + seen.rate_rad_s + inertia):
            self.applied_nm.append(0.98 * self.applied_nm[-1])
            return self.applied_nm[-1]

        if self.last_tick is None or seen.tick - self.last_tick > MAX_GAP_TICKS:
            self.reset(seen.rate_rad_s, -gravity_nm)
        self.last_tick = seen.tick
        if seen.state != State.HOLDING:
            self.observe(seen, inertia, gravity_nm)

        error_rad = clamp(seen.error_rad, MAX_ERROR_RAD)
        wanted_rad_s2 = -(self.stiffness * error_rad + self.damping * seen.rate_rad_s)
        wanted_nm = inertia * wanted_rad_s2 - gravity_nm - self.disturbance_nm
        torque_nm = clamp(wanted_nm, self.limit_nm)
        self.applied_nm.append(torque_nm)
        return torque_nm
