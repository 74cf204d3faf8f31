"""Conversion between a push's force and direction, and the components in its command."""

from math import atan2, cos, degrees, hypot, radians, sin

from protocol.robot.events import Push, SidewaysPush

FORCE_DIGITS = 9
"""Components are rounded to a nanonewton, so that they do not depend on the C library."""


def directed_push(segment: int, force_n: float, direction_deg: float, ticks: int) -> Push:
    """Return the command for a push; 0° is forward and 90° to the left."""
    if direction_deg % 180.0 == 0.0:
        return Push(segment, -force_n if direction_deg % 360.0 else force_n, ticks)
    forward_n, left_n = (
        round(force_n * share(radians(direction_deg)), FORCE_DIGITS) + 0.0 for share in (cos, sin)
    )
    return SidewaysPush(segment, forward_n, ticks, left_n)


def force_and_direction(push: SidewaysPush) -> tuple[float, float]:
    """Return the force in N and the direction in degrees, as round numbers if these fit."""
    exact = hypot(push.force_n, push.left_n), degrees(atan2(push.left_n, push.force_n))
    rounded = round(exact[0], 6), round(exact[1], 6)
    return rounded if directed_push(push.link, *rounded, push.ticks) == push else exact
