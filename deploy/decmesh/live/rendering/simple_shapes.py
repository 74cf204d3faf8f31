"""A body of capsules and boxes, for a robot whose meshes are not at hand."""

from collections.abc import Iterator

import numpy as np

from decmesh.bodies.shapes import TRUNK, Shape
from plant_server.body.biped_kinematics import Point, biped_pose
from protocol.robot.biped import SIDES, BipedGeometry

LIMB_SHARE, SOLE_SHARE = 0.028, 0.014
"""The radius of a limb and the thickness of a sole, as fractions of the body's height."""


def simple_shapes(geometry: BipedGeometry) -> Iterator[Shape]:
    """Yield the shapes in the reference pose."""
    pose = biped_pose(geometry)
    height_m, at_m = pose.top_m[2], pose.hinges_m
    radius_m, pelvis_m = LIMB_SHARE * height_m, np.array(pose.pelvis_m)
    for side, leg, corners_m in zip(SIDES, geometry.body.legs, pose.soles_m, strict=True):
        ankle, knee, hip = (f"{side}_{joint}" for joint in ("ankle", "knee", "hip"))
        yield _capsule(hip, at_m[hip], at_m[knee], radius_m)
        yield _capsule(knee, at_m[knee], at_m[ankle], 0.8 * radius_m)
        half_m = 0.5 * np.ptp(corners_m, axis=0) + [0.0, 0.0, 0.5 * SOLE_SHARE * height_m]
        centre_m = np.mean(corners_m, axis=0) + np.array([0.0, 0.0, half_m[2]])
        yield Shape(leg.hinges[-1].joint, "box", half_m, centre_m, np.eye(3))
    yield _capsule(TRUNK, at_m["left_hip"], at_m["right_hip"], radius_m)
    width_m = 0.5 * abs(at_m["left_hip"][1] - at_m["right_hip"][1]) + radius_m
    chest_m, head_m = 0.39 * geometry.trunk_m, 0.12 * geometry.trunk_m
    for up_m, half_m in (
        (chest_m, np.array([0.6 * width_m, width_m, chest_m])),
        (geometry.trunk_m - head_m, np.full(3, head_m)),
    ):
        yield Shape(TRUNK, "ellipsoid", half_m, pelvis_m + np.array([0.0, 0.0, up_m]), np.eye(3))


def _capsule(part: str, start_m: Point, end_m: Point, radius_m: float) -> Shape:
    along_m = np.subtract(end_m, start_m)
    length_m = max(float(np.linalg.norm(along_m)), 1e-6)
    across = np.linalg.svd(along_m[None])[2][1]
    axis = along_m / length_m if along_m.any() else np.array([1.0, 0.0, 0.0])
    turn = np.column_stack([across, np.cross(axis, across), axis])
    size_m = np.array([radius_m, 0.5 * length_m, 0.0])
    return Shape(part, "capsule", size_m, np.mean([start_m, end_m], axis=0), turn)
