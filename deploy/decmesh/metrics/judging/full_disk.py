"""A full disk under a file of custom code. Its board fails, but the robot is not to blame."""

from decmesh.isolation.machine_errors import CANNOT_WRITE
from decmesh.metrics.judging.follow_up import FollowUp
from decmesh.recording.trajectory import Trajectory
from module_agent.custom.full_disk import FAULT_PREFIX


def full_disk_line(run: Trajectory, follow_up: FollowUp | None = None) -> str | None:
    """Describe the first write of custom code that met a full disk; None if there is none."""
    for joint, tick, _, text in run.lost.faults:
        if text.startswith(FAULT_PREFIX):
            return (
                f"the disk was full when the custom code of {joint} wrote a file at"
                f" {tick * run.tick_s:.3f} s; free some disk space"
            )
    obstacle = follow_up.obstacle if follow_up else None
    return obstacle if obstacle and obstacle.startswith(CANNOT_WRITE) else None
