"""The plausible sole for a body's size, from human proportions.

A foot is 0.152 of the stature long (Drillis and Contini, in Winter's figure 4.1), and the segments
of Winter's table put the centre of mass 0.56 of the stature above the ankle. The sole is therefore
0.27 of that height long. The ankle is placed at 23 % of the sole, measured from the heel.
"""

from collections.abc import Sequence

from protocol.arithmetic.functions import ordered_sum
from protocol.robot.hardware import FootSpec
from protocol.robot.scenario import BoardSettings, structure_of

AHEAD_PER_COM_HEIGHT = 0.21
BEHIND_PER_COM_HEIGHT = 0.063
COM_HEIGHT_MIN_M = 0.01
"""Lower bound, so that a body with its mass at or below the ankle still gets a valid sole."""


def sole_for_height(com_height_m: float) -> FootSpec:
    """Return the sole, to three digits, for an upright centre of mass this far above the ankle."""
    height_m = max(com_height_m, COM_HEIGHT_MIN_M)
    return FootSpec(
        ahead_m=float(f"{AHEAD_PER_COM_HEIGHT * height_m:.3g}"),
        behind_m=float(f"{BEHIND_PER_COM_HEIGHT * height_m:.3g}"),
    )


def upright_com_height_m(boards: Sequence[BoardSettings]) -> float:
    """Return the height of the centre of mass above the ankle with all segments upright."""
    masses_kg = [board.link.mass_kg for board in boards]
    above_kg = structure_of(boards).sums_above(masses_kg)
    moment_kg_m = ordered_sum(
        board.link.mass_kg * board.link.com_m + carried_kg * board.link.length_m
        for board, carried_kg in zip(boards, above_kg, strict=True)
    )
    return moment_kg_m / ordered_sum(masses_kg)


def plausible_sole(boards: Sequence[BoardSettings]) -> FootSpec:
    """Return the sole of a human whose centre of mass is as high as this body's."""
    return sole_for_height(upright_com_height_m(boards))
