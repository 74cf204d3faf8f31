"""The sideways pushes that verify a robot with two legs, whose linear model is only planar."""

from math import sqrt

from msgspec import structs

from decmesh.metrics.injected.fault_free import without_faults
from protocol.robot.biped import LEGS
from protocol.robot.events import SidewaysPush
from protocol.robot.scenario import Scenario, ScenarioEvent

SPEED_SHARE = 0.02
"""A push changes the body's velocity by this share of sqrt(g * leg length)."""
GRAVITY_M_S2 = 9.81
PUSH_S, LEFT_AT_S, RIGHT_AT_S, PUSHED_RUN_S = 0.1, 1.0, 4.0, 8.0


def push_force_n(scenario: Scenario) -> float:
    """Return the force of a modest push for a body of this mass and size, to two digits."""
    shank, thigh, _trunk = (scenario.boards[board].link for board in LEGS[0])
    mass_kg = sum(scenario.boards[board].link.mass_kg for leg in LEGS for board in leg)
    speed_m_s = SPEED_SHARE * sqrt(GRAVITY_M_S2 * (shank.length_m + thigh.length_m))
    return float(f"{mass_kg * speed_m_s / PUSH_S:.2g}")


def pushed_sideways(scenario: Scenario) -> Scenario:
    """Return the fault-free scenario with a push on the trunk to each side as its only events."""
    tick_s, force_n, trunk = scenario.run.tick_s, push_force_n(scenario), LEGS[0][-1]
    ticks = max(1, round(PUSH_S / tick_s))
    events = tuple(
        ScenarioEvent(round(at_s / tick_s), SidewaysPush(trunk, 0.0, ticks, left_n))
        for at_s, left_n in ((LEFT_AT_S, force_n), (RIGHT_AT_S, -force_n))
    )
    return structs.replace(without_faults(scenario), events=events)
