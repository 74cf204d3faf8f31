"""Find a biped's legs from its kinematic tree, without using the file's axes.

The legs are the heaviest two limbs that start at one rigid body and match in mass, reach and number
of joints. Names only rule out arms.
"""

import re
from collections.abc import Container
from itertools import combinations
from math import cos, radians
from typing import Any, NamedTuple

import numpy as np

from decmesh.tabular.columns import Floats
from plant_server.body.mujoco_library import mujoco

MISMATCH_MAX = 0.25
"""The largest relative difference in mass or reach between two legs."""
MASS_SHARE_MIN = 0.02
"""The smallest fraction of the robot's mass that a leg can have."""
RIVAL = 0.9
"""With a second pair of at least this relative mass, the robot is not a biped."""
STAGGER_MAX = 0.1
"""The hips of a planar model may be this fraction of the reach apart."""
SLANTED = cos(radians(50.0))
"""The cosine of the largest angle between a pitch axis and the line from hip to hip."""
APART_M = 0.002
"""Closer hips count as one point."""
LIMBS_MAX = 50
_ARM = re.compile(r"(?i)arm|shoulder|elbow|wrist|hand|finger|thumb|gripper|humerus|radius")


class Limb(NamedTuple):
    """A jointed body and its descendants."""

    bodies: tuple[int, ...]
    hinges: tuple[int, ...]
    """The hinge joints, from the trunk outwards."""
    mass_kg: float
    start: Floats
    end: Floats
    """The position of the hinge farthest from the first one."""

    @property
    def reach_m(self) -> float:
        """The distance from the first to the farthest hinge."""
        return float(np.linalg.norm(self.end - self.start))


def ancestors(model: Any, body: int) -> list[int]:
    """Return a body and its ancestors, without the world."""
    line = []
    while body:
        line.append(body)
        body = int(model.body_parentid[body])
    return line


def hinges(model: Any) -> list[int]:
    """Return the numbers of all hinge joints."""
    return [int(joint) for joint in np.flatnonzero(model.jnt_type == mujoco.mjtJoint.mjJNT_HINGE)]


def find_legs(model: Any, data: Any, locked: Container[int]) -> tuple[Limb, Limb] | None:
    """Return the two legs, or None unless the robot is a biped. `locked` hinges do not count."""
    hubs: dict[tuple[int, int], list[int]] = {}
    for body in np.flatnonzero(model.body_jntnum).tolist():
        parent = model.body_parentid[body]
        if parent:
            hubs.setdefault((model.body_rootid[body], model.body_weldid[parent]), []).append(body)
    pairs = []
    for starts in hubs.values():
        if 1 < len(starts) <= LIMBS_MAX:
            limbs = [limb for body in starts if (limb := _leg(model, data, body, locked))]
            pairs += [
                pair for pair in combinations(limbs, 2) if _score(pair) and _abreast(data, pair)
            ]
    pairs.sort(key=_score, reverse=True)
    if not pairs or (len(pairs) > 1 and _score(pairs[1]) >= RIVAL * _score(pairs[0])):
        return None
    return pairs[0]


def _leg(model: Any, data: Any, first: int, locked: Container[int]) -> Limb | None:
    """Return the limb that starts at a body, if it could be a leg."""
    bodies = [first]
    while bodies[-1] + 1 < model.nbody and model.body_parentid[bodies[-1] + 1] >= first:
        bodies.append(bodies[-1] + 1)  # MuJoCo numbers the bodies depth first.
    joints = [
        joint
        for joint in hinges(model)
        if first <= model.jnt_bodyid[joint] <= bodies[-1] and joint not in locked
    ]
    mass_kg = float(model.body_subtreemass[first])
    if (
        len(joints) < 2  # noqa: PLR2004
        or mass_kg < MASS_SHARE_MIN * model.body_subtreemass[model.body_rootid[first]]
    ):
        return None
    names = [
        f"{model.joint(joint).name} {model.body(model.jnt_bodyid[joint]).name}" for joint in joints
    ]
    if 2 * sum(bool(_ARM.search(name)) for name in names) > len(names):
        return None
    start = data.xanchor[joints[0]]
    end = max(data.xanchor[joints], key=lambda anchor: float(np.linalg.norm(anchor - start)))
    limb = Limb(tuple(bodies), tuple(joints), mass_kg, start, end)
    return limb if limb.reach_m > _support_m(model, data, first) else None


def _support_m(model: Any, data: Any, first: int) -> float:
    """Return the length of the hinged chain that holds a limb. A long one is the real leg."""
    line = ancestors(model, first)[1:]
    joints = [joint for joint in range(model.njnt) if model.jnt_bodyid[joint] in line]
    if any(model.jnt_type[joint] != mujoco.mjtJoint.mjJNT_HINGE for joint in joints):
        return 0.0  # The robot floats.
    return max(
        (float(np.linalg.norm(data.xanchor[j] - data.xpos[first])) for j in joints), default=0.0
    )


def _abreast(data: Any, pair: tuple[Limb, Limb]) -> bool:
    """Return whether the limbs are side by side, unlike a front and a hind leg."""
    apart_m = float(np.linalg.norm(pair[0].start - pair[1].start))
    return apart_m < STAGGER_MAX * pair[0].reach_m or bends_across(data, pair)


def bends_across(data: Any, pair: tuple[Limb, Limb]) -> bool:
    """Return whether a hinge of the limbs turns about the line between their first hinges."""
    apart = pair[0].start - pair[1].start
    along_m = np.abs(data.xaxis[[*pair[0].hinges, *pair[1].hinges]] @ apart)
    return bool(along_m.max() > max(SLANTED * float(np.linalg.norm(apart)), APART_M))


def _score(pair: tuple[Limb, Limb]) -> float:
    """Return the lighter limb's mass, less for a poor match and 0 for none."""
    first, second = pair
    mismatch = max(
        1.0 - min(sizes) / max(sizes)
        for sizes in ((first.mass_kg, second.mass_kg), (first.reach_m, second.reach_m))
    )
    if mismatch > MISMATCH_MAX or abs(len(first.hinges) - len(second.hinges)) > 1:
        return 0.0
    return min(first.mass_kg, second.mass_kg) * (1.0 - 2.0 * mismatch)
