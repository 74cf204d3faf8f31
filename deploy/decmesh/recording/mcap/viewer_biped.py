"""The transforms and the scene of a body with two legs, for robotics viewers.

Every frame is a child of the earth. That of a board's segment lies at its joint, as with one leg.
The trunk and the feet have frames of their own.
"""

from collections.abc import Sequence
from math import dist

from decmesh.recording.mcap import viewers
from decmesh.recording.mcap.viewers import Body, ball, entity, solid
from plant_server.body.biped_kinematics import Placement, Point, biped_pose
from plant_server.body.stance import TrunkState
from protocol.robot.biped import CHAIN_JOINTS, LEGS, SIDES, BipedGeometry

TRUNK, FEET = "whole-trunk", ("left-foot", "right-foot")
"""The dash prevents a clash with a segment name."""


def transforms(
    geometry: BipedGeometry, body: viewers.Skeleton, stance: viewers.Stance, trunk: TrunkState
) -> Body:
    """Return the pose of the floor, each board's segment, the trunk and the feet."""
    pose = biped_pose(geometry, stance.angles_rad, trunk)
    frames: dict[str, tuple[Point, Placement]] = {viewers.SUPPORT: ((0.0, 0.0, 0.0), Placement())}
    parts = dict(pose.parts)
    for ankle, knee, hip in (CHAIN_JOINTS[boards.start : boards.stop] for boards in LEGS):
        parts |= {ankle: pose.parts[knee], knee: pose.parts[hip], hip: pose.trunk}
    for joint, segment in zip(body.joints, body.segments, strict=True):
        frames[segment] = pose.hinges_m[joint], parts[joint]
    frames[TRUNK] = pose.pelvis_m, pose.trunk
    for name, leg, foot_m in zip(FEET, geometry.body.legs, pose.feet_m, strict=True):
        frames[name] = foot_m, pose.parts[leg.hinges[-1].joint]
    return {
        "transforms": [
            {
                "timestamp": viewers.timestamp_of(stance.time_ns),
                "parent_frame_id": viewers.EARTH,
                "child_frame_id": name,
                "translation": dict(zip("xyz", origin_m, strict=True)),
                "rotation": dict(zip("wxyz", part.rotation, strict=True)),
            }
            for name, (origin_m, part) in frames.items()
        ]
    }


def scene(
    geometry: BipedGeometry,
    body: viewers.Skeleton,
    lengths_m: Sequence[float],
    boards: Sequence[tuple[int, int]],
) -> Body:
    """Return the scene, as `viewers.scene` does. Holders lie in a row beside their hinges."""
    pose = biped_pose(geometry)
    size_m, hips = pose.top_m[2], [leg[-1] for leg in LEGS]
    limb_m, board_m = viewers.SEGMENT_SHARE * size_m, viewers.BOARD_SHARE * size_m
    width_m = abs(pose.hinges_m["left_hip"][1] - pose.hinges_m["right_hip"][1])
    trunk = solid(viewers.GREY, (2 * limb_m, width_m, geometry.trunk_m), geometry.trunk_m / 2)
    entities = [entity(TRUNK, cubes=[trunk])]
    for name, leg, sole in zip(FEET, geometry.body.legs, geometry.soles, strict=True):
        extent_m = sole.ahead_m + sole.behind_m, leg.sole_width_m, 0.01 * size_m
        foot = solid(viewers.GREY, extent_m, 0.005 * size_m)
        foot["pose"]["position"]["x"] = (sole.ahead_m - sole.behind_m) / 2
        entities.append(entity(name, cubes=[foot]))
    for board, (joint, (state, enabled)) in enumerate(zip(body.joints, boards, strict=True)):
        spheres, cylinders = [ball(viewers.BOARD_COLOURS[state], board_m)], []
        if joint not in CHAIN_JOINTS:
            anchor_m, outwards = pose.hinges_m[joint], 1.0 if joint.startswith(SIDES[0]) else -1.0
            earlier = sum(
                dist(pose.hinges_m[name], anchor_m) < board_m for name in body.joints[:board]
            )
            spheres[0]["pose"]["position"]["y"] = outwards * earlier * board_m
        elif enabled:
            spheres.append(ball(viewers.HALO, viewers.HALO_SHARE * size_m))
        if joint in CHAIN_JOINTS and board not in hips:
            limb = solid(viewers.GREY, (limb_m, limb_m, lengths_m[board]), lengths_m[board] / 2)
            cylinders.append({**limb, "bottom_scale": 1.0, "top_scale": 1.0})
        entities.append(entity(body.segments[board], cylinders=cylinders, spheres=spheres))
    entities += viewers.spare_cables(body, lengths_m, size_m)
    return {"deletions": [], "entities": entities}
