"""Reduce a URDF to the elements that determine its dynamics, so that MuJoCo reads it as ROS does.

MuJoCo would fill a link without <inertial> with water, and would open every mesh.
"""

from collections.abc import Iterator
from contextlib import suppress
from math import isfinite
from xml.etree.ElementTree import Element, SubElement, tostring

from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.error import RobotError
from decmesh.bodies.robot_import.places import error_at

CLOSED_CHAINS = "closed kinematic chains cannot be represented; their constraints are ignored"
COUPLED = "joint couplings (mimic, equality) cannot be represented and are ignored"
PARTS_MAX = 2000
NO_EFFORT_LIMIT = -1.0
"""Gazebo's notation for no limit."""
_PRIMITIVES = ("box", "sphere", "cylinder", "capsule")
_WITHOUT_EFFECT = ("discardvisual", "fusestatic", "texturedir")
_MOMENTS = ("ixx", "iyy", "izz", "ixy", "ixz", "iyz")
_NUMBERS = {
    "origin": {"xyz": 3, "rpy": 3},
    "axis": {"xyz": 3},
    "mass": {"value": 1},
    "inertia": dict.fromkeys(_MOMENTS, 1),
    "limit": {"lower": 1, "upper": 1, "effort": 1},
    "dynamics": {"damping": 1, "friction": 1, "armature": 1},
    "box": {"size": 3},
    "sphere": {"radius": 1},
    "cylinder": {"radius": 1, "length": 1},
    "capsule": {"radius": 1, "length": 1},
    "drake:rotor_inertia": {"value": 1},
    "drake:gear_ratio": {"value": 1},
}
"""The count of numbers in each attribute that matters."""
_SINGLE = {
    "joint": ("parent", "child", "origin", "axis", "limit", "dynamics", "mimic"),
    "link": ("inertial",),
    "inertial": ("origin", "mass", "inertia"),
    "collision": ("origin", "geometry"),
}
"""The children that matter and occur once."""


def simplify(robot: Element, notes: DiagnosticGroups, warnings: DiagnosticGroups) -> bool:
    """Simplify the tree in place; return whether it had closed chains. Raises `RobotError`."""
    loops = list(_loops(robot))
    warnings.add(CLOSED_CHAINS, loops)
    notes.add(
        "settings in <mujoco> ignored, as in ROS",
        [
            f"{part.tag} {key}"
            for part in robot.findall("mujoco//*")
            for key in part.attrib
            if key not in _WITHOUT_EFFECT
        ],
    )
    robot[:] = [part for part in robot if part.tag in ("link", "joint")]
    if robot.find("link") is None:
        raise RobotError("the URDF has no <link>")
    for part in robot:
        if part.find("inertial") is None and {"collision", "visual"} & {each.tag for each in part}:
            notes.add("links with a shape but no <inertial> have no mass", [part.get("name", "")])
        _prune(part, part.get("name", ""), notes, warnings)
        _check_numbers(part, part)
    _check_tree(robot)
    _rename_massive_world(robot)
    for link in robot.findall("link"):
        _simplify_link(link, warnings)
    for joint in robot.findall("joint"):
        _simplify_joint(joint, notes)
    SubElement(SubElement(robot, "mujoco"), "compiler", inertiafromgeom="false")
    return bool(loops)


def unpowered(robot: Element) -> frozenset[str]:
    """Return the joints with effort 0. If all have it, it is only an exporter's placeholder."""
    efforts = {
        joint.get("name", ""): float(limit.attrib["effort"])
        for joint in robot.findall("joint")
        for limit in joint.findall("limit[@effort]")
        if joint.get("type") != "fixed"
    }
    zero = frozenset(name for name, effort in efforts.items() if effort == 0.0)
    return zero if len(zero) < len(efforts) else frozenset()


def invalid_efforts_nm(robot: Element) -> dict[str, float]:
    """Return the negative efforts by joint, before `simplify` removes them."""
    efforts_nm = {}
    for joint in robot.findall("joint[limit]"):
        with suppress(ValueError):  # `simplify` rejects an invalid number, with its place.
            effort_nm = float(joint.findall("limit")[0].get("effort", "0"))
            if effort_nm < 0.0 and effort_nm != NO_EFFORT_LIMIT:
                efforts_nm[joint.get("name", "")] = effort_nm
    return efforts_nm


def armatures_kg_m2(robot: Element) -> dict[str, float]:
    """Return rotor inertias at the joints, from two extensions of URDF. Raises `RobotError`."""
    armatures = {}
    for joint in robot.findall("joint"):
        if (dynamics := joint.find("dynamics")) is not None and "armature" in dynamics.attrib:
            _check_numbers(dynamics, joint)
            armatures[joint.get("name", "")] = float(dynamics.attrib["armature"])
    for transmission in robot.findall("transmission[joint][actuator]"):
        _check_numbers(transmission.findall("actuator")[0], transmission)
        values = {part.tag: part.get("value") for part in transmission.findall("actuator/*")}
        if rotor_kg_m2 := values.get("drake:rotor_inertia"):
            gear = float(values.get("drake:gear_ratio") or 1.0)
            name = transmission.findall("joint")[0].get("name", "")
            armatures[name] = float(rotor_kg_m2) * gear * gear
    return armatures


def _prune(parent: Element, name: str, notes: DiagnosticGroups, warnings: DiagnosticGroups) -> None:
    """Drop the children that do not affect the dynamics. Of repeated ones, ROS reads the first."""
    kept = parent.findall("collision") if parent.tag == "link" else []
    for tag in _SINGLE[parent.tag]:
        elements = parent.findall(tag)
        kept += elements[:1]
        if len(elements) > 1:
            differ = len({b"".join(tostring(element).split()) for element in elements}) > 1
            groups = warnings if differ and "inertial" in (tag, parent.tag) else notes
            groups.add("repeated elements; the first applies, as in ROS", [f"<{tag}> of {name}"])
    parent[:] = kept
    for child in kept:
        if child.tag in _SINGLE:
            _prune(child, name, notes, warnings)


def _loops(robot: Element) -> Iterator[str]:
    """Yield the simulator-specific elements that close loops, which URDF itself cannot."""
    tree_joints = {joint.get("name") for joint in robot.findall("joint")}
    for part in robot:
        if part.tag in ("loop_joint", "constraint", "loop", "drake:ball_constraint"):
            yield part.get("name", part.tag)
    for joint in robot.findall("gazebo/joint[parent]"):
        if joint.get("name") not in tree_joints:
            yield joint.get("name", "joint")


def _check_tree(robot: Element) -> None:
    """Reject an invalid tree and name the offending element, which MuJoCo's errors omit."""
    if len(robot) > PARTS_MAX:
        raise RobotError(f"{len(robot)} links and joints exceed the limit of {PARTS_MAX}")
    for kind in ("link", "joint"):
        names = set()
        for element in robot.findall(kind):
            if (name := element.get("name")) in names:
                raise error_at(element, f"2 {kind}s are named {name}; names must be unique")
            names.add(name)
    links = {link.get("name") for link in robot.findall("link")}
    parents: dict[str | None, str | None] = {}
    for joint in robot.findall("joint"):
        label, ends = f"joint {joint.get('name')}", []
        for role in ("parent", "child"):
            end = joint.find(role)
            ends.append(None if end is None else end.get("link"))
            if ends[-1] not in links:
                raise error_at(joint, f"{label}: {role} link {ends[-1]} does not exist")
        above, child = ends
        while above != child and above in parents:
            above = parents[above]
        if above == child or child in parents:
            raise error_at(
                joint, f"{label} forms a closed chain; remove a joint, since a URDF must be a tree"
            )
        parents[child] = ends[0]


def _rename_massive_world(robot: Element) -> None:
    """Rename a link called world that has a mass, because MuJoCo would drop that mass."""
    for link in robot.findall("link[@name='world'][inertial]"):
        link.set("name", "world (link)")
        for end in robot.findall("joint/*[@link='world']"):
            end.set("link", "world (link)")


def _simplify_link(link: Element, warnings: DiagnosticGroups) -> None:
    name, inertials = link.get("name", ""), link.findall("inertial")
    for inertial in inertials:
        if inertial.find("mass[@value]") is None:
            raise error_at(
                inertial, f'link {name}: <inertial> has no mass; add <mass value="..."/>'
            )
        inertia = inertial.find("inertia")
        if inertia is None:
            warnings.add("links without <inertia> are point masses", [name])
            inertia = SubElement(inertial, "inertia", dict.fromkeys(_MOMENTS, "0"))
        for product in _MOMENTS[3:]:
            inertia.attrib.setdefault(product, "0")
    primitives = [collision for collision in link.findall("collision") if _is_primitive(collision)]
    for collision in primitives:
        collision.attrib.clear()  # MuJoCo requires unique names.
    link[:] = [*inertials, *primitives]


def _is_primitive(collision: Element) -> bool:
    """Return whether a shape is no mesh and has a volume. ROS accepts any size."""
    shape = collision.find("geometry/*")
    if shape is None or shape.tag not in _PRIMITIVES:
        return False
    sizes = " ".join(shape.get(key, "0") for key in _NUMBERS[shape.tag])
    return min(map(float, sizes.split())) > 0.0


def _simplify_joint(joint: Element, notes: DiagnosticGroups) -> None:
    name, mimic = joint.get("name", ""), joint.find("mimic")
    if mimic is not None:
        joint.remove(mimic)
        if joint.get("type") != "fixed":
            notes.add(COUPLED, [f"{name} follows {mimic.get('joint')}"])
    if joint.get("type") == "floating" and joint.find("parent[@link='world']") is None:
        notes.add("joints locked (floating)", [name])  # MuJoCo allows them only at the world.
        joint.set("type", "fixed")
    joint[:] = [part for part in joint if part.tag != "axis" or "xyz" in part.attrib]
    for limit in joint.findall("limit"):
        if joint.get("type") == "continuous":
            limit.attrib = {key: value for key, value in limit.items() if key == "effort"}
        elif "lower" in limit.attrib or "upper" in limit.attrib:
            limit.attrib = {"lower": "0", "upper": "0", **limit.attrib}  # URDF's defaults.
            if float(limit.attrib["lower"]) > float(limit.attrib["upper"]):
                notes.add("limits ignored, because lower exceeds upper", [name])
                limit.attrib |= {"lower": "0", "upper": "0"}
        if float(limit.get("effort", "0")) < 0.0:  # No limit, or one of `invalid_efforts_nm`.
            del limit.attrib["effort"]


def _check_numbers(tree: Element, part: Element) -> None:
    """Normalise the numbers in `tree`. An error names `part`, which contains it."""
    for element in tree.iter():
        for key, count in _NUMBERS.get(element.tag, {}).items():
            text = element.get(key)
            if text is None:
                continue
            try:
                values = [float(token) for token in text.split()]
            except ValueError:
                values = []
            if element.tag == "limit":  # An infinite limit is no limit.
                values = [min(max(value, -1e16), 1e16) for value in values]
            if len(values) != count or not all(map(isfinite, values)):
                expected = "a number" if count == 1 else f"{count} numbers separated by spaces"
                raise error_at(
                    element,
                    f"{part.tag} {part.get('name')}: invalid <{element.tag} {key}={text!r}>;"
                    f" expected {expected}, with a decimal point",
                )
            element.set(key, " ".join(map(repr, values)))
