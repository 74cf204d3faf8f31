"""Bodies with segments that point downwards by design, such as arms.

`lean_deg` is the largest segment angle from the vertical. For such a body it is near 180° however
well the robot stands, so tables show it only on request.
"""

from math import pi, remainder, tau

from protocol.robot.scenario import Controls, Scenario
from protocol.robot.structure import GROUND


def has_hanging_segments(scenario: Scenario) -> bool:
    """Return whether the initial references command any segment to point below the horizontal."""
    return any(
        abs(_commanded_rad(scenario, board)) > pi / 2.0 for board in range(len(scenario.boards))
    )


def _commanded_rad(scenario: Scenario, board: int) -> float:
    """Return the commanded angle of a segment from the vertical. A body sway stands in for it."""
    angle_rad = scenario.boards[board].reference_rad
    while scenario.boards[board].controls == Controls.JOINT_ANGLE:
        if (board := scenario.structure.parents[board]) == GROUND:
            break
        angle_rad += scenario.boards[board].reference_rad
    return remainder(angle_rad, tau)
