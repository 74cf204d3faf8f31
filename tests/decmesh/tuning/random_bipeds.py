"""Random variants of `biped`, of which many are unstable sideways."""

from math import atan2, cos, degrees, radians, sin
from random import Random

SHANK_KG_M, THIGH_KG_M = 6 * 0.21 + 36 * 0.38, 11 * 0.22 + 25 * 0.38
"""The moments of the masses that each segment of `biped` carries."""


def bent(knee_deg):
    """Return the settings for a fault-free start with the centre of mass above the ankles."""
    rad = radians(knee_deg)
    shank_deg = degrees(atan2(THIGH_KG_M * sin(rad), SHANK_KG_M + THIGH_KG_M * cos(rad)))
    return [
        "event=[]",
        f"board.ankle.initial_deg={shank_deg:.2f}",
        f"board.knee.initial_deg={shank_deg - knee_deg:.2f}",
        "board.hip.initial_deg=0",
        f"board.knee.reference_deg={-knee_deg}",
    ]


def random_settings(seed):
    """Vary the knee angle, the stance width, the delay and the gains."""
    random = Random(seed)
    gain = random.choice([0.0, random.uniform(0, 1), random.uniform(1, 4)])
    return [
        *bent(random.randint(0, 60)),
        f"body.stance_width_m={random.uniform(0.12, 0.32):.3f}",
        f"board.knee.lumped_delay_ms={random.randint(4, 20)}",
        f"board.knee.servo.g_servo={random.uniform(0.9, 1.5):.2f}",
        f"board.knee.servo.kd_s={random.uniform(0.04, 0.09):.3f}",
        f"body.sideways_gain={gain:.2f}",
        f"body.sideways_kd_s={random.choice([0.05, 0.4]) * random.random():.3f}",
    ]
