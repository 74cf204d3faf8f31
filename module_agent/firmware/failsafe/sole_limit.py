"""The range of ankle torques that leaves the foot flat on the ground (S27)."""

from module_agent.firmware.body_view import BodySample
from protocol.robot.hardware import GRAVITY_M_S2, FootSpec

SOLE_SHARE = 0.98
"""The usable share of the sole while the vertical force is known."""
BLIND_SOLE_SHARE = 0.9
"""The same if only the weight is known."""


def sole_range_nm(sole: FootSpec, body: BodySample, plate_n: float | None) -> tuple[float, float]:
    """Return the lowest and the highest torque that the sole takes.

    The vertical force comes from the force plate, or else from the measured motion. It counts only
    up to the weight, because a larger force does not last.
    """
    weight_n = GRAVITY_M_S2 * body.supported.mass_kg
    if plate_n is not None and plate_n >= 0.0:  # False for NaN.
        force_n = (BLIND_SOLE_SHARE if body.dynamics is None else SOLE_SHARE) * min(
            plate_n, weight_n
        )
    elif body.dynamics is not None:
        force_n = SOLE_SHARE * min(max(body.dynamics.force_y_n, 0.0), weight_n)
    else:
        force_n = BLIND_SOLE_SHARE * weight_n
    return -force_n * sole.ahead_m, force_n * sole.behind_m
