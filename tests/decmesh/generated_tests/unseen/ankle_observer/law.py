"""Ankle law: PD with a momentum-based disturbance observer, limited by the size of the sole."""

from collections import deque
from math import isfinite

from decmesh import State

GRAVITY_M_S2 = 9.81
TOE_M = 0.19  # Usable sole ahead of the ankle.
HEEL_M = 0.055  # Usable sole behind the ankle.
DAMPING_S = 0.15  # Ratio of the derivative gain to the proportional gain.
OBSERVER_RAD_S = 1.0
MAX_DISTURBANCE_NM = 40.0
MAX_GAP_TICKS = 20
FRESH_STATES = (State.RUNNING, State.RECONSTRUCTING)


def clamp(value, low, high):
    return max(low, min(high, value))


class Observer:
    """Estimates the torque that explains the unpredicted change in angular momentum."""

    def __init__(self, tick_s):
        self.tick_s = tick_s
        self.disturbance_nm = 0.0
        self.last_momentum = None

    def pause(self):
        """Keep the estimate, but do not take a difference across missing samples."""
        self.last_momentum = None

    def update(self, momentum, known_nm):
        if self.last_momentum is not None:
            predicted = (known_nm + self.disturbance_nm) * self.tick_s
            surprise = momentum - self.last_momentum - predicted
            estimate_nm = self.disturbance_nm + OBSERVER_RAD_S * surprise
            self.disturbance_nm = clamp(estimate_nm, -MAX_DISTURBANCE_NM, MAX_DISTURBANCE_NM)
        self.last_momentum = momentum


class ObserverLaw:
    def __init__(self, config):
        self.limit_nm = config.gains.torque_limit_nm
        self.observer = Observer(config.tick_s)
        # Samples are one lumped delay old, so the observer needs the torque of that time.
        length = config.lumped_delay_ticks + 1
        self.sent_nm = deque([0.0] * length, maxlen=length)
        self.last_tick = None

    def torque_nm(self, seen):
        load = seen.body.supported
        weight_n = load.mass_kg * GRAVITY_M_S2
        gravity_nm = weight_n * load.x_m
        momentum = load.mass_kg * (load.y_m * load.x_m_s - load.x_m * load.y_m_s)
        if not isfinite(momentum + seen.error_rad + seen.rate_rad_s):
            self.observer.pause()
            return self.sent_nm[-1]

        if self.last_tick is None or seen.tick - self.last_tick > MAX_GAP_TICKS:
            self.observer.pause()
        self.last_tick = seen.tick
        if seen.state in FRESH_STATES:
            self.observer.update(momentum, gravity_nm + self.sent_nm[0])
        else:
            self.observer.pause()

        feedback_nm = seen.gains.kp_nm_rad * (seen.error_rad + DAMPING_S * seen.rate_rad_s)
        wanted_nm = -(gravity_nm + feedback_nm + self.observer.disturbance_nm)

        # A backward torque moves the centre of pressure towards the toes.
        backward_nm = min(self.limit_nm, weight_n * TOE_M)
        forward_nm = min(self.limit_nm, weight_n * HEEL_M)
        torque_nm = clamp(wanted_nm, -backward_nm, forward_nm)
        self.sent_nm.append(torque_nm)
        return torque_nm
