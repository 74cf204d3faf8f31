"""The tests on the free robot: one function per theme."""

from decmesh.generated_tests.control.postures import Standing, bows
from decmesh.generated_tests.control.robot import Posture, Robot
from decmesh.generated_tests.control.steps import (
    Sized,
    Step,
    Theme,
    event,
    move,
    push,
    wait,
)
from decmesh.generated_tests.plan import OPTIONAL, Omission, Settings
from decmesh.metrics.posture.settling import is_noisy
from decmesh.verdict.records.allow_lists import (
    LARGE,
    OF_LONG_SOLE,
    OF_NOISE,
    OF_STATIC_ERROR,
)

RANGE_DEG = {"body-sway": 3.0, "joint-angle": 35.0, "link-orientation": 65.0}
SLOW_DEG_S = 8.0
"""A large move waits for a law that follows its reference this slowly."""
REFUSED_DEG_MAX = 40.0
"""A larger lasting error would count as a collapse."""
DIRECTIONS = {1: "forward", -1: "backward"}
ON_STOPS = "the joints rest on their end stops"


def rising(robot: Robot, upright: Posture) -> Theme:
    """The only test that judges settling."""
    return Theme(
        "control-balance.toml",
        "The robot starts as in its scenario, is pushed, and must come to rest.",
        upright,
        [wait(8), push(robot, 0.25)],
        start_sign=None,
        allow=OF_NOISE if is_noisy(robot.scenario) else (),
    )


def large_moves(standing: Standing, sign: int) -> Theme | Omission:
    """Moves up to the range of the joints, whatever sole they need."""
    name = f"control-range-{DIRECTIONS[sign]}.toml"
    if not (turns_deg := _turns_deg(standing, sign)):
        return Omission(name, ON_STOPS)
    may_refuse = any(
        abs(deg) > standing.robot.followed_deg(standing.upright, joint, sign)
        for joint, deg in turns_deg.items()
    )
    return Theme(
        name,
        f"On the free robot, each joint gets a reference far {DIRECTIONS[sign]}, and returns.",
        standing.resting,
        [move(joint, deg, 2 + round(abs(deg) / SLOW_DEG_S)) for joint, deg in turns_deg.items()],
        start_sign=-sign,
        allow=(*LARGE, *OF_STATIC_ERROR) if may_refuse else LARGE,
        margin=1.5,
        tracks=True,
    )


def bow(standing: Standing) -> Theme | Omission:
    """A lasting load. The robot starts in the bow, and so leans further than a step allows."""
    name = "control-bow.toml"
    for posture in bows(standing):
        theme = Theme(
            name,
            "The free robot rests in a bow, so its joints carry a lasting load. It is then pushed.",
            posture,
            [wait(6), push(standing.robot, 0.25)],
            allow=(*LARGE, *OF_STATIC_ERROR),
        )
        if standing.calibration.first_problem(theme, follows=False) is None:
            return theme
    return Omission(name, "no segment can hold a forward lean with the built-in boards")


def pushes(standing: Standing) -> Theme:
    """Forces, and a moving floor."""
    robot = standing.robot
    force = event("push", segment=robot.trunk, force_n=Sized(0.025 * robot.weight_n), duration_s=2)
    stimulus = {"kind": "raised-cosine", "out_s": 1, "hold_s": 2}
    tilt = event("tilt", peak_to_peak_deg=Sized(8), stimulus=stimulus)
    steps = [push(robot), wait(1), push(robot, -1), wait(1), Step("A steady force.", 4, [force])]
    return Theme(
        "control-pushes.toml",
        "The free robot is pushed, and its floor tilts.",
        standing.upright,
        [*steps, Step("The floor tilts, and returns.", 4, [tilt])],
    )


def other_tick(standing: Standing) -> Theme:
    """The first test at half the rate or, if the built-in boards fail there, at twice the rate."""
    theme = rising(standing.robot, standing.upright)
    theme = theme._replace(
        allow=(*theme.allow, *OF_LONG_SOLE),
        name=f"{OPTIONAL}/control-other-tick.toml",
        description="The loop runs at another rate. Correct code may be written for one rate.",
        keeps_torque_steps=False,
    )
    tick_ms = 1e3 * standing.robot.scenario.run.tick_s
    slower, faster = (
        theme._replace(settings=[Settings("Another tick.", {"run.tick_ms": round(ms, 9)})])
        for ms in (2 * tick_ms, tick_ms / 2)
    )
    return faster if standing.calibration.first_problem(slower, follows=False) else slower


def _turns_deg(standing: Standing, sign: int) -> dict[str, float]:
    """Return the turn of each target that has room for one."""
    robot, turns_deg = standing.robot, {}
    for joint in robot.targets:
        size_deg = RANGE_DEG[robot.boards[joint].controls]
        if (room_deg := robot.room_deg(standing.upright, joint, sign)) > 1.0:
            refused_deg = robot.followed_deg(standing.upright, joint, sign) + REFUSED_DEG_MAX
            turns_deg[joint] = sign * min(size_deg, room_deg, refused_deg)
    return turns_deg
