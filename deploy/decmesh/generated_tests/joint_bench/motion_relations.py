"""The bench tests without faults of sensors or links: one function per test.

Each relation compares two parts of one run, and holds for any reasonable law. Three plausible ones
do not hold, and are absent. A restart may step the torque, because it loses the integrator. A
hand-over may double the torque of a PD law. A law that overcompensates gravity reaches only half of
a step.
"""

from math import ceil, inf

from decmesh.generated_tests.control.steps import rounded
from decmesh.generated_tests.joint_bench.fixture import HALF_TURN_DEG, KNOCK_S, Fixture
from decmesh.generated_tests.joint_bench.script import Script
from decmesh.generated_tests.promises import SPEED, TORQUE, TORQUE_STEP, WHOLE_RUN, promised

ERROR, TRAVEL, SWING, MEAN = "error_deg", "travel_deg", "torque_swing_nm", "mean_torque_nm"
FOLLOWED_SHARE = 0.3
WRAP_TICKS = 2**15
JAMMED_ERROR_DEG, FAR_ERROR_DEG, LARGEST_ERROR_DEG = 30.0, 65.0, 170.0
CATCH_DEG = 12.0
"""A stop this far away catches a joint before it counts as fallen."""


def mirror(f: Fixture) -> Script:
    """The factors admit a static offset, which adds to one side, and a soft law, which creeps."""
    t = _script(f, "mirror", "It gets a steady push and a reference step in each direction.")
    t.wait(2)
    rest, pushes, steps = t.of(ERROR, 1, 1), [], []
    t.explain("A restart follows each push, so that both begin with a clean state.")
    for sign in (1, -1):
        t.push(sign * f.push_nm, 8)
        pushes.append(t.wait(11))
        t.restart()
        t.wait(2)
    for own, other in (pushes, pushes[::-1]):
        yielded, steady = t.of(TRAVEL, own, 4), t.of(ERROR, own + 7, 1)
        meaning = "A push moves the joint equally far in both directions"
        t.require(meaning, yielded, (1.5, t.of(TRAVEL, other, 4)), f.slack_deg)
        meaning = "A steady push leaves the same error in both directions"
        mirrored = t.of(ERROR, other + 7, 1)
        t.require(meaning, steady, (2, mirrored), (3, rest), (0.2, yielded), f.slack_deg / 2)
        meaning = "The error does not grow under a steady push"
        t.require(meaning, steady, (1.2, t.of(ERROR, own, 3)), f.slack_deg / 2)
        meaning = "The torque calms down under a steady push"
        t.require(meaning, t.of(SWING, own + 6, 2), (0.5, t.of(SWING, own + 0.5, 2)), f.slack_nm)
    t.explain("The reference steps, and returns.")
    for sign, hold_s in ((1, 8), (-1, 3)):
        t.turn(sign * f.step_deg)
        steps.append(t.wait(hold_s))
        t.turn(0.0)
        t.wait(3)
    for own, other in (steps, steps[::-1]):
        _follows(t, f.step_deg, own, 3)
        for quantity, slack in ((SPEED, 2 * f.slack_deg), (TORQUE_STEP, f.slack_nm / 4)):
            meaning = "A reference step has the same effect in both directions"
            t.require(
                meaning, t.of(quantity, own - 0.1, 3), (2, t.of(quantity, other - 0.1, 3)), slack
            )
    meaning = "A lean leaves no larger error than a push with the same torque"
    pushed = t.of(ERROR, pushes[0] + 7, 1)
    t.require(meaning, t.of(ERROR, steps[0] + 7, 1), (2, pushed), (2, rest), 2 * f.slack_deg)
    return t


def far(f: Fixture) -> Script:
    """Gravity speeds one of the moves up. After a restart, the torque may fade in."""
    t = _script(f, "far", "It makes a large move and returns, and restarts at both ends.")
    hold_s, moves = 3 + ceil(abs(f.lean_deg) / 5), []
    t.wait(1)
    for turn_deg in (f.lean_deg, 0.0):
        t.explain("The joint moves. It is then jammed, and its board restarts.")
        t.turn(turn_deg)
        moves.append(t.wait(hold_s))
        _follows(t, abs(f.lean_deg), moves[-1], hold_s)
        t.jam(3)
        t.wait(0.1)
        t.restart()
        start = t.wait(4.5)
        meaning, later = "A restart at rest gives no kick", t.of(TORQUE, start + 1.5, 0.5)
        t.require(meaning, t.of(TORQUE, start, 1), (1.2, later), 2 * f.slack_nm)
    for own, other in (moves, moves[::-1]):
        meaning, back = "A large move is as fast as its return", t.of(SPEED, other, hold_s)
        t.require(meaning, t.of(SPEED, own, hold_s), (2.5, back), 2 * f.slack_deg)
    return t


def knocks(f: Fixture) -> Script:
    """The larger knock gives a high speed over a small angle. The factor admits gain schedules."""
    t, starts = _script(f, "knocks", "It gets short pushes of two sizes."), {}
    t.wait(1)
    t.explain("A light knock, and one of four times its size in each direction.")
    for share in (0.25, 1, -1):
        t.push(share * f.knock_nm, KNOCK_S)
        starts[share] = t.wait(3)
    for own in (1, -1):
        meaning, light = "A fast motion gives no jump of the torque", starts[0.25]
        step = t.of(TORQUE_STEP, starts[own], 3)
        t.require(meaning, step, (10, t.of(TORQUE_STEP, light, 3)), 2 * f.slack_nm)
        meaning = "A knock moves the joint equally far in both directions"
        mirrored = t.of(TRAVEL, starts[-own], 3)
        t.require(meaning, t.of(TRAVEL, starts[own], 3), (1.5, mirrored), 2 * f.slack_deg)
    return t


def late(f: Fixture) -> Script:
    """A push begins just before each wrap of a signed and an unsigned count of 16 bits."""
    stimulus = f"It carries a load, and gets the same push until after tick {2 * WRAP_TICKS:,}."
    t, wrap_s = _script(f, "late", stimulus, f.lean_deg), WRAP_TICKS * f.tick_s
    period_s = t.ticks_s(wrap_s / max(1, round(wrap_s / 4)))
    first = _step_and_return(t)
    t.wait(period_s * ceil((t.now_s + 0.15) / period_s) - 0.15 - t.now_s)
    count = max(ceil(2 * wrap_s / period_s) + 1, 8)
    t.explain("The pushes.")
    t.push(0.5 * f.side * f.push_nm, period_s / 2, every_s=period_s, count=count)
    start = t.wait(count * period_s) + period_s
    middle = start + 3 * period_s
    slacks = {ERROR: f.slack_deg, SPEED: 2 * f.slack_deg, TORQUE_STEP: f.slack_nm / 2}
    for quantity, slack in slacks.items():
        later, early = t.of(quantity, middle, t.now_s - middle), t.of(quantity, start, 3 * period_s)
        t.require("The late pushes have the effect of the early ones", later, (1.5, early), slack)
    last = _step_and_return(t)
    for quantity in (SPEED, TORQUE_STEP):
        meaning, early = "A late step is as gentle as an early one", t.of(quantity, first, 2)
        t.require(meaning, t.of(quantity, last, 2), (1.5, early), slacks[quantity])
    return t


def _step_and_return(t: Script) -> float:
    t.wait(2)
    t.explain("A reference step, and its return.")
    t.turn(t.start_deg - t.fixture.side * t.fixture.step_deg)
    start = t.wait(1)
    t.turn(t.start_deg)
    t.wait(1)
    return start


def elections(f: Fixture) -> Script | None:
    """A locked rival leads while it has a distant reference. A PD law sags at each hand-over."""
    if (rival := f.neighbour) is None or not f.robot.has_elections:
        return None
    t = _script(f, "elections", f"It gets references and a push while {rival} takes the lead.")
    del t.keys["election.enabled"]
    period_s = f.robot.scenario.election.period_ticks * f.tick_s
    turn_s = period_s * ceil(0.4 / period_s)
    rest = t.of(ERROR, t.wait(1.5), 1.5)
    t.explain("An ordinary step, and its return.")
    t.turn(f.step_deg)
    ordinary = t.of(TRAVEL, t.wait(2.5), 2.5)
    t.turn(0.0)
    t.wait(4)
    t.explain(f"While {rival} leads, the board restarts, and gets the same step.")
    t.rival_leads(2 * turn_s + 3.5 + f.boot_s, JAMMED_ERROR_DEG)
    t.wait(turn_s)
    t.restart()
    t.wait(turn_s + 1)
    t.turn(f.step_deg)
    waiting, moving = t.wait(2.5), t.wait(3 + turn_s)
    meaning = "The joint waits while another one leads"
    t.require(meaning, t.of(TRAVEL, waiting, 2.4), (0.5, ordinary), (2, rest), f.slack_deg)
    meaning = "A step that had to wait is as large as an ordinary one"
    t.require(meaning, ordinary, (1.5, t.of(TRAVEL, waiting, 5.5 + turn_s)), f.slack_deg)
    t.require(meaning, t.of(TRAVEL, moving, 3), (2, ordinary), f.slack_deg)
    t.explain("The joint leans under a steady push, and the lead changes 12 times.")
    sign = f.directions(2 * f.step_deg)[0]
    t.turn(2 * sign * f.step_deg)
    t.wait(3)
    t.push(sign * f.push_nm, 8 + 12 * turn_s)
    pushed, start = t.wait(8), t.now_s
    for _ in range(6):
        t.rival_leads(turn_s, JAMMED_ERROR_DEG)
        t.wait(2 * turn_s)
    t.require(
        "Hand-overs do not enlarge the steady error",
        t.of(ERROR, start, 12 * turn_s),
        (5, t.of(ERROR, start - 2, 2)),
        (0.25, t.of(TRAVEL, pushed, 4)),
        f.slack_deg / 2,
    )
    meaning, usual = "Hand-overs at rest give no kick", t.of(TORQUE, pushed, 8)
    t.require(meaning, t.of(TORQUE, start, 12 * turn_s), (4, usual), 2 * f.slack_nm)
    return t


def wind_up(f: Fixture) -> Script:
    """A torque that settles early must also reverse early. One that visibly grows may be slow."""
    limit_nm = rounded(min(f.board.servo.torque_limit_nm, f.mgh_nm), 3)
    t = _jammed(f, "wind-up", "It is jammed, and gets long errors in both directions.", limit_nm)
    t.explain("After a restart, each error shows how long the torque grows.")
    growth, far_signs = {}, f.directions(JAMMED_ERROR_DEG)
    turns_deg = {s: s * (JAMMED_ERROR_DEG if s in far_signs else f.step_deg) for s in (1, -1)}
    for sign in (1, -1):
        t.turn(turns_deg[sign])
        t.restart()
        start = t.wait(22)
        growth[sign] = t.of(SWING, start + 3, 18.9)
        meaning = "The torque does not keep growing beyond the motor's limit"
        t.require(meaning, t.of(SWING, start + 7, 14.9), limit_nm)
    t.explain("The error then reverses twice.")
    for sign in (1, -1):
        t.turn(turns_deg[sign])
        start = t.wait(20)
        if sign not in far_signs:
            continue
        meaning, before = "The torque falls when its error reverses", t.of(MEAN, start - 0.6, 0.5)
        t.require(meaning, (0.9 * sign, before), (sign, t.of(MEAN, start + 8, 0.5)), f.slack_nm)
        soon, end = t.of(MEAN, start + 9, 0.5), t.of(MEAN, start + 19.4, 0.5)
        more, less = (end, soon) if sign > 0 else (soon, end)
        meaning = "The torque reverses in time after a long error"
        t.require(meaning, more, less, (2.5, growth[sign]), 0.15 * limit_nm)
        meaning = "A large torque has the sign that reduces the error"
        t.require(meaning, (-sign, end), growth[sign], f.slack_nm)
    return t


def saturation(f: Fixture) -> Script:
    """A law may derate its motor, but not below a quarter."""
    limit_nm = rounded(f.push_nm, 3)
    t = _jammed(f, "saturation", "It is jammed, and has a very low torque limit.", limit_nm)
    t.explain("The board restarts with a large error in each direction.")
    for sign in f.directions(JAMMED_ERROR_DEG):
        t.turn(sign * JAMMED_ERROR_DEG)
        t.restart()
        mean = t.of(MEAN, t.wait(2.2) + 1, 1)
        t.require("A saturated torque keeps its sign", 0.25 * limit_nm, (sign, mean))
    t.explain("The code must survive a start even further from its reference.")
    for sign in f.directions(FAR_ERROR_DEG):
        t.turn(sign * FAR_ERROR_DEG)
        t.restart()
        t.wait(0.3)
    return t


def residue(f: Fixture) -> Script:
    """An integrator may keep any share of a saturated torque, but the same on both sides."""
    limit_nm = rounded(f.push_nm / 5, 3)
    t = _jammed(f, "residue", "It is jammed, and saturates briefly in each direction.", limit_nm)
    offset, left = t.of(TORQUE, t.wait(1), 1), []
    t.explain("Each error begins with a restart, and ends after 3 s.")
    for sign in (1, -1):
        t.turn(sign * f.step_deg)
        t.restart()
        t.wait(3)
        t.turn(0.0)
        left.append(t.of(TORQUE, t.wait(1.5) + 1, 0.5))
    for own, other in (left, left[::-1]):
        meaning = "Saturation leaves the same torque behind in both directions"
        t.require(meaning, own, (2, other), (3, offset), 0.3 * limit_nm)
    return t


def peak(f: Fixture) -> Script | None:
    """Errors so large that only a limit in the law can keep a promised torque."""
    if promised(f.robot.promises, f.joint, TORQUE) == inf:
        return None
    stimulus = "It is jammed, and gets the largest errors."
    t = _jammed(f, "peak", stimulus, f.board.servo.torque_limit_nm)
    t.explain("The references are the furthest that the board accepts.")
    for sign in (1, -1):
        t.turn(sign * min(LARGEST_ERROR_DEG, HALF_TURN_DEG - sign * f.reference_deg))
        t.wait(8)
    return t


def load(f: Fixture) -> Script:
    """A correct law may be made for one mass, so stops catch the joint."""
    t = _script(f, "load", "It leans, gets a further load, and restarts.", f.lean_deg)
    angle_deg = f.angle_deg(f.joint) + f.lean_deg
    stops = {"low_deg": round(angle_deg - CATCH_DEG), "high_deg": round(angle_deg + CATCH_DEG)}
    t.keys[f"board.{f.joint}.stops"] = stops
    before = t.of(ERROR, t.wait(2), 2)
    t.explain("The load adds a fifth to the joint's m g h.")
    t.load()
    loaded = t.of(ERROR, t.wait(4) + 3, 1)
    t.restart()
    meaning = "A restart does not improve the response to a load"
    t.require(
        meaning, loaded, (1.25, t.of(ERROR, t.wait(4) + 2, 2)), (0.5, before), 2 * f.slack_deg
    )
    return t


def _script(f: Fixture, name: str, stimulus: str, start_deg: float = 0.0) -> Script:
    script = Script(f, name, stimulus, start_deg)
    script.own_windows[TORQUE_STEP].append(WHOLE_RUN)
    return script


def _jammed(f: Fixture, name: str, stimulus: str, limit_nm: float) -> Script:
    t = _script(f, name, stimulus)
    t.keys[f"board.{f.joint}.servo.torque_limit_nm"] = limit_nm
    t.do("motor", joint=f.joint, fault="jammed")
    t.wait(0.5)
    return t


def _follows(t: Script, size_deg: float, start_s: float, length_s: float) -> None:
    if (least_deg := FOLLOWED_SHARE * size_deg - t.fixture.sticks_deg) > 0:
        t.require("The joint follows its reference", least_deg, t.of(TRAVEL, start_s, length_s))
    t.own_windows[SPEED].append(t.window(start_s, length_s))
