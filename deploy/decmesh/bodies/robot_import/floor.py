"""Find the shapes that MuJoCo can collide with the floor. No others may be part of a sole.

A shape can touch a floor if a `<pair>` names both, or if the `contype` of either shares a bit with
the `conaffinity` of the other and no `<exclude>` names their bodies. A file without a floor is
assumed to get MuJoCo's default one, unless none of the robot's shapes could touch that.
"""

import re
from typing import Any, NamedTuple

import numpy as np

from decmesh.bodies.robot_import.contacts import collides, enable_named_shapes, enable_paired_shapes
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from plant_server.body.mujoco_library import mujoco

OFF_FLOOR = "shapes that cannot touch the floor (contype, conaffinity, <exclude>) ignored"
WALL_COSINE = 0.5
"""A plane is a wall or a ceiling if the upward component of its normal is less than this."""
_TERRAIN = (mujoco.mjtGeom.mjGEOM_PLANE, mujoco.mjtGeom.mjGEOM_HFIELD)
_FLOOR_NAME = re.compile(r"(?i)(?<![a-z])(floor|ground|terrain)")


class _Shape(NamedTuple):
    """The attributes by which MuJoCo filters the contacts of a shape."""

    name: str
    body: str
    contype: int
    conaffinity: int


_DEFAULT_FLOOR = _Shape("", "world", 1, 1)


class _Filter:
    """The contact rules of a file."""

    def __init__(self, spec: Any) -> None:
        self._pairs = {frozenset((pair.geomname1, pair.geomname2)) for pair in spec.pairs}
        self._excluded = {frozenset((each.bodyname1, each.bodyname2)) for each in spec.excludes}

    def allows(self, one: _Shape, other: _Shape) -> bool:
        matches = one.contype & other.conaffinity or other.contype & one.conaffinity
        return frozenset((one.name, other.name)) in self._pairs or (
            bool(matches) and frozenset((one.body, other.body)) not in self._excluded
        )

    def is_solid(self, shape: _Shape) -> bool:
        return collides(shape) or any(shape.name in pair for pair in self._pairs)


def keep_floor_shapes(spec: Any, notes: DiagnosticGroups) -> list[Any]:
    """Let only the robot's shapes that can touch the floor collide. Return those switched off."""
    rules, ignored = _Filter(spec), list[Any]()
    trees = [_geoms(root) for root in spec.worldbody.bodies if root.find_all("joint")]
    written = [[_shape(geom) for geom in tree] for tree in trees]
    floors = _floors(spec, rules, [shape for shapes in written for shape in shapes])
    enable_paired_shapes(spec)
    if enable_named_shapes(spec, notes):
        return ignored
    for tree, shapes in zip(trees, written, strict=True):
        if floors:
            touches = [any(rules.allows(shape, floor) for floor in floors) for shape in shapes]
        else:  # The pairs with the floor may be in a scene file, so the enabled shapes count.
            touches = [rules.allows(_shape(geom), _DEFAULT_FLOOR) for geom in tree]
        if floors or any(touches):
            verdicts = zip(tree, touches, strict=True)
            ignored += [geom for geom, can_touch in verdicts if collides(geom) and not can_touch]
    for geom in ignored:
        geom.contype = geom.conaffinity = 0
    notes.add(OFF_FLOOR, map(_label, ignored))
    return ignored


def _floors(spec: Any, rules: _Filter, robot: list[_Shape]) -> list[_Shape]:
    """Return the planes, height fields and shapes named as a floor, or else the boxes in use."""
    scenery = [root for root in spec.worldbody.bodies if not root.find_all("joint")]
    fixed = [*spec.worldbody.geoms, *(geom for root in scenery for geom in _geoms(root))]
    solid = [geom for geom in fixed if rules.is_solid(_shape(geom)) and not _is_wall(spec, geom)]
    floors = [geom for geom in solid if geom.type in _TERRAIN or _FLOOR_NAME.search(geom.name)]
    boxes = [_shape(geom) for geom in solid if geom.type == mujoco.mjtGeom.mjGEOM_BOX]
    return list(map(_shape, floors)) or [
        box for box in boxes if any(rules.allows(box, shape) for shape in robot)
    ]


def _is_wall(spec: Any, geom: Any) -> bool:
    """Return whether a plane is steep. In a body or a frame, its direction is not yet known."""
    is_placed = geom.parent.name == "world" and geom.frame is None
    if geom.type != mujoco.mjtGeom.mjGEOM_PLANE or not is_placed:
        return False
    quat, normal, gravity = np.array(geom.quat), np.zeros(3), spec.option.gravity
    if geom.alt.type != mujoco.mjtOrientation.mjORIENTATION_QUAT:
        quat[:] = spec.resolve_orientation(spec.compiler.degree, spec.compiler.eulerseq, geom.alt)
    mujoco.mju_normalize4(quat)
    mujoco.mju_rotVecQuat(normal, np.array([0.0, 0.0, 1.0]), quat)
    return bool(-normal @ gravity < WALL_COSINE * np.linalg.norm(gravity))


def _geoms(root: Any) -> list[Any]:
    return list(root.find_all("geom"))


def _shape(geom: Any) -> _Shape:
    return _Shape(geom.name, geom.parent.name, geom.contype, geom.conaffinity)


def _label(geom: Any) -> str:
    kind = geom.type.name.removeprefix("mjGEOM_").lower()
    return str(geom.name or f"{kind} of {geom.parent.name or 'an unnamed body'}")
