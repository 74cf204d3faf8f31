"""The range of ankle torques that leaves the foot flat on the ground (S27)."""

from module_agent.firmware.sensing.body_view import BodySample
from protocol.robot.hardware import GRAVITY_M_S2, FootSpec

SOLE_SHARE = 0.98
"""The usable share of the sole while all boards measure the body's motion."""
DEGRADED_SOLE_SHARE = 0.9
"""The same while they do not. The vertical force then changes in ways that no board expects."""
DIP_MARGIN = 0.3
"""An alert board expects a force below the weight to fall further, by this share of the gap."""


def sole_range_nm(
    sole: FootSpec, body: BodySample, plate_n: float | None, *, degraded: bool, alert: bool
) -> tuple[float, float]:
    """Return the lowest and the highest torque that the sole takes.

    The vertical force comes from the force plate, or else from the measured motion. It counts only
    up to the weight, because a larger force does not last.
    """
    weight_n = GRAVITY_M_S2 * body.supported.mass_kg
    if plate_n is not None and plate_n >= 0.0:  # False for NaN.
        force_n = plate_n
    else:
        force_n = weight_n if body.dynamics is None else max(body.dynamics.force_y_n, 0.0)
    if alert:
        force_n = max(force_n - DIP_MARGIN * (weight_n - force_n), 0.0)
    force_n = (DEGRADED_SOLE_SHARE if degraded else SOLE_SHARE) * min(force_n, weight_n)
    return -force_n * sole.ahead_m, force_n * sole.behind_m
