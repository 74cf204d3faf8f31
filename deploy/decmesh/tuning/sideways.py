"""The sideways test of a robot with two legs, whose linear model is only planar.

The fault-free robot follows its references in 3D, and is then pushed to each side. It is stable if
it stands and its sway decays. A short run decides this only if the decay is clear and the posture
has settled, because a knee that still bends makes the body less stable.
"""

from math import degrees, radians, sqrt

import numpy as np
from msgspec import structs

from decmesh.metrics.injected.fault_free import without_faults
from decmesh.metrics.posture.sideways_sway import peak_to_peak
from decmesh.metrics.posture.stance import sideways_lean_rad
from decmesh.recording.trajectory import Trajectory
from decmesh.stability.stability import SidewaysStability
from decmesh.tuning.cost import simulate
from decmesh.tuning.problems import run_problems
from module_agent.assembly import SANDBOXED, CustomParts
from protocol.robot.biped import LEGS
from protocol.robot.events import ReferenceChange, SidewaysPush
from protocol.robot.hardware import GRAVITY_M_S2
from protocol.robot.link_conditions import standing_links
from protocol.robot.scenario import LinkFaults, Scenario, ScenarioEvent

SPEED_SHARE = 0.02
"""A push changes the body's velocity by this share of sqrt(g * leg length)."""
PUSH_S, LEFT_AT_S, RIGHT_AT_S = 0.1, 1.0, 4.0
"""The pushes are timed from the last change of a reference."""
REFERENCES_MAX_S = 60.0
SHORT_S, LONG_S = 4.0, 24.0
"""The time for which the sway is observed from the last push on."""
SHORT_SHARE, LONG_SHARE = 0.35, 0.6
"""The sway has decayed if the last third of that time has this share of the first third's."""
REST_RAD = radians(0.03)
"""Sensor noise and friction sustain a sway of this size."""
SETTLED_RAD = radians(1.0)
"""The posture has settled if no joint's mean angle differs by more between the last two thirds."""


def sideways_stability(scenario: Scenario, custom: CustomParts = SANDBOXED) -> SidewaysStability:
    """Simulate the test with the scenario's own boards."""
    pushed = pushed_sideways(scenario)
    push_tick = pushed.events[-1].tick
    test = f"in a test with sideways pushes of {push_force_n(scenario):g} N for {PUSH_S:g} s"
    for observed_s, share in ((SHORT_S, SHORT_SHARE), (LONG_S, LONG_SHARE)):
        run = simulate(pushed, push_tick * scenario.run.tick_s + observed_s, custom)
        if problems := run_problems(run):
            return SidewaysStability(stable=False, basis=f"{test}, {problems[0]}")
        lean_rad = sideways_lean_rad(run, np.arange(push_tick, run.ticks))
        first, middle, last = peak_to_peak(lean_rad, 3)
        decays = last <= max(share * first, REST_RAD)
        is_clear = last <= max(middle, REST_RAD) and _has_settled(run, push_tick)
        if decays and is_clear:
            break
    sway = f"from {degrees(first):.2f}° to {degrees(last):.2f}° in {observed_s:g} s"
    if not decays:
        return SidewaysStability(stable=False, basis=f"{test}, the sway persisted: {sway}")
    if any(event not in pushed.events for event in _references(scenario)):
        return SidewaysStability(None, f"references after {REFERENCES_MAX_S:g} s are not analysed")
    if not _has_settled(run, push_tick):
        return SidewaysStability(None, f"undecided: {test}, the posture did not settle")
    return SidewaysStability(stable=True, basis=f"{test}, the sway went {sway}")


def _has_settled(run: Trajectory, push_tick: int) -> bool:
    _, middle, last = (part.mean(axis=0) for part in np.array_split(run.angles_rad[push_tick:], 3))
    return bool(np.abs(last - middle).max() <= SETTLED_RAD)


def _references(scenario: Scenario) -> list[ScenarioEvent]:
    return [event for event in scenario.events if isinstance(event.command, ReferenceChange)]


def push_force_n(scenario: Scenario) -> float:
    """Return the force of a modest push for a body of this mass and size, to two digits."""
    shank, thigh, _trunk = (scenario.boards[board].link for board in LEGS[0])
    mass_kg = sum(scenario.boards[board].link.mass_kg for leg in LEGS for board in leg)
    speed_m_s = SPEED_SHARE * sqrt(GRAVITY_M_S2 * (shank.length_m + thigh.length_m))
    return float(f"{mass_kg * speed_m_s / PUSH_S:.2g}")


def pushed_sideways(scenario: Scenario) -> Scenario:
    """Return the scenario with only its link delays and references, then a push to each side."""
    tick_s, force_n, trunk = scenario.run.tick_s, push_force_n(scenario), LEGS[0][-1]
    ticks = max(1, round(PUSH_S / tick_s))
    references = [each for each in _references(scenario) if each.tick * tick_s <= REFERENCES_MAX_S]
    start = max([0, *(each.tick for each in references)])
    pushes = (
        ScenarioEvent(start + round(at_s / tick_s), SidewaysPush(trunk, 0.0, ticks, left_n))
        for at_s, left_n in ((LEFT_AT_S, force_n), (RIGHT_AT_S, -force_n))
    )
    fault_free = without_faults(scenario)
    rig = structs.replace(fault_free.rig, late_plugs=())
    return structs.replace(
        fault_free, rig=rig, link_faults=_latencies(scenario), events=(*references, *pushes)
    )


def _latencies(scenario: Scenario) -> tuple[LinkFaults, ...]:
    """Return the lasting delay and jitter of the links, by which the roll reading is late."""
    return tuple(
        LinkFaults(*pair, {"delay_ticks": link.delay_ticks, "jitter_ticks": link.jitter_ticks})
        for pair, link in standing_links(scenario).items()
        if link.delay_ticks or link.jitter_ticks
    )
