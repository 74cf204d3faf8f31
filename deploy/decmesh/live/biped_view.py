"""The view of a body with two legs, which is the same for a running robot and a recording."""

from collections.abc import Sequence
from math import degrees, hypot

from decmesh.live.view import BipedView, Segment3dView, SegmentView, SoleView
from plant_server.body.biped_kinematics import biped_pose
from plant_server.body.stance import Stance
from protocol.robot.biped import SIDES, BipedGeometry


def biped_view(geometry: BipedGeometry, angles_rad: Sequence[float], stance: Stance) -> BipedView:
    """Place the segments, hinges and soles in space."""
    pose = biped_pose(geometry, angles_rad, stance.trunk)
    feet = [
        SoleView(
            side=side,
            corners_m=pose.soles_m[leg],
            cop_m=pose.cop_m(leg, foot),
            force_n=foot.force_n,
            tilt_deg=degrees(foot.tilt_rad),
            roll_deg=degrees(foot.roll_rad),
            shift_mm=1e3 * hypot(foot.forward_m, foot.left_m),
        )
        for leg, (side, foot) in enumerate(zip(SIDES, (stance.left, stance.right), strict=True))
    ]
    return BipedView(
        segments=[Segment3dView(*line) for line in pose.lines_m],
        hinges_m=pose.hinges_m,
        com_m=(stance.trunk.com_x_m, stance.trunk.com_y_m, stance.trunk.com_z_m),
        feet=feet,
        height_m=biped_pose(geometry).top_m[2],
    )


def side_view(biped: BipedView) -> list[SegmentView]:
    """Return each segment that can be pushed once, projected onto the sagittal plane."""
    by_name = {line.name: line for line in biped.segments if not line.name.endswith("foot")}
    return [
        SegmentView(name, (line.start_m[0], line.start_m[2]), (line.end_m[0], line.end_m[2]))
        for name, line in by_name.items()
    ]
