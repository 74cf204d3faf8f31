"""The plans of a search that are no evidence, by the rule of `metrics.injected.rest`.

Such runs are still made, since they can fail, but their passes do not count.

The initial sideways velocity of two legs decays at once and loads no joint, so it does not count as
motion. Rest is therefore measured in a copy of the run without that velocity.
"""

from math import inf

from msgspec import structs

from decmesh.metrics.injected.rest import rests_through
from decmesh.tolerance.plans.faults import Plan
from protocol.robot.scenario import Scenario


def without_initial_velocity(scenario: Scenario) -> Scenario:
    """Return the scenario in which rest is measured."""
    if scenario.body is None:
        return scenario
    return structs.replace(scenario, body=structs.replace(scenario.body, initial_left_m_s=0.0))


def hits_only_holders(plan: Plan, scenario: Scenario) -> bool:
    """Return whether all faults of a plan are those of boards that hold a roll or yaw joint."""
    boards = [fault.target.boards for fault in plan.faults]
    return bool(boards) and all(each and each[0] in scenario.holders for each in boards)


def only_amplifies(plan: Plan, scenario: Scenario) -> bool:
    """Return whether any motion that a plan causes at rest grows from the settling of the soles."""
    disturbs = any(fault.target.traits.part.disturbs for fault in plan.faults)
    return scenario.has_two_legs and not disturbs


def has_rested(plan: Plan, moves_from: int | None, fault_free: int | None, tick_s: float) -> bool:
    """Return whether a robot rested until its faults were over, and they did not disturb it.

    `moves_from` and `fault_free` are the `first_motion_tick` of the run with and without them.
    """
    if moves_from is None:
        return True
    if not plan.ends:
        return False
    undisturbed = moves_from >= (inf if fault_free is None else fault_free)
    end_tick = max((fault.end_tick for fault in plan.faults), default=0)
    return undisturbed and rests_through(end_tick, moves_from, tick_s)
