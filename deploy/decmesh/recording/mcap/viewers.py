"""Messages that robotics viewers can draw and plot without custom code.

- Each segment has a frame at its joint, with z along the segment, and the frames form the same tree
  as the segments. A frame therefore rotates by its joint angle, forward about y.
- Every scene is complete, so it is correct wherever playback starts.
- These messages repeat data from other channels and are never read back. `viewer_schema` documents
  their fields.
"""

from collections.abc import Iterator, Sequence
from math import cos, isfinite, sin
from typing import Any, NamedTuple

from protocol.robot.states import DRIVING, State
from protocol.robot.structure import GROUND, Structure

EARTH, SUPPORT = "earth-fixed", "support-surface"
"""The frames below the body. The dash prevents a clash with a segment name."""
EVERY_S = 0.01
INFORMATION, WARNING, ERROR = 2, 3, 4
"""Log levels, as numbered by `foxglove.Log`."""

Body = dict[str, Any]
Colour = tuple[float, float, float, float]
GREY, HALO = (0.75, 0.77, 0.78, 1.0), (0.9, 0.62, 0.0, 0.4)
CABLE = (0.2, 0.2, 0.2, 1.0)
_IMPAIRED, _FAILED, _WAITING = (0.9, 0.62, 0.0, 1.0), (0.75, 0.2, 0.11, 1.0), (0.5, 0.7, 0.82, 1.0)
BOARD_COLOURS: dict[int, Colour] = {
    0: (1.0, 1.0, 1.0, 1.0),
    **dict.fromkeys((State.BOOT, State.ENROLLING, State.SYNCING), _WAITING),
    **dict.fromkeys(DRIVING, _IMPAIRED),
    State.RUNNING: (0.0, 0.45, 0.7, 1.0),
    **dict.fromkeys((State.SAFE, State.FAULT), _FAILED),
}
"""Colour of each state, as on the page of `decmesh live`. State 0 means no board."""
SEGMENT_SHARE, BOARD_SHARE, HALO_SHARE, CABLE_SHARE = 0.035, 0.055, 0.09, 0.008
"""Diameters, as fractions of the total length of all segments."""


class Skeleton(NamedTuple):
    """The constant structure of a body, from the ground up."""

    joints: Sequence[str]
    segments: Sequence[str]
    parents: Sequence[int]
    """Index of each segment's parent, or `GROUND`."""
    spare_links: Sequence[tuple[int, int]] = ()


class Stance(NamedTuple):
    """The state of a body at one time. Each sequence has a value per joint or segment."""

    time_ns: int
    angles_rad: Sequence[float]
    rates_rad_s: Sequence[float]
    torques_nm: Sequence[float]
    lengths_m: Sequence[float]
    tilt_rad: float = 0.0
    translation_m: float = 0.0
    """Displacement of the support, or of the foot if it is free."""
    up_m: float = 0.0
    """Height of a free foot's ankle."""

    @property
    def can_be_drawn(self) -> bool:
        """Whether all values are finite, which may not hold at the end of a diverged run."""
        return all(map(isfinite, (*self.angles_rad, *self.rates_rad_s, *self.torques_nm)))


def transforms(body: Skeleton, stance: Stance) -> Body:
    """Return the poses of the support on the earth and of each segment on its parent."""
    poses = [(EARTH, SUPPORT, stance.translation_m, stance.up_m, stance.tilt_rad)]
    for segment, parent, angle_rad in zip(
        body.segments, body.parents, stance.angles_rad, strict=True
    ):
        on_ground = parent == GROUND
        parent_frame = SUPPORT if on_ground else body.segments[parent]
        up_m = 0.0 if on_ground else stance.lengths_m[parent]
        poses.append((parent_frame, segment, 0.0, up_m, angle_rad))
    timestamp = timestamp_of(stance.time_ns)
    return {
        "transforms": [
            {
                "timestamp": timestamp,
                "parent_frame_id": parent_frame,
                "child_frame_id": segment,
                "translation": _vector(forward_m, up_m),
                "rotation": {"x": 0.0, "y": sin(turn_rad / 2), "z": 0.0, "w": cos(turn_rad / 2)},
            }
            for parent_frame, segment, forward_m, up_m, turn_rad in poses
        ]
    }


def joint_states(body: Skeleton, stance: Stance) -> Body:
    """Return the angles, rates and torques of the joints."""
    joints = zip(body.joints, stance.angles_rad, stance.rates_rad_s, stance.torques_nm, strict=True)
    return {
        "timestamp": timestamp_of(stance.time_ns),
        "joints": [
            {"name": joint, "position": angle_rad, "velocity": rate_rad_s, "effort": torque_nm}
            for joint, angle_rad, rate_rad_s, torque_nm in joints
        ],
    }


def scene(body: Skeleton, lengths_m: Sequence[float], boards: Sequence[tuple[int, int]]) -> Body:
    """Return the scene of the body and its boards, without a timestamp; `at` adds one.

    `boards` has the state (0: absent) and the enabling variable of each board.
    """
    size_m = sum(lengths_m)
    foot_m = 0.15 * size_m
    entities = [
        entity(SUPPORT, cubes=[solid(GREY, (foot_m, foot_m, 0.01 * size_m), -0.005 * size_m)])
    ]
    for segment, length_m, (state, enabled) in zip(body.segments, lengths_m, boards, strict=True):
        diameter_m = SEGMENT_SHARE * size_m
        limb = solid(GREY, (diameter_m, diameter_m, length_m), length_m / 2)
        spheres = [ball(BOARD_COLOURS[state], BOARD_SHARE * size_m)]
        spheres += [ball(HALO, HALO_SHARE * size_m)] if enabled else []
        cylinder = {**limb, "bottom_scale": 1.0, "top_scale": 1.0}
        entities.append(entity(segment, cylinders=[cylinder], spheres=spheres))
    return {"deletions": [], "entities": [*entities, *spare_cables(body, lengths_m, size_m)]}


def spare_cables(body: Skeleton, lengths_m: Sequence[float], size_m: float) -> Iterator[Body]:
    """Yield each spare link as a cable along the back of the segments between its boards."""
    structure, diameter_m = Structure(tuple(body.parents)), CABLE_SHARE * size_m
    for number, ends in enumerate(body.spare_links):
        name = "-".join(body.joints[board] for board in ends)
        low, high = ({*structure.path_to_ground(board)[1:]} for board in ends)
        for segment in sorted(low ^ high):
            frame, length_m = body.segments[segment], lengths_m[segment]
            cable = solid(CABLE, (diameter_m, diameter_m, length_m), length_m / 2)
            cable["pose"]["position"]["x"] = -BOARD_SHARE * size_m / 2 - number * diameter_m
            cylinder = {**cable, "bottom_scale": 1.0, "top_scale": 1.0}
            yield entity(frame, cylinders=[cylinder]) | {"id": f"spare link {name} on {frame}"}


def timestamped(time_ns: int, update: Body) -> Body:
    """Return a scene with a timestamp."""
    timestamp = timestamp_of(time_ns)
    return {
        **update,
        "entities": [{"timestamp": timestamp, **shapes} for shapes in update["entities"]],
    }


def log(time_ns: int, level: int, text: str) -> Body:
    """Return a log message."""
    source = {"name": "plant", "file": "", "line": 0}
    return {"timestamp": timestamp_of(time_ns), "level": level, "message": text, **source}


def entity(frame: str, **shapes: list[Body]) -> Body:
    """Return a group of shapes that moves with a frame."""
    kinds = "arrows", "cubes", "spheres", "cylinders", "lines", "triangles", "texts", "models"
    return {
        "frame_id": frame,
        "id": frame,
        "lifetime": {"sec": 0, "nsec": 0},
        "frame_locked": True,
        "metadata": [],
        **{kind: shapes.get(kind, []) for kind in kinds},
    }


def solid(colour: Colour, size_m: tuple[float, float, float], up_m: float) -> Body:
    """Return an upright shape whose centre lies above the origin of its frame."""
    return {
        "pose": {
            "position": _vector(0.0, up_m),
            "orientation": {"x": 0.0, "y": 0.0, "z": 0.0, "w": 1.0},
        },
        "size": dict(zip("xyz", size_m, strict=True)),
        "color": dict(zip("rgba", colour, strict=True)),
    }


def ball(colour: Colour, diameter_m: float) -> Body:
    """Return a sphere at the origin of its frame."""
    return solid(colour, (diameter_m, diameter_m, diameter_m), 0.0)


def _vector(forward_m: float, up_m: float) -> Body:
    return {"x": forward_m, "y": 0.0, "z": up_m}


def timestamp_of(time_ns: int) -> Body:
    """Split a time into seconds and nanoseconds."""
    return dict(zip(("sec", "nsec"), divmod(time_ns, 1_000_000_000), strict=True))
