"""The planar robots on which a robot with two legs is analysed and tuned.

Each has two copies of one leg, so it moves as the robot would if both legs were that one. For
equal legs this is the robot that `body.legs=1` gives. The holders are not part of it.
"""

from typing import assert_never

from msgspec import Struct
from msgspec.structs import replace

from decmesh.prediction.network.bus import without_bus
from decmesh.recording.legs import leg_scenario
from decmesh.scenario.two_legs.split import PER_TORQUE, SHARED
from protocol.robot.biped import PITCH_JOINTS, SEGMENTS, SIDES
from protocol.robot.event_properties import properties_of
from protocol.robot.events import Push, Wrench
from protocol.robot.scenario import BoardSettings, Scenario, ScenarioEvent

BOTH_LEGS = "both legs"


def planar_robots(scenario: Scenario) -> dict[str, Scenario]:
    """Return the robot of each leg by a name such as "the left leg", or one for equal legs.

    A scenario with one leg is returned as it is.
    """
    if not scenario.has_two_legs:
        return {BOTH_LEGS: scenario}
    left, right = (planar_robot(scenario, leg) for leg in range(len(SIDES)))
    return {BOTH_LEGS: left} if left == right else {"the left leg": left, "the right leg": right}


def fault_free_robots(scenario: Scenario) -> dict[str, Scenario]:
    """Return `planar_robots` for an analysis that ignores events."""
    return planar_robots(
        scenario if not scenario.has_two_legs else replace(scenario, events=(), leader_events=())
    )


def planar_robot(scenario: Scenario, leg: int) -> Scenario:
    """Return the robot with two copies of a leg; 0 is the left one. A bus becomes link delays."""
    half = leg_scenario(without_bus(scenario), leg)
    firmware = {joint.partition("_")[2]: path for joint, path in half.rig.firmware.items()}
    return replace(
        half,
        run=replace(half.run, engine="built-in"),
        rig=replace(half.rig, addresses={}, firmware=firmware, commands={}),
        boards=tuple(map(_doubled, half.boards, PITCH_JOINTS)),
        link_names=SEGMENTS,
        events=tuple(map(_on_both_legs, half.events)),
    )


def _on_both_legs(event: ScenarioEvent) -> ScenarioEvent:
    match force := properties_of(event.command).force:
        case None:
            return event
        case Wrench():
            return replace(event, command=force.scaled(2.0))
        case Push():
            return replace(event, command=replace(force, force_n=2.0 * force.force_n))
        case _:
            assert_never(force)


def _doubled(board: BoardSettings, joint: str) -> BoardSettings:
    gains = ("torque_limit_nm",) if board.servo.heard == "gains" else SHARED["servo"]
    integral = () if board.servo.heard == "gains" else ("ki_nm_rad_s",)
    estimators = board.estimators and _times(2.0, board.estimators, *SHARED["estimators"])
    per_torque = (key.replace("_deg", "_rad") for key in PER_TORQUE["estimators"])
    return replace(
        board,
        joint=joint,
        servo=_times(2.0, board.servo, *gains, *integral),
        link=_times(2.0, board.link, *SHARED["link"], "armature_kg_m2"),
        actuator=_times(2.0, board.actuator, "torque_rate_nm_s", "torque_step_nm"),
        passive=board.passive and _times(2.0, board.passive, *SHARED["unattended"]),
        friction_nm=2.0 * board.friction_nm,
        unattended=_times(2.0, board.unattended, *SHARED["unattended"]),
        sensors=_times(2.0, board.sensors, *SHARED["sensors"]),
        estimators=estimators and _times(0.5, estimators, *per_torque),
    )


def _times[SpecT: Struct](factor: float, spec: SpecT, *fields: str) -> SpecT:
    values = {name: getattr(spec, name) for name in fields}
    return replace(spec, **{name: factor * value for name, value in values.items() if value})
