"""Disturbance estimation and compensation (DEC) of one inverted pendulum on a tilting support.

The equations are those of a public DEC model of the ankle (angles in degrees, FS the support in
space, BS the body in space, J BS'' = m g h BS + T):

    u    = -(W_fg + S_g) BS - W_ff F + S_g FS + x_f     servo of BS - FS, gravity, tilt, torque
    y    = u through two first-order lags of tau each   in place of a delay
    T    = K_p y + K_d y'                               K_p = m g h, K_d = 0.3 m g h
    x_f' = (K_f T - x_f) / tau_f
    F'   = v + sqrt((v - l)^2 + a l^2) / 2 - sqrt((v + l)^2 + a l^2) / 2,    v = FS'

The last equation is a smooth dead band on the support's velocity. Slow tilts are not sensed, so
larger tilts are compensated better. It is the only nonlinear part. Within each state of a
pseudorandom ternary sequence, v is constant, so FS and F are linear in time. The rest is a linear
system, which is integrated exactly.
"""

from math import pi

import numpy as np
import scipy  # Submodules load on first use.

from decmesh.tabular.columns import Floats

MASS_KG, HEIGHT_M, INERTIA_KG_M2, G_M_S2 = 69.0, 0.93, 72.8, 9.81
"""The body's mass, CoM height and inertia about the ankle, and the acceleration of gravity."""
GRAVITY_WEIGHT, TILT_WEIGHT, SERVO_GAIN = 0.55, 0.25, 1.0
"""W_fg, W_ff, S_g."""
DAMPING_S = 0.3
"""K_d / K_p."""
LAG_S = 0.08
TORQUE_WEIGHT_DEG_NM, TORQUE_LAG_S = 0.1, 20.0
"""K_f, tau_f."""
THRESHOLD_DEG_S, SMOOTHNESS = 0.3, 0.05
"""l, a."""


def sensed_rate_deg_s(rate_deg_s: Floats) -> Floats:
    """Return the support's rate after the dead band."""
    soft = SMOOTHNESS * THRESHOLD_DEG_S**2
    above = np.sqrt((rate_deg_s - THRESHOLD_DEG_S) ** 2 + soft)
    below = np.sqrt((rate_deg_s + THRESHOLD_DEG_S) ** 2 + soft)
    return rate_deg_s + 0.5 * above - 0.5 * below


def pendulum_sway_deg(tilt_deg: Floats, step_s: float) -> Floats:
    """Return BS at each sample of a piecewise linear tilt, (S,)."""
    sensed_deg_s = sensed_rate_deg_s(np.diff(tilt_deg) / step_s)
    sensed_deg = np.concatenate([[0.0], np.cumsum(sensed_deg_s * step_s)])
    times_s = np.arange(len(tilt_deg)) * step_s
    _, sway_deg, _ = scipy.signal.lsim(_system(), np.column_stack([tilt_deg, sensed_deg]), times_s)
    return np.asarray(sway_deg, dtype=np.float64)


def _system() -> tuple[Floats, Floats, Floats, Floats]:
    """Return the linear system with the states BS, BS', u after one lag, y, x_f; inputs FS, F."""
    mgh_nm_deg = MASS_KG * G_M_S2 * HEIGHT_M * pi / 180.0
    inertia_kg_m2_deg = INERTIA_KG_M2 * pi / 180.0
    first_lag, second_lag = np.eye(5)[2], np.eye(5)[3]
    slope = (first_lag - second_lag) / LAG_S
    torque = mgh_nm_deg * (second_lag + DAMPING_S * slope)
    command = np.array([-(GRAVITY_WEIGHT + SERVO_GAIN), 0.0, 0.0, 0.0, 1.0])
    gravity = mgh_nm_deg * np.eye(5)[0]
    a = np.array(
        [
            np.eye(5)[1],
            (gravity + torque) / inertia_kg_m2_deg,
            (command - first_lag) / LAG_S,
            slope,
            (TORQUE_WEIGHT_DEG_NM * torque - np.eye(5)[4]) / TORQUE_LAG_S,
        ]
    )
    b = np.zeros((5, 2))
    b[2] = np.array([SERVO_GAIN, -TILT_WEIGHT]) / LAG_S
    return a, b, np.eye(5)[:1], np.zeros((1, 2))
