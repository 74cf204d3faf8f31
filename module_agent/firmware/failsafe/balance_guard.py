"""Extra feedback that keeps the body over its sole after a fault (S34).

The capture point is the centre of mass plus its velocity times sqrt(h / g). Once it has left the
sole, no ankle torque can stop the fall. The paper's servo does not know this: it overshoots, and a
disabled ankle holds whatever lean it has. That is enough for the motion that the gains were chosen
for, but a fault leaves the body in another state, and the heel is only about 3.5° away.

1. The guard adds a torque in proportion to the distance of the capture point from a zone around
   the reference. Inside the zone, the servo acts alone.
2. A dead-reckoned sway can be wrong by degrees, so it is no basis for a quick move towards the
   nearer edge. When dead reckoning begins, the goal stays at the present lean if that is towards
   the middle of the sole, and then returns to the reference slowly.
"""

from protocol.robot.hardware import FootSpec

ALERT_BEHIND, ALERT_AHEAD = 0.45, 0.75
"""The shares of the sole beyond which a capture point alerts the board."""
ZONE_BEHIND, ZONE_AHEAD = 0.2, 0.35
"""The shares of the sole by which the zone extends beyond the reference and the ankle."""
LEAN_SHARE = 0.6
"""The largest kept lean, as a share of the way from the ankle to the middle of the sole."""
LEAN_S = 3.0
"""The time in which the goal returns to the reference."""


def is_near_edge(sole: FootSpec, capture_m: float) -> bool:
    """Return whether a capture point is further out than a body without faults needs."""
    return capture_m < -ALERT_BEHIND * sole.behind_m or capture_m > ALERT_AHEAD * sole.ahead_m


def excess_m(sole: FootSpec, capture_m: float, reference_m: float) -> float:
    """Return the distance by which a capture point is ahead of the zone; negative: behind it."""
    low_m = min(reference_m, 0.0) - ZONE_BEHIND * sole.behind_m
    high_m = max(reference_m, 0.0) + ZONE_AHEAD * sole.ahead_m
    return capture_m - min(max(capture_m, low_m), high_m)


def kept_lean_m(sole: FootSpec, start_m: float, reference_m: float, reckoned_s: float) -> float:
    """Return the goal's distance from the reference, given where dead reckoning began."""
    way_m = LEAN_SHARE * 0.5 * (sole.ahead_m - sole.behind_m) - reference_m
    lean_m = min(max(start_m - reference_m, min(way_m, 0.0)), max(way_m, 0.0))
    return max(1.0 - reckoned_s / LEAN_S, 0.0) * lean_m
