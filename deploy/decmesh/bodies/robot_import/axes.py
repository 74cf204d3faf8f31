"""Find a robot's up, left and forward directions in the coordinates of its file.

A biped defines them itself: left runs from hip to hip, up from the feet to the hips, and
forward is the side of the toes and the knees. These rough directions are then snapped to an axis
of the model. Other robots are upright against gravity and bend about their most common hinge axis.
"""

import re
from math import cos, radians
from typing import Any, Literal, NamedTuple

import numpy as np

from decmesh.bodies.robot_import.contacts import contact_points
from decmesh.bodies.robot_import.error import RobotError
from decmesh.bodies.robot_import.legs import APART_M, Limb, ancestors, bends_across, hinges
from decmesh.bodies.robot_import.pitch_axes import SAGITTAL, pitch_hinges
from decmesh.tabular.columns import Floats

Axis = Literal["x", "-x", "y", "-y", "z", "-z"]
AXES: dict[str, Floats] = {
    f"{prefix}{name}": sign * unit
    for name, unit in zip("xyz", np.eye(3), strict=True)
    for prefix, sign in (("", 1.0), ("-", -1.0))
}
SAME = cos(radians(0.05))
SNAP_LEFT, SNAP_UP = cos(radians(10.0)), cos(radians(40.0))
KNEE_BIAS_RAD = 0.3
"""A knee indicates the front if the middle of its range is this far from straight."""
TOE_BIAS = 0.01
"""A foot indicates the front if its middle is this fraction of the leg's reach from the ankle."""
_SIDES = {
    1.0: re.compile(r"(?i:left)|(?<![A-Za-z])[lL]{1,2}(?![a-z])"),
    -1.0: re.compile(r"(?i:right)|(?<![A-Za-z])(?:[rR]|LR)(?![a-z])"),
}


class RobotAxes(NamedTuple):
    """Unit vectors in the file's coordinates."""

    ahead: Floats
    left: Floats
    up: Floats
    note: str
    """An import note that gives the directions and the evidence for them."""


def find_frame(
    model: Any, data: Any, legs: tuple[Limb, Limb] | None, forward: Axis | None, up: Axis | None
) -> RobotAxes:
    """Return the robot's frame; `forward` and `up` override detection. Raises `RobotError`."""
    base = _base_axes(model, data, legs)
    left = _hip_axis(data, legs, base) if legs else None
    if up is not None:
        above = AXES[up]
    elif legs:
        above = _biped_up(model, data, legs, base)
    else:
        above = _gravity_up(model)
    if forward is not None:
        if abs(AXES[forward] @ above) > SNAP_UP:
            raise RobotError(f"--forward {forward} is vertical: up is {_name(above)}; set --up")
        ahead, basis = _level(AXES[forward], above), "as specified"
    else:
        if left is None or abs(left @ above) > SNAP_UP:
            left = _common_axis(model, data, above, base)
        ahead = np.cross(_level(left, above), above)
        ahead, basis = _front(
            model, data, legs, RobotAxes(ahead, np.cross(above, ahead), above, ""), base
        )
    note = f"forward is {_name(ahead)} ({basis}), up is {_name(above)}"
    return RobotAxes(ahead, np.cross(above, ahead), above, note)


def _unit(vector: Floats) -> Floats:
    return vector / float(np.linalg.norm(vector))


def _level(vector: Floats, normal: Floats) -> Floats:
    """Return the unit vector along the part of `vector` that is perpendicular to `normal`."""
    return _unit(vector - float(vector @ normal) * normal)


def _nearest(axes: Floats, direction: Floats) -> Floats:
    """Return the row of `axes`, or its opposite, that is closest to `direction`."""
    signed = np.vstack([axes, -axes])
    nearest: Floats = signed[np.argmax(signed @ direction)]
    return nearest


def _name(direction: Floats) -> str:
    for name, axis in AXES.items():
        if direction @ axis > SAME:
            return name
    return "({:.3f}, {:.3f}, {:.3f})".format(*direction.round(3) + 0.0)


def _gravity_up(model: Any) -> Floats:
    return _unit(-model.opt.gravity) if model.opt.gravity.any() else AXES["z"]


def _base_axes(model: Any, data: Any, legs: tuple[Limb, Limb] | None) -> Floats:
    """Return the axes, as rows, of the robot's first body with a mass. They turn with the robot."""
    joints = legs[0].hinges if legs else hinges(model)
    if not joints:
        return np.eye(3)
    line = ancestors(model, int(model.jnt_bodyid[joints[0]]))[::-1]
    heavy = (body for body in line if model.body_mass[body] > 1e-4 * model.body_subtreemass[body])
    return np.array(data.xmat[next(heavy, line[0])].reshape(3, 3).T)


def _hip_axis(data: Any, legs: tuple[Limb, Limb], base: Floats) -> Floats:
    """Return the lateral axis of a biped, with either sign."""
    apart = legs[0].start - legs[1].start
    axes = data.xaxis[[*legs[0].hinges, *legs[1].hinges]]
    if not bends_across(data, legs):  # A planar model: both legs are in one place.
        along = _unit(legs[0].end - legs[0].start)
        votes = (np.abs(axes @ axes.T) > SAGITTAL).sum(axis=1) * (np.abs(axes @ along) < SAGITTAL)
        return np.array(axes[np.argmax(votes)])
    snapped = _nearest(np.vstack([base, axes]), _unit(apart))
    return snapped if snapped @ _unit(apart) > SNAP_LEFT else _unit(apart)


def _biped_up(model: Any, data: Any, legs: tuple[Limb, Limb], base: Floats) -> Floats:
    """Choose among the axes of world, trunk and foot: one that two share, or the most upright."""
    left = _hip_axis(data, legs, base)
    rough = _level(legs[0].start + legs[1].start - legs[0].end - legs[1].end, left)
    feet = [data.xmat[model.jnt_bodyid[leg.hinges[-1]]].reshape(3, 3).T for leg in legs]
    world = np.vstack([_gravity_up(model), np.eye(3)])
    nearest = [_nearest(axes, rough) for axes in (world, base, np.vstack(feet))]
    options = [_level(axis, left) for axis in nearest]
    for first, second in ((0, 2), (1, 2), (0, 1)):
        if options[first] @ options[second] > SAME and options[first] @ rough > SNAP_UP:
            return options[first]
    best = max(options[:2], key=lambda axis: float(axis @ rough))
    return best if best @ rough > SNAP_UP else rough


def _common_axis(model: Any, data: Any, up: Floats, base: Floats) -> Floats:
    """Return the horizontal axis that most hinges turn about. A tie goes to the base's y axis."""
    axes = data.xaxis[hinges(model)]
    level = [axis for axis in (base[1], base[0], base[2], *axes) if abs(axis @ up) < 1 - SNAP_UP]

    def votes(axis: Floats) -> tuple[int, int]:
        along = np.abs(axes @ _level(axis, up))
        return int((along >= SAGITTAL).sum()), int((along > SAME).sum())

    return max(level, key=votes, default=_nearest(np.eye(3), np.cross(up, np.roll(up, 1))))


def _front(
    model: Any, data: Any, legs: tuple[Limb, Limb] | None, frame: RobotAxes, base: Floats
) -> tuple[Floats, str]:
    """Decide between `frame.ahead` and its opposite. Any two clues outweigh the third."""
    clues = {}
    if legs:
        clues = {
            "left and right in the names": 1.4 * _named_sides(model, legs, frame),
            "the feet": 1.2 * float(np.sign(sum(_toes(model, data, leg, frame) for leg in legs))),
            "the knees": float(np.sign(sum(_knee(model, data, leg, frame) for leg in legs))),
        }
    if sign := float(np.sign(sum(clues.values()))):
        agreeing = [name for name, vote in clues.items() if vote * sign > 0.0]
        return sign * frame.ahead, f"from {', '.join(agreeing)}"
    along = base @ frame.ahead
    sign = float(np.sign(along[np.argmax(np.abs(along).round(6))]))
    return sign * frame.ahead, "assumed; reverse it with --forward"


def _named_sides(model: Any, legs: tuple[Limb, Limb], frame: RobotAxes) -> float:
    apart_m = float((legs[0].start - legs[1].start) @ frame.left)
    first, second = (
        sum(
            side
            for joint in leg.hinges
            for side, pattern in _SIDES.items()
            if pattern.search(model.joint(joint).name)
        )
        for leg in legs
    )
    return float(np.sign(first * apart_m)) if first * second < 0 and abs(apart_m) > APART_M else 0.0


def _toes(model: Any, data: Any, leg: Limb, frame: RobotAxes) -> float:
    """Return 1 if the foot extends ahead of the ankle, -1 if behind, and 0 if undecided."""
    joints = pitch_hinges(data, leg, frame.left, frame.up)
    if len(joints) < 3:  # noqa: PLR2004 - hip, knee, ankle
        return 0.0
    ankle = int(model.jnt_bodyid[joints[2]])
    foot = [body for body in leg.bodies if ankle in ancestors(model, body)]
    points = [*contact_points(model, data, body, frame.ahead, frame.up) for body in foot]
    along_m = np.array(points or [data.subtree_com[ankle]]) @ frame.ahead
    bias_m = (along_m.min() + along_m.max()) / 2.0 - data.xanchor[joints[2]] @ frame.ahead
    return float(np.sign(bias_m)) if abs(bias_m) > TOE_BIAS * leg.reach_m else 0.0


def _knee(model: Any, data: Any, leg: Limb, frame: RobotAxes) -> float:
    """Return 1 if the knee mainly swings the shank backward, -1 if forward, else 0."""
    joints = pitch_hinges(data, leg, frame.left, frame.up)
    if len(joints) < 2 or not model.jnt_limited[joints[1]]:  # noqa: PLR2004 - hip, knee
        return 0.0
    knee = joints[1]
    middle_rad = model.jnt_range[knee].mean() - model.qpos0[model.jnt_qposadr[knee]]
    bias_rad = middle_rad * (data.xaxis[knee] @ frame.left)
    return float(np.sign(bias_rad)) if abs(bias_rad) > KNEE_BIAS_RAD else 0.0
