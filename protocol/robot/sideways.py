"""The gains with which the knees of two legs compensate gravity in the frontal plane (S37).

A bent leg shortens under load, so the body can roll although its roll joints are held. The knees
oppose that by shifting a force F from one foot to the other:

    F = clip(m g h (gain * roll + kd_s * roll rate) / w, ± m g / 2)
    torque = ± F l sin(-knee angle / 2)          + right knee, - left knee

m and h are the body's mass and the height of its centre, w is the distance between the ankles, and
l is the mean length of shank and thigh.
"""

from typing import NamedTuple

from protocol.arithmetic.functions import ordered_sum
from protocol.robot.biped import ANKLES, CHAIN_JOINTS, KNEES
from protocol.robot.hardware import GRAVITY_M_S2
from protocol.robot.scenario import Scenario


class SidewaysGains(NamedTuple):
    """The gains and the limit of ± F l. The gains of the left knee are negative."""

    kp_nm_rad: float = 0.0
    kd_nm_s_rad: float = 0.0
    limit_nm: float = 0.0


def sideways_gains(scenario: Scenario, board: int) -> SidewaysGains:
    """Return a board's gains. They are 0 except in the knees of two legs that stand apart."""
    body = scenario.body
    if body is None or board not in KNEES or not body.sideways_gain:
        return SidewaysGains()
    left_m, right_m = (
        leg.hinge(CHAIN_JOINTS[ankle]).anchor_m[1]
        for leg, ankle in zip(body.legs, ANKLES, strict=True)
    )
    if left_m == right_m:
        return SidewaysGains()
    parts = body.parts
    weight_n = GRAVITY_M_S2 * ordered_sum(part.mass_kg for part in parts)
    load_nm_rad = GRAVITY_M_S2 * ordered_sum(part.mass_kg * part.com_m[2] for part in parts)
    shank, thigh = scenario.boards[board - 1].link, scenario.boards[board].link
    lever_m = 0.5 * (shank.length_m + thigh.length_m)
    sign = -1.0 if board == KNEES[0] else 1.0
    unit_nm_rad = sign * load_nm_rad * lever_m / (left_m - right_m)
    return SidewaysGains(
        body.sideways_gain * unit_nm_rad, body.sideways_kd_s * unit_nm_rad, 0.5 * weight_n * lever_m
    )
