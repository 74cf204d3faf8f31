"""The dead band that keeps the integrators of two legs from working against each other (S35).

Both legs control one body. If their sensors disagree, no posture makes both errors zero, and the
integrators drift apart until a foot slips or a motor saturates. Errors within the sensors' stated
tolerance are therefore not integrated. With ideal sensors the band is empty, as with one leg.
"""

from math import fabs

from protocol.arithmetic.functions import ordered_sum
from protocol.robot.scenario import Scenario

MARGIN = 1.5
"""Allows for the twist of the legs under the difference of their proportional torques."""


def integral_dead_band_rad(scenario: Scenario) -> float:
    """Return the band of all leg boards, from the larger sum of one leg's angle offsets."""
    sheets = [[scenario.boards[board].sensors for board in leg] for leg in scenario.legs]
    return MARGIN * max(
        ordered_sum(fabs(sheet.imu_bias_rad) + fabs(sheet.encoder_offset_rad) for sheet in leg)
        for leg in sheets
    )
