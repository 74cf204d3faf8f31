"""Disturbance estimation and compensation (DEC) of one inverted pendulum on a support that tilts.

The equations are those of a public DEC model of the ankle (angles in degrees, FS the support in
space, BS the body in space, J BS'' = m g h BS + T):

    u    = -(W_fg + S_g) BS - W_ff F + S_g FS + x_f     servo of BS - FS, gravity, tilt, torque
    y    = u through two first-order lags of tau each   in place of a delay
    T    = K_p y + K_d y'                               K_p = m g h, K_d = 0.3 m g h
    x_f' = (K_f T - x_f) / tau_f
    F'   = v + sqrt((v - l)^2 + a l^2) / 2 - sqrt((v + l)^2 + a l^2) / 2,    v = FS'

The last is a smooth dead band of the support's velocity: slow tilts are not felt, and so larger
ones are compensated better. That is the only part that is not linear. While v is constant, as it is
in each state of a pseudorandom ternary sequence, FS and F go straight, and the rest is a linear
system that is integrated exactly.
"""

from math import pi

import numpy as np
import scipy  # Its parts are loaded when they are used.

from decmesh.tabular.columns import Floats

MASS_KG, HEIGHT_M, INERTIA_KG_M2, G_M_S2 = 69.0, 0.93, 72.8, 9.81
"""Of the body about the ankle."""
GRAVITY_WEIGHT, TILT_WEIGHT, SERVO_GAIN = 0.55, 0.25, 1.0
"""W_fg, W_ff, S_g."""
DAMPING_S = 0.3
"""K_d / K_p."""
LAG_S = 0.08
TORQUE_WEIGHT_DEG_NM, TORQUE_LAG_S = 0.1, 20.0
"""K_f, tau_f."""
THRESHOLD_DEG_S, SMOOTHNESS = 0.3, 0.05
"""l, a."""


def felt_rate_deg_s(rate_deg_s: Floats) -> Floats:
    """What passes the dead band of a support's rate."""
    soft = SMOOTHNESS * THRESHOLD_DEG_S**2
    above = np.sqrt((rate_deg_s - THRESHOLD_DEG_S) ** 2 + soft)
    below = np.sqrt((rate_deg_s + THRESHOLD_DEG_S) ** 2 + soft)
    return rate_deg_s + 0.5 * above - 0.5 * below


def pendulum_sway_deg(tilt_deg: Floats, step_s: float) -> Floats:
    """BS at each of the times of a tilt that goes straight from one to the next, (S,)."""
    felt_deg_s = felt_rate_deg_s(np.diff(tilt_deg) / step_s)
    felt_deg = np.concatenate([[0.0], np.cumsum(felt_deg_s * step_s)])
    times_s = np.arange(len(tilt_deg)) * step_s
    _, sway_deg, _ = scipy.signal.lsim(_system(), np.column_stack([tilt_deg, felt_deg]), times_s)
    return np.asarray(sway_deg, dtype=np.float64)


def _system() -> tuple[Floats, Floats, Floats, Floats]:
    """The linear part: states BS, BS', u through one lag, y, x_f; inputs FS and F."""
    mgh_nm_deg = MASS_KG * G_M_S2 * HEIGHT_M * pi / 180.0
    inertia_kg_m2_deg = INERTIA_KG_M2 * pi / 180.0
    once, twice = np.eye(5)[2], np.eye(5)[3]
    slope = (once - twice) / LAG_S
    torque = mgh_nm_deg * (twice + DAMPING_S * slope)
    command = np.array([-(GRAVITY_WEIGHT + SERVO_GAIN), 0.0, 0.0, 0.0, 1.0])
    gravity = mgh_nm_deg * np.eye(5)[0]
    a = np.array(
        [
            np.eye(5)[1],
            (gravity + torque) / inertia_kg_m2_deg,
            (command - once) / LAG_S,
            slope,
            (TORQUE_WEIGHT_DEG_NM * torque - np.eye(5)[4]) / TORQUE_LAG_S,
        ]
    )
    b = np.zeros((5, 2))
    b[2] = np.array([SERVO_GAIN, -TILT_WEIGHT]) / LAG_S
    return a, b, np.eye(5)[:1], np.zeros((1, 2))
