"""A robot for viewers of robotics: messages that they draw and plot without a line of code.

Rule 1: each link has a frame at its joint, with z along the link, and the frames hang together as
        the links do. So a frame turns by the angle of its joint, forward about y.
Rule 2: a scene is told whole, so that it is right from wherever somebody begins to look.
Rule 3: nothing is read back from here: it says again what other channels say. `viewer_schema` says
        what each field means.
"""

from collections.abc import Sequence
from math import cos, isfinite, sin
from typing import Any, NamedTuple

from protocol.robot.states import State
from protocol.robot.structure import GROUND

EARTH, SUPPORT = "earth-fixed", "support-surface"
"""Frames below the body. No link can have these names, for they have a dash."""
EVERY_S = 0.01
INFORMATION, WARNING, ERROR = 2, 3, 4
"""Levels of a log, as `foxglove.Log` numbers them."""

Body = dict[str, Any]
Colour = tuple[float, float, float, float]
_GREY, _HALO = (0.75, 0.77, 0.78, 1.0), (0.9, 0.62, 0.0, 0.4)
_IMPAIRED, _FAILED, _WAITING = (0.9, 0.62, 0.0, 1.0), (0.75, 0.2, 0.11, 1.0), (0.5, 0.7, 0.82, 1.0)
BOARD_COLOURS: dict[int, Colour] = {
    0: (1.0, 1.0, 1.0, 1.0),
    **dict.fromkeys((State.BOOT, State.ENROLLING, State.SYNCING), _WAITING),
    State.RUNNING: (0.0, 0.45, 0.7, 1.0),
    **dict.fromkeys((State.HOLDING, State.EXTRAPOLATING, State.RECKONING), _IMPAIRED),
    **dict.fromkeys((State.SAFE, State.FAULT), _FAILED),
}
"""By state, as on the page of `decmesh live`; 0: there is no board."""
LINK_SHARE, BOARD_SHARE, HALO_SHARE = 0.035, 0.055, 0.09
"""How thick things are, as a share of the length of all links."""


class Skeleton(NamedTuple):
    """What of a body stays as it is, from the ground up."""

    joints: Sequence[str]
    links: Sequence[str]
    parents: Sequence[int]
    """The link that carries each, or `GROUND`."""


class Stance(NamedTuple):
    """A body at one time: of each joint or link a value."""

    time_ns: int
    angles_rad: Sequence[float]
    rates_rad_s: Sequence[float]
    torques_nm: Sequence[float]
    lengths_m: Sequence[float]
    tilt_rad: float = 0.0
    translation_m: float = 0.0
    """Of the support, or of the foot if it is free."""
    up_m: float = 0.0
    """Height of a free foot's ankle."""

    @property
    def can_be_drawn(self) -> bool:
        """Whether all are numbers: a body that diverged ends in some that are none."""
        return all(map(isfinite, (*self.angles_rad, *self.rates_rad_s, *self.torques_nm)))


def transforms(body: Skeleton, now: Stance) -> Body:
    """How the support lies on the earth, and each link on what carries it."""
    places = [(EARTH, SUPPORT, now.translation_m, now.up_m, now.tilt_rad)]
    for link, parent, angle_rad in zip(body.links, body.parents, now.angles_rad, strict=True):
        on_ground = parent == GROUND
        carrier = SUPPORT if on_ground else body.links[parent]
        up_m = 0.0 if on_ground else now.lengths_m[parent]
        places.append((carrier, link, 0.0, up_m, angle_rad))
    at = _time(now.time_ns)
    return {
        "transforms": [
            {
                "timestamp": at,
                "parent_frame_id": carrier,
                "child_frame_id": link,
                "translation": _vector(forward_m, up_m),
                "rotation": {"x": 0.0, "y": sin(turn_rad / 2), "z": 0.0, "w": cos(turn_rad / 2)},
            }
            for carrier, link, forward_m, up_m, turn_rad in places
        ]
    }


def joint_states(body: Skeleton, now: Stance) -> Body:
    """Angles, rates and torques of the joints."""
    joints = zip(body.joints, now.angles_rad, now.rates_rad_s, now.torques_nm, strict=True)
    return {
        "timestamp": _time(now.time_ns),
        "joints": [
            {"name": joint, "position": angle_rad, "velocity": rate_rad_s, "effort": torque_nm}
            for joint, angle_rad, rate_rad_s, torque_nm in joints
        ],
    }


def scene(body: Skeleton, lengths_m: Sequence[float], boards: Sequence[tuple[int, int]]) -> Body:
    """The body with its boards, each with its state, or 0, and whether it may move.

    `at` gives it a time.
    """
    size_m = sum(lengths_m)
    foot_m = 0.15 * size_m
    entities = [
        _entity(SUPPORT, cubes=[_solid(_GREY, (foot_m, foot_m, 0.01 * size_m), -0.005 * size_m)])
    ]
    for link, length_m, (state, enabled) in zip(body.links, lengths_m, boards, strict=True):
        thick_m = LINK_SHARE * size_m
        limb = _solid(_GREY, (thick_m, thick_m, length_m), length_m / 2)
        spheres = [_ball(BOARD_COLOURS[state], BOARD_SHARE * size_m)]
        spheres += [_ball(_HALO, HALO_SHARE * size_m)] if enabled else []
        cylinder = {**limb, "bottom_scale": 1.0, "top_scale": 1.0}
        entities.append(_entity(link, cylinders=[cylinder], spheres=spheres))
    return {"deletions": [], "entities": entities}


def at(time_ns: int, shown: Body) -> Body:
    """A scene with its time."""
    now = _time(time_ns)
    return {**shown, "entities": [{"timestamp": now, **entity} for entity in shown["entities"]]}


def log(time_ns: int, level: int, words: str) -> Body:
    """Something that happened."""
    nowhere = {"name": "plant", "file": "", "line": 0}
    return {"timestamp": _time(time_ns), "level": level, "message": words, **nowhere}


def _entity(frame: str, **shapes: list[Body]) -> Body:
    kinds = "arrows", "cubes", "spheres", "cylinders", "lines", "triangles", "texts", "models"
    return {
        "frame_id": frame,
        "id": frame,
        "lifetime": {"sec": 0, "nsec": 0},
        "frame_locked": True,
        "metadata": [],
        **{kind: shapes.get(kind, []) for kind in kinds},
    }


def _solid(colour: Colour, size_m: tuple[float, float, float], up_m: float) -> Body:
    return {
        "pose": {
            "position": _vector(0.0, up_m),
            "orientation": {"x": 0.0, "y": 0.0, "z": 0.0, "w": 1.0},
        },
        "size": dict(zip("xyz", size_m, strict=True)),
        "color": dict(zip("rgba", colour, strict=True)),
    }


def _ball(colour: Colour, across_m: float) -> Body:
    return _solid(colour, (across_m, across_m, across_m), 0.0)


def _vector(forward_m: float, up_m: float) -> Body:
    return {"x": forward_m, "y": 0.0, "z": up_m}


def _time(time_ns: int) -> Body:
    return dict(zip(("sec", "nsec"), divmod(time_ns, 1_000_000_000), strict=True))
