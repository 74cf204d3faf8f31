"""The state of a free foot, as the plant records it."""

from typing import NamedTuple


class FootState(NamedTuple):
    """A free foot at the start of a tick. Positions are in space, from the ankle's initial one."""

    tilt_rad: float = 0.0
    """Angle from the horizontal, positive with the toes down."""
    tilt_rad_s: float = 0.0
    forward_m: float = 0.0
    """Horizontal position of the ankle."""
    up_m: float = 0.0
    """Vertical position of the ankle."""
    slip_m: float = 0.0
    """Displacement of the ankle along the support."""
    force_n: float = 0.0
    """Ground reaction normal to the support."""
    shear_n: float = 0.0
    """Ground reaction along the support, forward positive."""
    cop_m: float = 0.0
    """Centre of pressure along the support, forward of the ankle; 0 without contact."""
