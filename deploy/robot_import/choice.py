"""Which joints of a robot are the chain that stands here, and what of the robot is not in it."""

from collections.abc import Iterator, Sequence

from deploy.robot_import.chain import (
    MisfitError,
    SagittalChain,
    beside,
    chain_of,
    is_sagittal,
    line_to_world,
)
from deploy.robot_import.model import WORLD, ModelJoint, RobotError, RobotModel


def named(model: RobotModel, names: Sequence[str]) -> SagittalChain:
    """The chain of the joints with these names, from the ground up. Raises `RobotError`."""
    by_name = {joint.name: joint for joint in model.joints}
    for name in names:
        if name not in by_name or not is_sagittal(by_name[name]):
            there = ", ".join(joint.name for joint in model.joints if is_sagittal(joint)) or "none"
            wrong = (
                "does not rotate in the sagittal plane"
                if name in by_name
                else "is not a joint of this robot"
            )
            raise RobotError(f"{name} {wrong}; sagittal joints: {there}")
    return chain_of(model, [by_name[name] for name in dict.fromkeys(names)])


def guessed(model: RobotModel) -> tuple[SagittalChain, list[str]]:
    """The chain from the lowest joint up through the trunk, and which joints did not fit into it.

    Raises `RobotError`.
    """
    joints, misfits = _likely(model), list[str]()
    while True:
        try:
            return chain_of(model, joints), misfits
        except MisfitError as error:
            joints.remove(error.joint)
            if not joints:
                raise
            misfits.append(str(error))


def _likely(model: RobotModel) -> list[ModelJoint]:
    """First a leg; then those joints above it that no other is beside, by which the trunk bends."""
    carriers = _carriers(model)
    turning = [one for one in model.joints if is_sagittal(one) and one.body not in carriers]
    if not turning:
        raise RobotError(
            "no joint rotates in the sagittal plane; set the axis that the robot faces with"
            " --forward"
        )
    lowest = min(turning, key=lambda joint: round(joint.place.up_m, 3))
    leg = line_to_world(model, lowest.body)
    found = sorted((one for one in turning if one.body in leg), key=lambda one: leg.index(one.body))
    for joint in turning:
        line = line_to_world(model, joint.body)
        follows = found[-1].body in (*leg, *line)
        above = joint.place.up_m > found[-1].place.up_m
        if joint not in found and line[-1] == leg[-1] and follows and above:
            found += [] if beside(model, joint) else [joint]
    return found


def _carriers(model: RobotModel) -> set[int]:
    """Bodies on which a whole robot hangs, free in space."""
    return {
        joint.body
        for joint in model.joints
        if joint.kind in {"free", "slide"} and model.bodies[joint.body].parent == WORLD
    }


def remarks(model: RobotModel, chain: SagittalChain) -> Iterator[str]:
    """What of a robot is not in its chain, a line for each kind, with names."""
    moving = [joint for link in chain.links for joint in link.joints]
    there = {*chain.feet, *(body for link in chain.links for body in link.bodies)}
    carriers = _carriers(model)
    facts = {"standing on the ground": [body.name for body in chain.feet if body.mass_kg]}
    for joint in model.joints:
        body = model.bodies[joint.body]
        if joint not in moving and body in there:
            facts.setdefault(_why_still(joint, carriers), []).append(joint.name)
        if not body.mass_kg and body in there:
            facts.setdefault("massless bodies", []).append(body.name)
    own = "joint springs, dampers and rotor inertias ignored"
    facts[own] = [joint.name for joint in moving if joint.has_own]
    facts["bodies ignored (not attached to the robot)"] = [
        body.name for body in model.bodies if body not in there and body.mass_kg
    ]
    yield from model.left_out
    for what, names in facts.items():
        if names:
            yield f"{what}: {', '.join(dict.fromkeys(names))}"


def _why_still(joint: ModelJoint, carriers: set[int]) -> str:
    """Why a joint is not in the chain."""
    if joint.body in carriers:
        return "floating-base joints removed (the feet are fixed)"
    if joint.kind == "slide":
        return "joints locked (prismatic)"
    if not is_sagittal(joint):
        return "joints locked (outside the sagittal plane)"
    return "joints locked (not in the chain)"
