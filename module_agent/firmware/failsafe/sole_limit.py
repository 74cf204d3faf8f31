"""The range of ankle torques that leaves the foot flat on the ground (S27)."""

from module_agent.firmware.sensing.body_view import BodySample
from protocol.robot.hardware import GRAVITY_M_S2, FootSpec

SOLE_SHARE = 0.98
"""The usable share of the sole while all boards measure the body's motion."""
DEGRADED_SOLE_SHARE = 0.9
"""The same while they do not. The vertical force then changes in ways that no board expects."""


def sole_range_nm(sole: FootSpec, body: BodySample, plate_n: float | None) -> tuple[float, float]:
    """Return the lowest and the highest torque that the sole takes.

    The vertical force comes from the force plate, or else from the measured motion. It counts only
    up to the weight, because a larger force does not last.
    """
    weight_n = GRAVITY_M_S2 * body.supported.mass_kg
    if plate_n is not None and plate_n >= 0.0:  # False for NaN.
        force_n = plate_n
    else:
        force_n = weight_n if body.dynamics is None else max(body.dynamics.force_y_n, 0.0)
    share = DEGRADED_SOLE_SHARE if body.dynamics is None else SOLE_SHARE
    force_n = share * min(force_n, weight_n)
    return -force_n * sole.ahead_m, force_n * sole.behind_m
