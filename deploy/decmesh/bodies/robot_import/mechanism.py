"""The changes to a robot's mechanism, which qualify the verdict on its import."""

from collections.abc import Iterator, Sequence
from math import acos, degrees

from decmesh.bodies.robot_import.chain import SagittalChain, path_to_world
from decmesh.bodies.robot_import.choice import floating_base
from decmesh.bodies.robot_import.diagnostics import TILT_DEG
from decmesh.bodies.robot_import.model import ModelJoint, RobotModel


def mechanism_changes(
    model: RobotModel, chain: SagittalChain, holders: Sequence[ModelJoint] = ()
) -> Iterator[str]:
    """Yield a short phrase for each kind of change. The import's notes name the joints."""
    moving = [joint for segment in chain.segments for joint in segment.joints]
    tilt_deg = max(degrees(acos(min(abs(joint.leans), 1.0))) for joint in moving)
    if tilt_deg >= TILT_DEG:
        yield f"pitch axes inclined by up to {tilt_deg:.0f}° made lateral"
    if model.has_loops:
        yield "closed chains opened"
    if model.has_couplings:
        yield "joint couplings dropped"
    root, base = path_to_world(model, moving[0].body)[-1], floating_base(model)
    in_leg = [
        not set(model.legs).isdisjoint(path)
        for joint in model.joints
        if joint not in (*moving, *holders) and joint.body not in base
        if root in (path := path_to_world(model, joint.body))
    ]
    for count, kind in (
        (in_leg.count(True), "leg joint"),
        (in_leg.count(False), "upper-body joint" if model.legs else "joint"),
    ):
        if count:
            yield f"{count} {kind}{'s' if count > 1 else ''} welded"
