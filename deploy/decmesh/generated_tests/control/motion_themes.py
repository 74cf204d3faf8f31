"""The tests without faults of sensors, links or boards: one function per theme."""

from decmesh.generated_tests.control.postures import Bench
from decmesh.generated_tests.control.robot import Posture, Robot
from decmesh.generated_tests.control.steps import (
    Sized,
    Step,
    Theme,
    event,
    jams,
    move,
    push,
    rounded,
    turn,
    wait,
)
from decmesh.generated_tests.plan import OPTIONAL, Omission, Settings
from decmesh.metrics.judging.allow_lists import (
    LARGE,
    LENIENT,
    OF_LONG_SOLE,
    OF_NOISE,
    OF_STATIC_ERROR,
)
from decmesh.metrics.posture.settling import is_noisy
from decmesh.scenario.schema.units import Table

MOVE_DEG = {"body-sway": 1.0, "joint-angle": 6.0, "link-orientation": 20.0}
"""These fit a human sole. The last exceeds the threshold of `off-reference`."""
RANGE_DEG = {"body-sway": 3.0, "joint-angle": 35.0, "link-orientation": 65.0}
SLOW_DEG_S = 8.0
"""A large move waits for a law that follows its reference this slowly."""
DIRECTIONS = {1: "forward", -1: "backward"}
PULSE, PULSES = ((0.0, 170.0), (0.4, -5.0), (1.4, 5.0)), 8
"""The times and turns of a pulse of 2 s. `saturation` needs a torque at its limit for 80 % of that.

Longer pulses fail a correct law with a rate-limited reference, and small errors of only one sign
fail one with back-calculation.
"""
SHARES_OF_PEAK = (0.85, 0.6), (0.95, 0.8)
"""Torque limits, each with the lower one that gives its margin. The first that works is used."""
WRAP_TICKS = 2**15
REBOOT_S = 0.02
ON_STOPS = "the joints rest on their end stops"


def rising(robot: Robot, upright: Posture) -> Theme:
    """The only test that judges settling. Its name sorts first, so it runs first."""
    return Theme(
        "control-balance.toml",
        "The robot starts as in its scenario, is pushed, and comes to rest. Reveals wrong signs,"
        " units and offsets, and a lack of damping.",
        upright,
        [wait(8), push(robot, 0.25)],
        start_sign=None,
        allow=OF_NOISE if is_noisy(robot.scenario) else (),
    )


def bow(bench: Bench) -> Theme:
    """Chatter under load. Noise can make a healthy robot chatter for a while."""
    theme = bench.in_bow(
        "control-bow.toml",
        "The robot rests in a bow, and is pushed. Reveals chatter and wrong gravity terms away from"
        " the upright posture.",
        [wait(6), push(bench.robot, 0.25)],
    )
    allow = tuple(kind for kind in theme.allow if kind not in OF_NOISE)
    return theme if is_noisy(bench.robot.scenario) else theme._replace(allow=allow)


def references(bench: Bench, sign: int) -> Theme | Omission:
    """Moves that fit the sole, which thus limits the peak torque of the ankle."""
    name = f"control-references-{DIRECTIONS[sign]}.toml"
    if not (turns_deg := _turns_deg(bench, MOVE_DEG, sign)):
        return Omission(name, ON_STOPS)
    return Theme(
        name,
        f"Each joint moves {DIRECTIONS[sign]} and returns. Reveals ignored references, torque kicks"
        " and wrong gravity terms.",
        bench.resting,
        [move(joint, [deg], 2.5) for joint, deg in turns_deg.items()],
        start_sign=-sign,
        tracks=True,
    )


def large_moves(bench: Bench, sign: int) -> Theme | Omission:
    """Moves up to the range of the joints, whatever sole they need."""
    name = f"control-range-{DIRECTIONS[sign]}.toml"
    if not (turns_deg := _turns_deg(bench, RANGE_DEG, sign)):
        return Omission(name, ON_STOPS)
    return Theme(
        name,
        f"Each joint moves far {DIRECTIONS[sign]} and returns. Reveals wrong limits of angles and"
        " rates, and overflows of fixed-point numbers.",
        bench.resting,
        [move(joint, [deg], 2 + round(abs(deg) / SLOW_DEG_S)) for joint, deg in turns_deg.items()],
        start_sign=-sign,
        allow=LARGE,
        margin=1.5,
        tracks=True,
    )


def pushes(bench: Bench) -> Theme:
    """Forces, and a moving floor."""
    robot = bench.robot
    force = event("push", segment=robot.trunk, force_n=Sized(0.025 * robot.weight_n), duration_s=2)
    stimulus = {"kind": "raised-cosine", "out_s": 1, "hold_s": 2}
    tilt = event("tilt", peak_to_peak_deg=Sized(8), stimulus=stimulus)
    steps = [push(robot), wait(1), push(robot, -1), wait(1), Step("A steady force.", 4, [force])]
    return Theme(
        "control-pushes.toml",
        "The robot is pushed, and its floor tilts. Reveals weak gains, lag, and joint angles or"
        " rates that are taken for those in space.",
        bench.upright,
        [*steps, Step("The floor tilts, and returns.", 4, [tilt])],
    )


def far_starts(bench: Bench) -> Theme:
    """Boards that boot with a large error, which no ramp of a reference hides."""
    robot, steps = bench.robot, []
    for joint in robot.targets:
        wanted_deg = RANGE_DEG[robot.boards[joint].controls]
        moving = move(joint, [robot.roomier_turn_deg(bench.upright, joint, wanted_deg)], 3)
        events = [*moving.events, event("unplug", 0.01, joint=joint, duration_s=REBOOT_S)]
        steps.append(Step(f"{joint} restarts far from its reference, and returns.", 7, events))
    return Theme(
        "control-far-start.toml",
        "Boards start far from their references. Reveals tables and number formats that cover only"
        " small errors.",
        bench.upright,
        steps,
        allow=LARGE,
        margin=1.5,
    )


def load(bench: Bench) -> Theme:
    """A load in the bow. Step firmware gets its gains only once, so its load is light."""
    robot = bench.robot
    mass_kg = robot.boards[robot.waist].link.mass_kg / (5 if robot.scenario.has_step_boards else 1)
    keys: Table = {"segment": robot.trunk, "mass_kg": Sized(mass_kg)}
    events = [event("load", **keys), event("unload", 6, **keys)]
    return Theme(
        "control-load.toml",
        "The robot carries a load in a bow. Reveals masses and gains that ignore the load, and a"
        " lack of damping.",
        bench.bow,
        [wait(2), Step("A load is attached to the heaviest segment, and removed.", 8, events)],
        allow=(*LARGE, *OF_STATIC_ERROR),
    )


def heavy_load(bench: Bench) -> Theme | None:
    """More than the scenario's fixed gravity compensation carries; None if it is not fixed."""
    robot = bench.robot
    if robot.checks_own_readings or robot.measuring_load.tree == robot.built_in.tree:
        return None
    return load(bench)._replace(
        name=f"{OPTIONAL}/control-heavy-load.toml",
        description="The robot carries a heavy load. Reveals a gravity term with a fixed mass. The"
        " built-in law of this scenario has one too.",
        measures_load=True,
    )


def holding(bench: Bench) -> Theme | Omission:
    """References for joints that are not enabled."""
    robot, name = bench.robot, "control-holding.toml"
    if not robot.has_elections or len(robot.boards) == 1:
        return Omission(name, "without an election, every joint is always enabled")
    rival = next((j for j in reversed(robot.boards) if j not in robot.targets), robot.targets[-1])
    others = [joint for joint in robot.targets if joint != rival]
    blocking = [*jams([rival]), turn(rival, 12.0), turn(rival, 0.0, 5.5)]
    waiting = [turn(joint, deg, at_s) for at_s, deg in ((1, 7.0), (5, 0.0)) for joint in others]
    return Theme(
        name,
        "A joint that loses the election must hold still. Reveals code that ignores enabled, or"
        " holds the wrong value.",
        bench.upright,
        [
            Step(
                f"{rival} is jammed, so its error stays the largest, and wins every election.",
                0,
                blocking,
                is_separate=False,
            ),
            Step("The others get smaller errors, and must wait.", 6, waiting, is_separate=False),
        ],
    )


def saturation(bench: Bench) -> Theme | Omission:
    """Fast moves with a torque limit just below their need."""
    robot, calibration, joint = bench.robot, bench.calibration, _agile_joint(bench.robot)
    size_deg = MOVE_DEG[robot.boards[joint].controls]
    theme = Theme(
        "control-saturation.toml",
        "Fast moves saturate a motor in both directions. Reveals limits on one side only, and wrong"
        " signs in them.",
        bench.upright,
        [move(joint, [size_deg / 4, -size_deg / 2, size_deg / 2], 1.5)],
    )
    step = calibration.largest(theme, theme.steps[0])
    theme = theme._replace(steps=[step.fixed()])
    if not step.events or not (motion := calibration.trial(theme, follows=False).motion):
        return Omission(theme.name, f"{joint} cannot move in both directions")
    key, peak_nm = f"board.{joint}.servo.torque_limit_nm", motion.peaks_nm[joint]
    for share, hardest_share in SHARES_OF_PEAK:
        limit = Settings(
            "This limit is slightly below the torque that the moves need.",
            {key: rounded(share * peak_nm, 3)},
        )
        hardest = Settings("", {key: hardest_share * peak_nm})
        theme = theme._replace(settings=[limit], hardest=[hardest])
        if calibration.first_problem(theme, follows=False) is None:
            break
    return theme


def wind_up(bench: Bench, sign: int) -> Theme:
    """Large errors on jammed joints, after which the torque must leave its limit."""
    robot, targets = bench.robot, bench.robot.targets
    limits_nm = {
        f"board.{joint}.servo.torque_limit_nm": min(
            robot.boards[joint].servo.torque_limit_nm, rounded(robot.gravity_nm(joint), 3)
        )
        for joint in targets
    }
    restart = [turn(joint, 0.0) for joint in targets]
    restart += [
        event("unplug", 0.05 * place, joint=joint, duration_s=REBOOT_S)
        for place, joint in enumerate(targets, start=1)
    ]
    pulse = Step(
        "A brief large error, and then a small one in each direction.",
        2,
        [turn(joint, sign * deg, at_s) for at_s, deg in PULSE for joint in targets],
        per_line=len(targets),
    )
    steps = [
        Step("Jammed motors keep the errors constant.", 0, jams(robot.boards)),
        *[pulse] * PULSES,
        Step("A restart clears the integrators, which may rest at a limit.", 0, restart),
    ]
    return Theme(
        f"control-wind-up-{DIRECTIONS[sign]}.toml",
        "A torque must leave its limit when the error reverses. Reveals wind-up: an integrator that"
        " keeps growing while the motor saturates.",
        bench.upright,
        [step.fixed() for step in steps],
        allow=(*LENIENT, *OF_STATIC_ERROR),
        settings=[
            Settings("Each motor can just hold its load horizontally.", limits_nm),
            Settings("All joints follow their references.", {"election.enabled": False}),
        ],
    )


def counters(bench: Bench) -> Theme:
    """Motion around the ticks at which a signed and an unsigned count of 16 bits wrap."""
    robot, joint, tick_s = bench.robot, _agile_joint(bench.robot), bench.robot.scenario.run.tick_s
    lead_s, wrap_s = 1.2 * robot.scenario.election.period_ticks * tick_s, WRAP_TICKS * tick_s
    events = [*jams([joint], duration_s=1.5 * lead_s), *_half_move(bench, joint, 1).events]
    comment = f"{joint} gets a reference, but is jammed until just after the wrap. It then returns."
    busy = [Step(comment, 2, events), push(robot, 0.5)]
    return Theme(
        "control-counters.toml",
        f"The robot moves in the ticks {WRAP_TICKS:,} and {2 * WRAP_TICKS:,}. Reveals timers and"
        " sequence numbers that overflow, and sums that drift.",
        bench.upright,
        [wait(max(wrap_s - lead_s, 0)), *busy, wait(max(wrap_s - 3, 0)), *busy],
    )


def long_jam(bench: Bench) -> Theme:
    """A release after an error that is too small to saturate the motor."""
    joint = _agile_joint(bench.robot)
    events = [*jams([joint], duration_s=10), *_half_move(bench, joint, 10).events]
    return Theme(
        f"{OPTIONAL}/control-long-jam.toml",
        "A joint is released after a long jam. Reveals wind-up below the torque limit. A correct"
        " law fails here if only that limit stops its fast integrator.",
        bench.upright,
        [Step(f"{joint} cannot follow its reference, which returns as the jam ends.", 16, events)],
        allow=LARGE,
    )


def other_tick(bench: Bench) -> Theme:
    """The first test at half the rate or, if the built-in boards fail there, at twice the rate."""
    theme = rising(bench.robot, bench.upright)
    theme = theme._replace(
        allow=(*theme.allow, *OF_LONG_SOLE),
        name=f"{OPTIONAL}/control-other-tick.toml",
        description="The loop runs at another rate. Reveals a fixed time step in integrators,"
        " filters and differences. Correct code may be written for one rate.",
    )
    tick_ms = 1e3 * bench.robot.scenario.run.tick_s
    slower, faster = (
        theme._replace(settings=[Settings("Another tick.", {"run.tick_ms": round(ms, 9)})])
        for ms in (2 * tick_ms, tick_ms / 2)
    )
    return faster if bench.calibration.first_problem(slower, follows=True) else slower


def _turns_deg(bench: Bench, sizes_deg: dict[str, float], sign: int) -> dict[str, float]:
    """Return the turn of each target that has room for one."""
    robot, turns_deg = bench.robot, {}
    for joint in robot.targets:
        size_deg = sizes_deg[robot.boards[joint].controls]
        if (room_deg := robot.room_deg(bench.upright, joint, sign)) > 1.0:
            turns_deg[joint] = sign * min(size_deg, room_deg)
    return turns_deg


def _half_move(bench: Bench, joint: str, hold_s: float) -> Step:
    wanted_deg = MOVE_DEG[bench.robot.boards[joint].controls] / 2
    return move(joint, [bench.robot.roomier_turn_deg(bench.upright, joint, wanted_deg)], hold_s)


def _agile_joint(robot: Robot) -> str:
    """Return the target that can move the furthest; among equals, the highest."""
    return max(reversed(robot.targets), key=lambda joint: MOVE_DEG[robot.boards[joint].controls])
