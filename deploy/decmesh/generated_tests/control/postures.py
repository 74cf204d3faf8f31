"""The two postures in which the tests start: the robot's own, and a deep bow."""

from collections.abc import Sequence
from typing import NamedTuple

from decmesh.generated_tests.control.calibration import Calibration
from decmesh.generated_tests.control.robot import Posture, Robot, angle_deg
from decmesh.generated_tests.control.steps import Step, Theme, push, rounded, wait
from decmesh.generated_tests.plan import Settings
from decmesh.metrics.judging.allow_lists import LARGE, OF_LONG_SOLE, OF_STATIC_ERROR

BOW_DEG = {"body-sway": 0.0, "joint-angle": -20.0, "link-orientation": 40.0}
"""A bow loads the joints, but keeps the centre of mass above the foot."""
BOW_SIZES = (1.0, 0.7, 0.5, 0.25, 0.12)
SOLE_OF_HEIGHT = 0.3
SETTLING_S, SETTLING_S_PER_BOARD = 20.0, 2.0


class Bench(NamedTuple):
    """All that the themes need to know of a robot."""

    calibration: Calibration
    upright: Posture
    resting: Posture
    """The same, with the targets' references just where they rest. Overshoots count from there."""
    bow: Posture
    """The upright posture if the built-in boards can hold no bow."""

    @property
    def robot(self) -> Robot:
        """The user's robot."""
        return self.calibration.robot

    def in_bow(self, name: str, description: str, steps: Sequence[Step]) -> Theme:
        """Return a test that starts in the bow."""
        return _in_bow(self.robot, Theme(name, description, self.bow, steps))


def upright_postures(calibration: Calibration) -> tuple[Posture, Posture] | str:
    """Return `upright` and `resting`, which the robot reaches from its start, or the problem."""
    settling = _settling(calibration.robot, Posture({}, []), start_sign=None)
    motion, problem = calibration.trial(settling, follows=False)
    if motion is None:
        return problem or ""
    resting_deg = {j: angle_deg(motion.controlled_deg[j]) for j in calibration.robot.targets}
    return Posture({}, motion.segments_deg), Posture(resting_deg, motion.segments_deg)


def deepest_bow(calibration: Calibration, upright: Posture) -> Posture:
    """Return a bow of the targets and the waist, in which all variants withstand a small push."""
    robot, turns_deg = calibration.robot, {}
    for joint in (*robot.targets, robot.waist):
        if deg := robot.roomier_turn_deg(upright, joint, BOW_DEG[robot.boards[joint].controls]):
            turns_deg[joint] = deg
    for size in BOW_SIZES if turns_deg else ():
        references_deg = {
            joint: angle_deg(robot.reference_deg(upright, joint) + round(size * deg, 1))
            for joint, deg in turns_deg.items()
        }
        bowing = _settling(robot, Posture(references_deg, upright.segments_deg), start_sign=1)
        if motion := calibration.trial(bowing, follows=False).motion:
            bow = Posture(references_deg, motion.segments_deg, is_bow=True)
            pushed = _in_bow(robot, Theme("", "", bow, [wait(3), push(robot, 0.25), wait(3)]))
            if calibration.first_problem(pushed, follows=False) is None:
                return bow
    return upright


def _in_bow(robot: Robot, theme: Theme) -> Theme:
    """Let a long sole limit the ankle's peak torque, unless the robot states its own.

    Each law settles differently in a bow, so a human heel would fail correct ones. So would the
    fixed threshold of `off-reference`, which the calibrated limits on the lean replace.
    """
    theme = theme._replace(allow=(*theme.allow, *OF_STATIC_ERROR))
    ankle, board = next(iter(robot.boards.items()))
    if board.foot is not None:
        return theme._replace(allow=(*theme.allow, *OF_LONG_SOLE))

    def sole(share: float) -> Settings:
        length_m = rounded(share * robot.toppling_nm / robot.weight_n)
        keys = {f"board.{ankle}.foot": {"ahead_m": length_m, "behind_m": length_m}}
        return Settings("The sole is so long that only a spike of the torque exceeds it.", keys)

    return theme._replace(settings=[sole(SOLE_OF_HEIGHT)], harder=[sole(SOLE_OF_HEIGHT / 2)])


def _settling(robot: Robot, posture: Posture, start_sign: int | None) -> Theme:
    length_s = max(SETTLING_S, SETTLING_S_PER_BOARD * len(robot.boards))
    return Theme("", "", posture, [wait(length_s)], start_sign, LARGE)
