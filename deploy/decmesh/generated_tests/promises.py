"""The user's limits that hold in every situation, and the tests that keep them.

A promise is an upper limit without a window on a joint's torque, its step or its speed. A test
keeps it unless its stimulus itself can break it:

1. It holds for the whole test if the built-in law needs at most `BUILT_IN_SHARE` of it there.
2. Otherwise it holds in the windows in which only the law causes that quantity. A push causes a
   speed, a load needs a torque, and a lost reading can switch the torque off.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from decmesh.generated_tests.plan import Limit
from decmesh.scenario.joint_terms import JointMeasure, is_joint_measure, parse_joint_measure
from decmesh.scenario.requirements import Requirement, parse_requirement
from protocol.robot.scenario import Scenario

TORQUE, TORQUE_STEP, SPEED = "torque_nm", "torque_step_nm", "speed_deg_s"
BUILT_IN_SHARE = 0.5
MEANING = "Your scenario promises this."
Window = tuple[float | None, float | None]
WHOLE_RUN: Window = None, None


class Promise(NamedTuple):
    """A requirement of the user's scenario, and its measure."""

    requirement: Requirement
    measure: JointMeasure


def promises_of(scenario: Scenario) -> list[Promise]:
    """Return the promises among a scenario's requirements."""
    limits = (each for each in map(parse_requirement, scenario.requirements) if each.is_upper_limit)
    of_joints = (each for each in limits if each.sides is None and is_joint_measure(each.measure))
    return [
        Promise(each, measure)
        for each in of_joints
        if (measure := parse_joint_measure(each.measure)).quantity in (TORQUE, TORQUE_STEP, SPEED)
        and not measure.has_window
    ]


def kept_promises(
    promises: Iterable[Promise],
    built_in: Mapping[str, float | None],
    own_windows: Mapping[str, Sequence[Window]],
) -> Iterator[Limit]:
    """Yield a test's limits, given the built-in law's values and the windows of rule 2."""
    for requirement, measure in promises:
        needed = built_in[requirement.measure]
        is_easy = needed is not None and needed <= BUILT_IN_SHARE * requirement.limit
        for start_s, end_s in [WHOLE_RUN] if is_easy else own_windows.get(measure.quantity, ()):
            name = str(measure._replace(start_s=start_s, end_s=end_s))
            yield Limit(str(requirement._replace(measure=name)), MEANING)
