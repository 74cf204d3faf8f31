"""The leak that keeps the integrators of two legs from working against each other (S35).

Both legs control one body. If their sensors disagree, no posture makes both errors zero, and the
integrators drift apart until a foot slips or a motor saturates. Each integral therefore leaks, but
no faster than an error within the sensors' stated tolerance fills it. That tolerance also bounds
the error that remains under a load. With ideal sensors nothing leaks, as with one leg.
"""

from math import fabs

from protocol.arithmetic.functions import ordered_sum
from protocol.robot.scenario import Scenario

LEAK_PER_S = 0.5
MARGIN = 5.0
"""Allows for the errors while the two elections have different winners. 2 is not enough."""


def integral_leak_rad(scenario: Scenario) -> float:
    """Return the largest leak of all leg boards, from the larger sum of one leg's angle offsets."""
    sheets = [[scenario.boards[board].sensors for board in leg] for leg in scenario.legs]
    return MARGIN * max(
        ordered_sum(fabs(sheet.imu_bias_rad) + fabs(sheet.encoder_offset_rad) for sheet in leg)
        for leg in sheets
    )


def leak_rad(integral_rad_s: float, largest_rad: float) -> float:
    """Return the amount to subtract from the error before it is integrated."""
    return min(max(LEAK_PER_S * integral_rad_s, -largest_rad), largest_rad)
