"""The visible shapes of a robot file, placed on the body that was imported from it."""

from contextlib import suppress
from math import dist, inf
from pathlib import Path

from decmesh.bodies.robot_import.axes import Axis
from decmesh.bodies.robot_import.compiled import compile_robot
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.model import RobotError, RobotModel, read
from decmesh.bodies.robot_import.source import file_text
from decmesh.bodies.robot_import.two_legs.joints import Legs, select_legs
from decmesh.bodies.robot_import.two_legs.reference_pose import placed_bodies, posed
from decmesh.bodies.robot_import.visuals import visual_shapes
from decmesh.bodies.shapes import TRUNK, Shape
from decmesh.scenario.problems import without_fix
from protocol.robot.biped import SIDES, Biped

SAME_SHARE, SIMILAR_SHARE = 0.002, 0.04
"""Distances between hinges, by the hip's height: of one file, and of two files of one robot."""
FORWARD_AXES: tuple[Axis, ...] = ("x", "-x", "y", "-y")
"""The values of `import --forward` that are tried if the detected direction does not fit."""
OTHER_ROBOT = "name the file from which the scenario was imported, or omit --meshes"


def robot_shapes(file: Path, body: Biped) -> tuple[list[Shape], list[str]]:
    """Return the shapes in the reference pose, and the meshes that could not be read.

    Raises OSError, or `RobotError` if the file is invalid or describes another robot.
    """
    text = file_text(file)
    model, legs = _matching_model(text, file.parent, body)
    assert model.geometry is not None
    robot = compile_robot(text, file.parent, DiagnosticGroups(), DiagnosticGroups())
    shapes, missing = visual_shapes(text, file.parent, robot)
    bodies, placed = placed_bodies(model, legs), []
    for shape in (shape for shape in shapes if int(shape.part) in bodies):
        joint, turn, shift_m = bodies[int(shape.part)]
        turn = turn @ model.geometry.turn
        centre_m = turn @ shape.centre_m + shift_m
        placed.append(
            shape._replace(part=joint or TRUNK, centre_m=centre_m, turn=turn @ shape.turn)
        )
    if not placed or (missing and all(shape.mesh is None for shape in placed)):
        cause = (
            f"no mesh was found as binary STL or OBJ, such as {missing[0]}"
            if missing
            else "the file has no shapes"
        )
        raise RobotError(
            f"{cause}; copy the meshes to where the file expects them, or omit --meshes"
        )
    return placed, missing


def _matching_model(text: str, folder: Path, body: Biped) -> tuple[RobotModel, Legs]:
    model = read(text, folder=folder)
    try:
        legs = select_legs(model, None)
    except RobotError as error:
        raise RobotError(f"{without_fix(error)}; {OTHER_ROBOT}") from error
    fits = [(_mismatch(model, legs, body), model, legs)]
    for forward in FORWARD_AXES if fits[0][0][0] > SAME_SHARE else ():
        with suppress(RobotError):
            model = read(text, forward, folder=folder)
            legs = select_legs(model, None)
            fits.append((_mismatch(model, legs, body), model, legs))
    (share, _), model, legs = min(fits, key=lambda fit: fit[0][0])
    if share > SIMILAR_SHARE:
        raise RobotError(f"{fits[0][0][1]}; {OTHER_ROBOT}")
    return model, legs


def _mismatch(model: RobotModel, legs: Legs, body: Biped) -> tuple[float, str]:
    """Return the largest distance between the hinges or feet of a file and a body, and its text."""
    distances_m = {}
    for side, leg, hinges in zip(SIDES, body.legs, posed(model, legs).legs, strict=True):
        names = [f"{side}_{name}" for name in hinges]
        if names != [hinge.joint for hinge in leg.hinges]:
            return inf, f"its joints {', '.join(names)} are not those of the recorded robot"
        for recorded, hinge in zip(leg.hinges, hinges.values(), strict=True):
            distances_m[recorded.joint] = dist(recorded.anchor_m, hinge.anchor_m)
        if recorded.part and hinge.part:
            distances_m[f"{side} foot"] = dist(recorded.part.com_m, hinge.part.com_m)
    name = max(distances_m, key=distances_m.__getitem__)
    share = distances_m[name] / body.legs[0].hinge("left_hip").anchor_m[2]
    return share, f"its {name} is {distances_m[name]:.3f} m from that of the recorded robot"
