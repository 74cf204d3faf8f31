"""Lower the K_d of the roll and yaw boards that chatter with typical parts.

A holder's default K_d is as high as its delay allows. That estimate ignores the ground contact
and the encoder's resolution, so a simulation verifies it.
"""

from collections.abc import Callable, Mapping

from decmesh.metrics.posture.chatter import chatter
from decmesh.prediction.loop.parts import with_parts
from decmesh.recording.trajectory import simulated
from protocol.robot.scenario import Scenario

FACTOR, ATTEMPTS = 0.75, 3
Damping = Mapping[str, float]
"""K_d of the holders of both sides, by a name such as `hip_roll`."""


def quiet_damping(build: Callable[[Damping], Scenario]) -> Damping:
    """Return the K_d values with which no holder chatters; none if the defaults are no worse."""
    damping: dict[str, float] = {}
    for _ in range(ATTEMPTS + 1):
        robot = build(damping)
        joints = {each.joint for each in chatter(simulated(with_parts(robot, "typical")))}
        holders = [robot.boards[i] for i in robot.holders if robot.joints[i] in joints]
        if not holders:
            return damping
        damping = damping | {
            board.joint.partition("_")[2]: float(f"{FACTOR * board.servo.kd_nm_s_rad:.3g}")
            for board in holders
        }
    return {}
