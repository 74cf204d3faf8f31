"""The posture in which the tests on the free robot start."""

from typing import NamedTuple

from decmesh.generated_tests.control.calibration import Calibration
from decmesh.generated_tests.control.robot import Posture, Robot, angle_deg
from decmesh.generated_tests.control.steps import Theme, wait
from decmesh.metrics.judging.allow_lists import LARGE

SETTLING_S, SETTLING_S_PER_BOARD = 20.0, 2.0


class Standing(NamedTuple):
    """All that the themes need to know of a robot."""

    calibration: Calibration
    upright: Posture
    resting: Posture
    """The same, with the targets' references just where they rest. Moves start from there."""

    @property
    def robot(self) -> Robot:
        """The user's robot."""
        return self.calibration.robot


def upright_postures(calibration: Calibration) -> tuple[Posture, Posture] | str:
    """Return `upright` and `resting`, which the robot reaches from its start, or the problem."""
    length_s = max(SETTLING_S, SETTLING_S_PER_BOARD * len(calibration.robot.boards))
    settling = Theme("", "", Posture({}, []), [wait(length_s)], start_sign=None, allow=LARGE)
    motion, problem = calibration.trial(settling, follows=False)
    if motion is None:
        return problem or ""
    resting_deg = {j: angle_deg(motion.controlled_deg[j]) for j in calibration.robot.targets}
    return Posture({}, motion.segments_deg), Posture(resting_deg, motion.segments_deg)
