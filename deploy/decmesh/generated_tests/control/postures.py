"""The postures in which the tests on the free robot start."""

from collections.abc import Iterator
from typing import NamedTuple

from decmesh.generated_tests.control.calibration import Calibration
from decmesh.generated_tests.control.limits import HANGING_DEG
from decmesh.generated_tests.control.robot import Posture, Robot, angle_deg
from decmesh.generated_tests.control.steps import Theme, wait
from decmesh.verdict.records.allow_lists import LARGE

SETTLING_S, SETTLING_S_PER_BOARD = 20.0, 2.0
BOW_DEG = {"body-sway": 0.0, "joint-angle": -20.0, "link-orientation": 40.0}
"""A straight knee would carry the trunk in flexion, where a correct law may be weak."""
BOW_SIZES = (1.0, 0.7, 0.5, 0.25)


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
    settling = _settling(calibration.robot, Posture({}, []), start_sign=None)
    motion, problem = calibration.trial(settling, follows=False)
    if motion is None:
        return problem or ""
    resting_deg = {j: angle_deg(motion.controlled_deg[j]) for j in calibration.robot.targets}
    return Posture({}, motion.segments_deg), Posture(resting_deg, motion.segments_deg)


def bows(standing: Standing) -> Iterator[Posture]:
    """Yield the bows of the targets and the waist that the built-in boards reach, deepest first."""
    robot, upright = standing.robot, standing.upright
    turns_deg = {j: deg for j in (*robot.targets, robot.waist) if (deg := _bow_deg(standing, j))}
    leaning = [joint for joint, deg in turns_deg.items() if deg > 0]
    for size in BOW_SIZES if leaning else ():
        references_deg = {
            joint: angle_deg(robot.reference_deg(upright, joint) + round(size * deg, 1))
            for joint, deg in turns_deg.items()
        }
        kept_deg = max(
            min(
                references_deg[j],
                robot.reference_deg(upright, j) + robot.followed_deg(upright, j, 1),
            )
            for j in leaning
        )
        bowing = _settling(robot, Posture(references_deg, upright.segments_deg), start_sign=1)
        if motion := standing.calibration.trial(bowing, follows=False).motion:
            yield Posture(references_deg, motion.segments_deg, kept_deg)


def _bow_deg(standing: Standing, joint: str) -> float:
    """Return the turn of a joint within its stops; 0 if it has no room, or its segment hangs."""
    robot, upright = standing.robot, standing.upright
    wanted_deg = BOW_DEG[robot.boards[joint].controls]
    sign = 1 if wanted_deg > 0 else -1
    room_deg = robot.room_deg(upright, joint, sign)
    hangs = abs(upright.segments_deg[robot.scenario.joints.index(joint)] + wanted_deg) > HANGING_DEG
    return 0.0 if hangs or room_deg <= 1.0 else sign * min(abs(wanted_deg), room_deg)


def _settling(robot: Robot, posture: Posture, start_sign: int | None) -> Theme:
    length_s = max(SETTLING_S, SETTLING_S_PER_BOARD * len(robot.boards))
    return Theme("", "", posture, [wait(length_s)], start_sign, LARGE)
