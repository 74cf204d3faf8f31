"""The sole of an imported robot: from its feet's collision shapes, or else from its size."""

from typing import NamedTuple

from deploy.robot_import.chain import SagittalChain
from protocol.robot.hardware import FootSheet
from protocol.robot.scenario import Scenario
from protocol.robot.sole import plausible_sole

FLAT_M = 0.005
"""Points up to this far above the lowest one belong to the sole."""
EXTENT_MIN_M = 0.001
"""A sole must reach at least this far to both sides of the ankle."""


class Sole(NamedTuple):
    """A sole and its origin."""

    extent: FootSheet
    remark: str
    """An import note that gives the extent and its origin."""


def sole_of(chain: SagittalChain, scenario: Scenario) -> Sole:
    """Return the model's sole if a robot can stand on it, else the plausible one."""
    measured = _measured(chain)
    if measured is not None and min(measured.ahead_m, measured.behind_m) >= EXTENT_MIN_M:
        return Sole(measured, f"sole from the collision shapes of the feet: {_extent(measured)}")
    plausible = plausible_sole(scenario.boards)
    reason = (
        "the feet have no primitive collision shapes"
        if measured is None
        else f"the model's sole ({_extent(measured)}) does not extend to both sides of the joint"
    )
    return Sole(plausible, f"sole assumed from the body's size: {_extent(plausible)}; {reason}")


def _measured(chain: SagittalChain) -> FootSheet | None:
    points = [point for body in chain.feet for point in body.contacts]
    if not points:
        return None
    ground_m = min(point.up_m for point in points)
    ankle_m = chain.links[0].joints[0].place.forward_m
    along_m = [point.forward_m - ankle_m for point in points if point.up_m <= ground_m + FLAT_M]
    # Adding 0.0 turns a negative zero into zero.
    return FootSheet(round(max(along_m), 4) + 0.0, round(-min(along_m), 4) + 0.0)


def _extent(sole: FootSheet) -> str:
    return f"{sole.ahead_m:g} m ahead, {sole.behind_m:g} m behind"
