"""Seven control laws for the hip of `paper`. Each has a C port, which pairs.toml names.

Model-written and model-labelled, without sight of the generated tests, except for `FaultMode`.
"""

import math
from collections import deque

from decmesh import State

WEIGHT_NM_KG = 9.81 * 0.25  # Gravity times the height of the trunk's centre of mass.


def clamp(value, low, high):
    return max(low, min(high, value))


def gravity_nm(seen):
    load = seen.body.supported
    return WEIGHT_NM_KG * load.mass_kg * math.sin(load.sway_rad())


class SlewPid:
    """PID with a rate filter, conditional integration, unequal limits and a slew limit."""

    KP, KI, KD = 90.0, 40.0, 16.0
    FILTER_S = 0.003
    INTEGRAL_NM = 12.0
    BACKWARD_NM, FORWARD_NM = 110.0, 70.0
    SLEW_NM_S = 3000.0

    def __init__(self, config):
        self.tick_s = config.tick_s
        self.rate = self.last = None
        self.integral = 0.0

    def torque_nm(self, seen):
        error = seen.error_rad
        if self.rate is None:
            self.rate = seen.rate_rad_s
        self.rate += self.tick_s / (self.FILTER_S + self.tick_s) * (seen.rate_rad_s - self.rate)
        wanted = -(gravity_nm(seen) + self.KP * error + self.KD * self.rate + self.integral)
        limited = clamp(wanted, -self.BACKWARD_NM, self.FORWARD_NM)
        winds_up = (wanted - limited) * error < 0.0
        if seen.state == State.RUNNING and not winds_up:
            integral = self.integral + self.KI * error * self.tick_s
            self.integral = clamp(integral, -self.INTEGRAL_NM, self.INTEGRAL_NM)
        if self.last is None:
            self.last = limited
        step = self.SLEW_NM_S * self.tick_s
        self.last += clamp(limited - self.last, -step, step)
        return self.last


class ThermalPd:
    """PD with a dead band, friction compensation and derating by a thermal model."""

    KP, KD = 110.0, 18.0
    DEAD_BAND_RAD = math.radians(0.05)
    COULOMB_NM, FRICTION_PER_LOAD, SMOOTH_RAD_S = 0.2, 0.005, 0.2
    PEAK_NM, RATED_NM = 130.0, 70.0
    THERMAL_S, DERATE_FROM = 5.0, 0.4

    def __init__(self, config):
        self.tick_s = config.tick_s
        self.heat = 0.0  # 1 is the steady state at the rated torque.

    def torque_nm(self, seen):
        error = seen.error_rad - clamp(seen.error_rad, -self.DEAD_BAND_RAD, self.DEAD_BAND_RAD)
        gravity = gravity_nm(seen)
        friction = self.COULOMB_NM + self.FRICTION_PER_LOAD * abs(gravity)
        friction *= math.tanh(seen.body.joint.rad_s / self.SMOOTH_RAD_S)
        wanted = friction - (gravity + self.KP * error + self.KD * seen.rate_rad_s)
        derating = clamp((self.heat - self.DERATE_FROM) / (1.0 - self.DERATE_FROM), 0.0, 1.0)
        limit = self.PEAK_NM - derating * (self.PEAK_NM - self.RATED_NM)
        torque = clamp(wanted, -limit, limit)
        self.heat += self.tick_s / self.THERMAL_S * ((torque / self.RATED_NM) ** 2 - self.heat)
        return torque


class TwoModes:
    """A soft PD for travel and a stiff PID for holding, with hysteresis, dwell and cross-fade."""

    TRAVEL_KP, HOLD_KP, HOLD_KI, KD = 60.0, 120.0, 80.0, 17.0
    ENTER_RAD, LEAVE_RAD = math.radians(3.0), math.radians(7.0)
    DWELL_S, FADE_S = 0.2, 0.25
    INTEGRAL_NM, LIMIT_NM = 8.0, 120.0
    WINDOW = 4

    def __init__(self, config):
        self.tick_s = config.tick_s
        self.dwell_ticks = round(self.DWELL_S / self.tick_s)
        self.rates = deque([0.0] * self.WINDOW, maxlen=self.WINDOW)
        self.holding, self.calm_ticks = False, 0
        self.blend = self.integral = 0.0

    def torque_nm(self, seen):
        error = seen.error_rad
        self.rates.append(seen.rate_rad_s)
        if self.holding:
            self.holding = abs(error) <= self.LEAVE_RAD
        else:
            self.calm_ticks = self.calm_ticks + 1 if abs(error) < self.ENTER_RAD else 0
            if self.calm_ticks >= self.dwell_ticks:
                self.holding, self.calm_ticks = True, 0
        fade = self.tick_s / self.FADE_S
        self.blend = clamp(self.blend + (fade if self.holding else -fade), 0.0, 1.0)
        if self.holding:
            integral = self.integral + self.HOLD_KI * error * self.tick_s
            self.integral = clamp(integral, -self.INTEGRAL_NM, self.INTEGRAL_NM)
        elif self.blend == 0.0:
            self.integral = 0.0
        kp = self.TRAVEL_KP + self.blend * (self.HOLD_KP - self.TRAVEL_KP)
        rate = sum(self.rates) / self.WINDOW
        feedback = kp * error + self.KD * rate + self.blend * self.integral
        return clamp(-(gravity_nm(seen) + feedback), -self.LIMIT_NM, self.LIMIT_NM)


class LeakyPid:
    """PID with back-calculation. Its integrator leaks while the joint is not elected."""

    KP, KI, KD = 85.0, 30.0, 17.0
    TRACK_PER_S, LEAK_PER_S = 4.0, 0.5
    INTEGRAL_NM, LIMIT_NM = 15.0, 100.0

    def __init__(self, config):
        self.tick_s = config.tick_s
        self.integral = 0.0

    def torque_nm(self, seen):
        feedback = self.KP * seen.error_rad + self.KD * seen.rate_rad_s
        wanted = gravity_nm(seen) + feedback + self.integral
        limited = clamp(wanted, -self.LIMIT_NM, self.LIMIT_NM)
        slope = self.KI * seen.error_rad + self.TRACK_PER_S * (limited - wanted)
        if not seen.enabled:
            slope -= self.LEAK_PER_S * self.integral
        integral = self.integral + slope * self.tick_s
        self.integral = clamp(integral, -self.INTEGRAL_NM, self.INTEGRAL_NM)
        return -limited


class Cascade:
    """A position loop with limits on speed and acceleration, around a PI speed loop."""

    POSITION_PER_S, SPEED_KP, SPEED_KI = 4.0, 17.0, 30.0
    SPEED_RAD_S, DEGRADED_RAD_S, ACCELERATION_RAD_S2 = 0.8, 0.3, 8.0
    INTEGRAL_NM, LIMIT_NM = 30.0, 120.0

    def __init__(self, config):
        self.tick_s = config.tick_s
        self.demand = self.integral = 0.0

    def torque_nm(self, seen):
        top = self.SPEED_RAD_S if seen.state == State.RUNNING else self.DEGRADED_RAD_S
        target = clamp(-self.POSITION_PER_S * seen.error_rad, -top, top)
        step = self.ACCELERATION_RAD_S2 * self.tick_s
        self.demand += clamp(target - self.demand, -step, step)
        slip = self.demand - seen.rate_rad_s
        integral = self.integral + self.SPEED_KI * slip * self.tick_s
        self.integral = clamp(integral, -self.INTEGRAL_NM, self.INTEGRAL_NM)
        gravity = seen.gains.gravity_nm_rad * seen.body.supported.sway_rad()
        torque = self.SPEED_KP * slip + self.integral - gravity
        return clamp(torque, -self.LIMIT_NM, self.LIMIT_NM)


class Scheduled:
    """PD with a gain table, a biquad on the rate, a cogging table and soft end stops."""

    KP_TABLE = (130.0, 115.0, 95.0, 80.0, 65.0)  # By the size of the error.
    KP_STEP_RAD = 0.125
    KD = 16.0
    B0, B1, B2, A1, A2 = 0.0675, 0.135, 0.0675, -1.143, 0.413  # Low pass at a tenth of the rate.
    COGGING_NM = (0.0, 0.18, 0.25, 0.12, -0.03, -0.2, -0.22, -0.1)  # One of 24 periods per turn.
    COGGING_PER_RAD = 8 * 24 / math.tau
    STOP_LOW_RAD, STOP_HIGH_RAD, STOP_NM_RAD = math.radians(-25.0), math.radians(75.0), 80.0
    LIMIT_NM = 140.0

    def __init__(self, _config):
        self.x1 = self.x2 = self.y1 = self.y2 = 0.0

    def torque_nm(self, seen):
        joint = seen.body.joint.rad
        feedback = self._kp(seen.error_rad) * seen.error_rad
        feedback += self.KD * self._low_pass(seen.rate_rad_s)
        stop = self.STOP_NM_RAD * (joint - clamp(joint, self.STOP_LOW_RAD, self.STOP_HIGH_RAD))
        gravity = 1.25 * seen.gains.gravity_nm_rad * seen.body.supported.sway_rad()
        torque = self._cogging(joint) - (gravity + feedback + stop)
        return clamp(torque, -self.LIMIT_NM, self.LIMIT_NM)

    def _kp(self, error):
        index, part = divmod(abs(error) / self.KP_STEP_RAD, 1.0)
        if index >= len(self.KP_TABLE) - 1:
            return self.KP_TABLE[-1]
        low, high = self.KP_TABLE[int(index) : int(index) + 2]
        return low + part * (high - low)

    def _low_pass(self, x):
        y = self.B0 * x + self.B1 * self.x1 + self.B2 * self.x2
        y -= self.A1 * self.y1 + self.A2 * self.y2
        self.x1, self.x2, self.y1, self.y2 = x, self.x1, y, self.y1
        return y

    def _cogging(self, joint):
        index, part = divmod(joint * self.COGGING_PER_RAD, 1.0)
        low, high = (self.COGGING_NM[(int(index) + i) % 8] for i in (0, 1))
        return low + part * (high - low)


class FaultMode:
    """PD with more damping after many incomplete samples in a row. It suits any joint."""

    ENTER_TICKS, LEAVE_TICKS = 50, 200

    def __init__(self, _config):
        self.bad_ticks = self.good_ticks = 0
        self.is_degraded = False

    def torque_nm(self, seen):
        is_complete, gains = seen.state == State.RUNNING, seen.gains
        self.bad_ticks = 0 if is_complete else self.bad_ticks + 1
        self.good_ticks = self.good_ticks + 1 if is_complete else 0
        if self.bad_ticks >= self.ENTER_TICKS:
            self.is_degraded = True
        elif self.good_ticks >= self.LEAVE_TICKS:
            self.is_degraded = False
        kd = gains.kd_nm_s_rad * (1.5 if self.is_degraded else 1.0)
        feedback = gains.kp_nm_rad * seen.error_rad + kd * seen.rate_rad_s
        return -(gains.gravity_nm_rad * seen.body.supported.sway_rad() + feedback)
