"""The steps from a robot's model to the text of its scenario."""

import tomllib
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from decmesh.bodies.holder_damping import quiet_damping
from decmesh.bodies.robot_import import choice, diagnostics
from decmesh.bodies.robot_import.chain import SagittalChain
from decmesh.bodies.robot_import.comparison import (
    Comparison,
    RestingBody,
    compare_totals,
    stance_of,
)
from decmesh.bodies.robot_import.mechanism import mechanism_changes
from decmesh.bodies.robot_import.model import RobotError, RobotModel
from decmesh.bodies.robot_import.pose import pose_notes, with_pose, with_standing_motors
from decmesh.bodies.robot_import.posture import standing_posture
from decmesh.bodies.robot_import.scenario import (
    StandingRobot,
    scenario,
    simplifications,
    standing_robot,
)
from decmesh.bodies.robot_import.symmetry import unequal_motors, unequal_soles
from decmesh.bodies.robot_import.two_legs.body_text import (
    Others,
    body_text,
    leg_notes,
    leg_warnings,
)
from decmesh.bodies.robot_import.two_legs.joints import (
    TO_PLANAR,
    leg_chain,
    select_legs,
    with_default_rotors,
)
from decmesh.bodies.robot_import.two_legs.reference_pose import posed
from decmesh.prediction.loop.parts import Parts
from decmesh.scenario.load import resolved
from decmesh.scenario.messages.body_notes import body_notes
from decmesh.scenario.problems import problems_of, without_fix
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.two_legs.holders import default_rotor_kg_m2
from protocol.robot.scenario import Scenario, ScenarioError

BOTH_LEGS_ALIKE = (
    "both legs are merged, so every verdict assumes that they fail alike; --legs 2 imports each leg"
)


class Conversion(NamedTuple):
    """An imported robot, with a report of its differences from the source."""

    robot: StandingRobot
    text: str
    """The scenario file."""
    notes: list[str]
    """The notes, followed by the warnings."""
    warnings: list[str]
    stance: RestingBody
    comparison: Comparison
    leaning_text: str
    """The scenario that starts from the test lean. Without a requested pose, it equals `text`."""
    changes: tuple[str, ...]
    """The changes to the mechanism."""


def convert(
    model: RobotModel,
    source: str,
    joints: Sequence[str] | None = None,
    delay_ms: float | None = None,
    parts: Parts = "ideal",
    *,
    knee_bend_deg: float | None = None,
) -> Conversion:
    """Convert a model from the file named `source`. Raises `RobotError`."""
    chain, conflicts = (
        choice.detect_chain(model) if joints is None else (choice.named_chain(model, joints), [])
    )
    model, chain = with_standing_motors(model, chain, knee_bend_deg)
    chain = with_pose(model, chain, knee_bend_deg)
    notes = [*conflicts, *diagnostics.import_notes(model, chain)]
    notes += [BOTH_LEGS_ALIKE] if model.legs else []
    remarks = (notes, list(unequal_motors(chain)))
    return _conversion(model, chain, standing_robot(chain, delay_ms), source, parts, remarks)


def convert_two_legs(
    model: RobotModel,
    source: str,
    joints: Sequence[str] | None = None,
    delay_ms: float | None = None,
    parts: Parts = "ideal",
    *,
    others: Others = "boards",
    knee_bend_deg: float | None = None,
) -> Conversion:
    """Convert a biped with both of its legs, as `convert` does. Raises `RobotError`."""
    model, chain = with_standing_motors(model, leg_chain(model, joints), knee_bend_deg)
    legs = select_legs(model, [segment.joints[0].name for segment in chain.segments])
    body, chain = posed(model, legs), with_pose(model, legs.chain, knee_bend_deg)
    robot = standing_robot(chain, delay_ms, two_legs=True)
    assert robot.sole is not None
    sole = robot.sole.extent
    notes = [
        *leg_notes(legs, body, sole, others),
        *diagnostics.import_notes(model, chain, legs.holders),
    ]
    warnings = list(leg_warnings(model, legs, body, sole))
    changes = tuple(mechanism_changes(model, chain, legs.holders if others == "boards" else ()))
    planar = scenario(robot, source, [])
    draft = _resolved(planar + body_text(legs, body, sole, others, {}))
    assert draft.body is not None
    warnings += body_notes(draft)
    legs, rotor_notes = with_default_rotors(legs, default_rotor_kg_m2(draft.body))
    notes += rotor_notes
    damping = quiet_damping(lambda kd: _resolved(planar + body_text(legs, body, sole, others, kd)))
    if damping:
        notes.append(f"K_d lowered, to avoid chatter with typical parts: {', '.join(damping)}")
    result = _conversion(model, chain, robot, source, parts, (notes, warnings))
    table = body_text(legs, body, sole, others, damping)
    return result._replace(
        text=f"{result.text}\n{table}",
        leaning_text=f"{result.leaning_text}\n{table}",
        changes=changes,
    )


def _resolved(text: str) -> Scenario:
    try:
        return resolved(WrittenScenario(Path("robot"), tomllib.loads(text), []))
    except ScenarioError as error:
        problem = without_fix(problems_of(error)[0].within("robot"))
        raise RobotError(f"{problem}; check the value in the file, or {TO_PLANAR}") from error


def _conversion(
    model: RobotModel,
    chain: SagittalChain,
    robot: StandingRobot,
    source: str,
    parts: Parts,
    remarks: tuple[list[str], list[str]],
) -> Conversion:
    """Return the planar scenario. `remarks` are the first notes and the first warnings."""
    notes = [*remarks[0], *pose_notes(model, chain, robot.posture), *simplifications(chain)]
    notes += [] if robot.sole is None else [robot.sole.note]
    notes += robot.notes
    # The source's legs are in their zero pose, so the comparison omits a requested pose.
    unposed = robot._replace(posture=standing_posture(robot.chain._replace(pose=None)))
    stance = stance_of(scenario(unposed, source, []))
    comparison = compare_totals(model, chain, stance)
    warnings = [
        *remarks[1],
        *unequal_soles(model, chain),
        *diagnostics.import_warnings(model, chain),
    ]
    warnings += [*comparison.warnings(), *robot.warnings]
    notes += [f"Warning: {warning}" for warning in warnings]
    text = scenario(robot._replace(leans=chain.pose is None), source, notes, parts)
    leaning, changes = scenario(robot, source, notes, parts), tuple(mechanism_changes(model, chain))
    return Conversion(robot, text, notes, warnings, stance, comparison, leaning, changes)
