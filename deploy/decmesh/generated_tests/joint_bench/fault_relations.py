"""The bench tests with faults of sensors, links and boards, under a load.

The factors admit an integrator that is still settling, and an isolated board that sags.
"""

from decmesh.generated_tests.joint_bench.fixture import KNOCK_S, REBOOT_S, Fixture
from decmesh.generated_tests.joint_bench.motion_relations import ERROR, SWING, TRAVEL
from decmesh.generated_tests.joint_bench.script import Script
from decmesh.generated_tests.plan import OPTIONAL
from decmesh.generated_tests.promises import TORQUE, TORQUE_STEP

PROBE_S = 7.5
SERIES = {"every_s": 0.237, "count": 3}
"""A repeated fault meets other phases of the election and the bus."""
GAPS_S, OUTAGES_S = 1.2, 3.2
"""The time for the gaps of one sensor, and for the faults of all of them."""


def faults(f: Fixture) -> Script:
    """Each group of faults ends with a probe, before a restart can clear its damage."""
    stimulus = "It carries a load through faults. A push and a reference step follow each kind."
    t = Script(f, "faults", stimulus, f.lean_deg)
    t.wait(5)
    first = _probe(t)
    _sensor_faults(t, first)
    _compare_probe(t, first, "sensor faults")
    if len(f.robot.boards) > 1:
        _link_faults(t, first)
        _compare_probe(t, first, "link faults")
    t.explain("The board restarts.")
    t.restart()
    t.wait(5)
    _compare_probe(t, first, "a restart")
    return t


def lossy(f: Fixture) -> Script | None:
    """The board bridges lost frames, so a law must keep what it has learnt."""
    if len(f.robot.boards) == 1:
        return None
    t = Script(f, "lossy", "It bears a steady push and gets knocks, without and with frame loss.")
    t.wait(1)
    t.explain("The steady push lasts to the end.")
    t.push(f.side * f.push_nm, 30)
    yielded = t.of(TRAVEL, t.wait(8), 4)
    t.explain("Frames are lost.")
    t.do("loss", loss=0.25, duration_s=4)
    start = t.wait(7)
    meaning, before = "Lost frames do not enlarge the steady error", t.of(ERROR, start - 1, 1)
    t.require(meaning, t.of(ERROR, start, 4), (1.5, before), (0.3, yielded), f.slack_deg)
    t.explain("A light knock, and another one while frames are lost.")
    t.push(-f.side * f.knock_nm / 4, KNOCK_S)
    clean = t.wait(6)
    t.do("loss", loss=0.25, duration_s=4)
    t.wait(0.1)
    t.push(-f.side * f.knock_nm / 4, KNOCK_S)
    start = t.wait(4)
    meaning = "Lost frames do not change the response to a knock"
    for quantity, slack in ((TRAVEL, f.slack_deg), (SWING, f.slack_nm)):
        t.require(meaning, t.of(quantity, start, 4), (1.5, t.of(quantity, clean, 4)), slack)
    return t


def garbage(f: Fixture) -> Script | None:
    """Random readings for code that replaces a board. A control law gets them in `faults`."""
    if not f.robot.checks_own_readings:
        return None
    stimulus = "Its sensors deliver random values. Correct firmware may rely on their checksums."
    t = Script(f, "garbage", stimulus, f.lean_deg)
    t.name = f"{OPTIONAL}/{t.name}"
    t.wait(5)
    first = _probe(t)
    t.explain("Each sensor fails briefly.")
    for joint, sensor in sensors_of(f):
        t.do("sensor", joint=joint, sensor=sensor, fault="garbage", duration_s=0.006, **SERIES)
        _stays_calm(t, first, f"while the {sensor} fails", GAPS_S, is_free=True)
    return t


def sensors_of(f: Fixture) -> list[tuple[str, str]]:
    """Return the joint's sensors, and an IMU from which it gets its orientation."""
    boards = f.robot.boards
    own = [(f.joint, name) for name in ("encoder", "gyroscope") if name in f.board.sensor_names]
    return [*own, (next(name for name in reversed(boards) if boards[name].imu), "imu")]


def _probe(t: Script) -> float:
    f = t.fixture
    t.explain("A push, and a reference step with its return.")
    t.push(-f.side * f.push_nm, 2.5)
    start = t.wait(4.5)
    t.turn(t.start_deg - f.side * f.step_deg)
    t.wait(1.5)
    t.turn(t.start_deg)
    t.wait(3)
    t.own_windows[TORQUE_STEP].append(t.window(start, PROBE_S))
    return start


def _compare_probe(t: Script, first: float, cause: str) -> None:
    f, start, yielded = t.fixture, _probe(t), t.of(TRAVEL, first, 2.5)
    meaning = f"After {cause}, a push moves the joint as before"
    t.require(meaning, t.of(TRAVEL, start, 2.5), (1.3, yielded), f.slack_deg)
    t.require(
        f"After {cause}, a push leaves no larger error",
        t.of(ERROR, start + 2, 0.5),
        (1.5, t.of(ERROR, first + 2, 0.5)),
        (1.5, t.of(ERROR, first - 1, 1)),
        (0.3, yielded),
        f.slack_deg,
    )
    meaning, moved = f"After {cause}, the joint follows as before", t.of(TRAVEL, start + 4.5, 1.5)
    t.require(meaning, t.of(TRAVEL, first + 4.5, 1.5), (2, moved), f.slack_deg)
    meaning, before = f"After {cause}, the torque is as smooth", t.of(TORQUE_STEP, first, PROBE_S)
    t.require(meaning, t.of(TORQUE_STEP, start, PROBE_S), (2, before), f.slack_nm)


def _stays_calm(t: Script, first: float, during: str, length_s: float, *, is_free: bool) -> None:
    f, start = t.fixture, t.wait(length_s)
    meaning, usual = f"The torque has no kick {during}", t.of(TORQUE, first - 1, PROBE_S + 1)
    t.require(meaning, t.of(TORQUE, start, length_s), (1.5, usual), 2 * f.slack_nm)
    if is_free:
        meaning, usual = f"The joint holds its load {during}", t.of(ERROR, first - 1, 5.5)
        t.require(meaning, t.of(ERROR, start, length_s), (2.5, usual), 2 * f.slack_deg)


def _sensor_faults(t: Script, first: float) -> None:
    """A basic board goes limp without a sensor, so its joint is jammed for the gaps too."""
    f, sensors = t.fixture, sensors_of(t.fixture)
    is_free = f.robot.scenario.failsafe.operational and not f.robot.checks_own_readings
    t.explain("Each sensor has brief gaps.")
    loaded = t.of(TORQUE, t.now_s - 0.1, 0.1)
    if not is_free:
        t.jam(GAPS_S * len(sensors) + OUTAGES_S)
    for joint, sensor in sensors:
        gap = {"joint": joint, "sensor": sensor, "fault": "off"}
        t.do("sensor", 0.0, duration_s=0.003, **gap)
        t.do("sensor", 0.3, duration_s=0.012, **SERIES, **gap)
        _stays_calm(t, first, f"during gaps of the {sensor}", GAPS_S, is_free=is_free)
        meaning, after = f"The torque is back after gaps of the {sensor}", t.now_s - 0.35
        t.require(meaning, loaded, (3, t.of(TORQUE, after, 0.25)), f.slack_nm)
    t.explain(
        "While the joint is jammed, all its sensors fail, and then many readings are missing."
    )
    if is_free:
        t.jam(OUTAGES_S)
    t.do("sensor", 0.1, joint=f.joint, sensor="all", fault="off", duration_s=0.4)
    t.do("sensor", 1.0, joint=f.joint, fault="intermittent", probability=0.2, duration_s=1.2)
    _stays_calm(t, first, "around an outage of the sensors", 2.3, is_free=False)
    if not f.robot.checks_own_readings:
        t.do("sensor", joint=f.joint, fault="garbage", duration_s=0.006)
    t.wait(5)


def _link_faults(t: Script, first: float) -> None:
    f = t.fixture
    t.explain("Frames are lost, and each cable of the board is cut briefly.")
    t.do("loss", loss=0.25, duration_s=2)
    _stays_calm(t, first, "while frames are lost", 2.5, is_free=True)
    for link in f.cables():
        t.do("cut", link=link, duration_s=0.4)
        _stays_calm(t, first, f"while {link} is cut", 1.5, is_free=True)
    t.explain("While the joint is jammed, its board is cut off, and then gets bad frames.")
    t.jam(4)
    t.do("cut", 0.1, link=f.joint, duration_s=1.1)
    late_ms = round(1e4 * f.tick_s, 6)
    t.do(
        "faults",
        1.3,
        delay_ms=late_ms,
        jitter_ms=late_ms,
        duplicate=0.5,
        corrupt=0.2,
        duration_s=1.1,
    )
    t.explain(f"{f.neighbour} restarts.")
    t.do("unplug", 2.6, joint=f.neighbour, duration_s=REBOOT_S)
    t.wait(7)
