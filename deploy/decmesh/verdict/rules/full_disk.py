"""A full disk under a file of custom code. Its board fails, but the robot is not to blame."""

from decmesh.recording.trajectory import Trajectory
from decmesh.verdict.records.follow_up import FollowUp, ObstacleKind
from protocol.robot.events import FullDiskFault


def full_disk_line(run: Trajectory, follow_up: FollowUp | None = None) -> str | None:
    """Describe the first write of custom code that met a full disk; None if there is none."""
    for tick, event in run.events:
        if isinstance(event, FullDiskFault):
            return (
                f"the disk was full when the custom code of {run.joints[event.board]} wrote a"
                f" file at {tick * run.tick_s:.3f} s; free some disk space"
            )
    if follow_up is not None and follow_up.obstacle_kind is ObstacleKind.FULL_DISK:
        return follow_up.obstacle
    return None
