"""The tests with faults of links, sensors and boards: one function per theme.

They start in the bow, where the joints carry a load, so that a lost torque shows. Long faults
happen while jammed motors hold the body. They test the recovery and not the balance, so any correct
code survives them.
"""

from collections.abc import Sequence

from decmesh.generated_tests.control.postures import Bench
from decmesh.generated_tests.control.robot import TARGETS_MAX, Robot
from decmesh.generated_tests.control.steps import (
    Sized,
    Step,
    Theme,
    event,
    jams,
    push,
    pushing,
    wait,
)
from decmesh.generated_tests.plan import OPTIONAL, Omission
from decmesh.metrics.judging.allow_lists import OF_BLIND_BOARDS
from decmesh.scenario.schema.units import Table

LONG_S, PAUSE_S = 1.1, 0.2
"""A long fault outlasts an age of 8 bits and most timeouts."""
SERIES = {"every_s": 0.237, "count": 3}
"""A repeated fault meets other phases of the election."""
RESTARTS = {"every_s": 2.03, "count": 2}
"""The second restart meets neighbours that have seen one."""
NO_LINK = "a single board has no link"


def links(bench: Bench) -> Theme | Omission:
    """Every kind of bad frame."""
    robot, name = bench.robot, "control-links.toml"
    if not (cuts := _cuts(robot)):
        return Omission(name, NO_LINK)
    tick_ms = 1e3 * robot.scenario.run.tick_s
    flood = event("faults", delay_ms=10 * tick_ms, jitter_ms=10 * tick_ms, duplicate=0.5)
    impairments = {
        "Frames arrive twice.": {"duplicate": Sized(0.4)},
        "Frames are corrupted.": {"corrupt": Sized(0.2)},
        "Frames overtake each other.": {"jitter_ms": Sized(4 * tick_ms)},
        "Frames are late.": {"delay_ms": Sized(4 * tick_ms)},
    }
    long_faults = [*cuts, cuts[-1] | {"one_way": True}, flood]
    steps = [wait(1), _held(robot, "Links are cut, and then flooded with old frames", long_faults)]
    steps.append(
        Step("Many frames are lost.", 4.5, [event("loss", loss=Sized(0.48), duration_s=4)])
    )
    steps += [
        Step(comment, 1.5, [event("faults", duration_s=1.2, **keys)])
        for comment, keys in impairments.items()
    ]
    steps += [_brief(f"{cut['link']} is cut briefly.", cut, robot.fall_s / 3) for cut in cuts]
    return bench.in_bow(
        name,
        "Frames are lost, repeated and late. Reveals wrong timeouts, a torque that stops with the"
        " data, full buffers and a lack of recovery.",
        [*steps, push(robot, 0.5)],
    )


def long_cuts(bench: Bench) -> Theme | Omission:
    """The only long faults with free joints, and therefore upright."""
    name = "control-long-cuts.toml"
    if not (cuts := _cuts(bench.robot)):
        return Omission(name, NO_LINK)
    return Theme(
        name,
        "The robot balances through long cuts. Reveals code that goes limp, or trusts an old"
        " sample.",
        bench.upright,
        [Step(f"{cut['link']} is cut.", 4, [cut | {"duration_s": Sized(1.5)}]) for cut in cuts],
    )


def sensors(bench: Bench) -> Theme:
    """Missing readings. A board hides garbage from a control law in the same way."""
    robot = bench.robot
    joints = _sensing_joints(robot)
    dropouts = [event("sensor", joint=joint, sensor="all", fault="off") for joint in joints]
    theme = bench.in_bow(
        "control-sensors.toml",
        "Readings are missing or impossible. Reveals unchecked readings, NaN in filters and a lack"
        " of recovery.",
        [
            wait(1),
            _held(robot, "All sensors of one board after the other fail", dropouts),
            *_bad_readings(robot, "off", "has gaps", 0.012),
            *(() if robot.checks_own_readings else _garbage(robot)),
            push(robot, 0.5),
        ],
    )
    return theme._replace(allow=(*theme.allow, *OF_BLIND_BOARDS))


def garbage(bench: Bench) -> Theme | None:
    """Random readings for code that replaces a board; None for a control law."""
    if not bench.robot.checks_own_readings:
        return None
    theme = bench.in_bow(
        f"{OPTIONAL}/control-garbage.toml",
        "Sensors deliver random values. Reveals missing plausibility checks. Correct firmware may"
        " rely on the checksums of its sensors instead.",
        [wait(1), *_garbage(bench.robot)],
    )
    return theme._replace(allow=(*theme.allow, *OF_BLIND_BOARDS))


def restarts(bench: Bench) -> Theme:
    """Outages of the targets and their neighbours. A push follows, before the next can clear it."""
    robot = bench.robot
    neighbours = (joint for cable in robot.cables for joint in cable)
    steps = [wait(1)]
    for joint in list(dict.fromkeys([*robot.targets, *neighbours]))[:TARGETS_MAX]:
        outage = event("unplug", joint=joint)
        steps += [_held(robot, f"{joint} is unplugged", [outage]), push(robot, 0.5)]
        events = outage | {"duration_s": Sized(0.04)}, pushing(robot, 0.5, at_s=1)
        comment = f"{joint} restarts under its load, each time before a push."
        length_s = RESTARTS["every_s"] * RESTARTS["count"]
        steps.append(Step(comment, length_s, [each | RESTARTS for each in events]))
    return bench.in_bow(
        "control-restarts.toml",
        "Boards restart in a bow. Reveals filters and references that start at 0, a first"
        " difference from 0, and neighbours that reject a new board.",
        steps,
    )


def _sensing_joints(robot: Robot) -> list[str]:
    """Return the targets, and a board from whose IMU they get their orientation."""
    imu_joint = next(joint for joint in reversed(robot.boards) if robot.boards[joint].imu)
    return list(dict.fromkeys([*robot.targets, imu_joint]))


def _garbage(robot: Robot) -> list[Step]:
    return _bad_readings(robot, "garbage", "is garbage", 0.006)


def _bad_readings(robot: Robot, fault: str, result: str, length_s: float) -> list[Step]:
    return [
        _brief(
            f"The reading of the {sensor} of {joint} {result}.",
            event("sensor", joint=joint, sensor=sensor, fault=fault),
            length_s,
        )
        for joint in _sensing_joints(robot)
        for sensor in ("encoder", "gyroscope", "imu")
        if sensor in robot.boards[joint].sensor_names
    ]


def _cuts(robot: Robot) -> list[Table]:
    return [event("cut", link="-".join(cable)) for cable in robot.cables]


def _brief(comment: str, fault: Table, length_s: float) -> Step:
    length_s = min(length_s, 0.4 * SERIES["every_s"])  # At twice its size, it is still a series.
    return Step(comment, 1, [fault | {"duration_s": Sized(length_s)} | SERIES])


def _held(robot: Robot, subject: str, faults: Sequence[Table]) -> Step:
    timed = [
        fault | {"at_s": PAUSE_S + place * (LONG_S + PAUSE_S), "duration_s": LONG_S}
        for place, fault in enumerate(faults)
    ]
    held_s = len(faults) * (LONG_S + PAUSE_S) + 0.7
    events = [*jams(robot.boards, duration_s=held_s), *timed]
    return Step(f"{subject}, while jammed motors hold the body.", held_s + 0.3, events)
