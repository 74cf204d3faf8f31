"""The tests that compare a control law with its baseline, tick by tick.

The baseline decides what is right, so no stimulus needs a margin or a calibration, and the body's
own warnings are allowed. The stimuli only have to reach every branch:

1. The board does not restart before tick 65,536, so that counters overflow and damage accumulates.
2. The sensors keep their noise, and the torque limit and the tick stay, because a correct port may
   have both built in. An optional test changes them.
3. A spring holds the joint, so that it falls with no law, and a moment takes it through its range.
4. A fault that follows another meets a law in its fault mode, and a board distrusts a sensor for
   longer after each failure. So each kind also occurs once after a restart and a calm second.
"""

from collections.abc import Iterable, Iterator
from math import copysign, degrees, inf, radians, sin

from decmesh.generated_tests.control.robot import NO_BASELINE
from decmesh.generated_tests.control.steps import rounded
from decmesh.generated_tests.joint_bench.fault_relations import sensors_of
from decmesh.generated_tests.joint_bench.fixture import KNOCK_S, REBOOT_S, Fixture, wrapped
from decmesh.generated_tests.joint_bench.motion_relations import WRAP_TICKS
from decmesh.generated_tests.joint_bench.script import Script
from decmesh.generated_tests.plan import BASE, OPTIONAL, GeneratedFile, Limit, Settings
from decmesh.generated_tests.promises import promised
from decmesh.metrics.measures.mismatch import LOAD_SHARE, MISMATCH
from decmesh.scenario.joint_terms import exact_number
from decmesh.scenario.schema.units import Table
from decmesh.verdict.records.allow_lists import OF_BASELINE

SPRING = 1.2
"""Times m g h."""
RANGE_DEG, ANKLE_RANGE_DEG, RIVAL_DEG = 65.0, 20.0, 90.0
SINES_HZ = [0.37, 1.9, 7.3, 23.0]
CALM_S = 1.1
"""A second, and the time in which a restarted board gets its first samples."""
SOCKET = "test_module"


def baseline_tests(f: Fixture) -> Iterator[GeneratedFile]:
    """Yield the tests of a joint that has a baseline."""
    t = _on_bench(f, "It gets moves, pushes, elections, faults, a load, a jam and restarts.")
    for part in (_moves, _pushes, _elections, _faults, _load, _range, _late, _jam, _restarts):
        part(t)
    _single_sensor_faults(t)
    if f.neighbour:
        _single_link_faults(t)
        _after_calm(t, "unplug", REBOOT_S, joint=f.neighbour)
        _faults_with_errors(t)
    yield _file(t, f"baseline-{f.joint}-bench.toml")
    yield _free(f)
    if f.carried == [f.joint]:
        yield _with_module(f)
    t = _on_bench(f, "It has a low torque limit, and another tick unless that would load a bus.")
    if not f.robot.scenario.bus:
        t.tick_s = f.tick_s / 2
        t.keys["run.tick_ms"] = round(1e3 * t.tick_s, 9)
    t.keys[f"board.{f.joint}.servo.torque_limit_nm"] = rounded(2 * f.push_nm, 3)
    _moves(t)
    yield _file(t, f"{OPTIONAL}/baseline-{f.joint}-other-settings.toml")


def _on_bench(f: Fixture, stimulus: str) -> Script:
    t = Script(f, "", stimulus, f.lean_deg / 2)
    spring = {
        "stiffness_nm_rad": rounded(SPRING * f.mgh_nm),
        "rest_deg": wrapped(f.angle_deg(f.joint)),
    }
    t.keys = _alone(f) | {f"board.{f.joint}.passive.{key}": value for key, value in spring.items()}
    return t


def _alone(f: Fixture) -> Table:
    """Return the keys that remove the baselines of the other joints, which have their own tests."""
    others = (joint for joint, each in f.robot.boards.items() if each.baseline and joint != f.joint)
    return {f"board.{joint}.baseline": False for joint in others}


def _ends_deg(f: Fixture) -> tuple[float, float]:
    angle_deg, stops = f.angle_deg(f.joint), f.board.stops
    size_deg = RANGE_DEG if f.parent else ANKLE_RANGE_DEG
    low, high = (None, None) if stops is None else (stops.low_rad, stops.high_rad)
    return (
        round(angle_deg - size_deg if low is None else degrees(low), 3),
        round(angle_deg + size_deg if high is None else degrees(high), 3),
    )


def _file(t: Script, name: str) -> GeneratedFile:
    f, file = t.fixture, t.file(with_code=True)
    base = _base(f, f.settings(is_ideal=False), f"baseline-{f.joint}")
    return file._replace(name=name, limits=[_limit(f)], base=base)


def _base(f: Fixture, settings: Iterable[Settings], name: str) -> GeneratedFile:
    shared = (each for each in f.robot.base(with_code=True).settings if each.comment != NO_BASELINE)
    own = (each for each in settings if "allow" not in each.keys)
    allowed = {"allow": sorted({*f.robot.allowed, *map(str, OF_BASELINE)})}
    return GeneratedFile(
        f"{BASE}/{name}.toml",
        "The base of tests that compare a law with its baseline.",
        [*shared, *own, Settings("Only the comparison counts.", allowed)],
    )


def _limit(f: Fixture) -> Limit:
    stated = promised(f.robot.promises, f.joint, MISMATCH)
    limit_nm = stated if stated < inf else rounded(LOAD_SHARE * f.mgh_nm)
    requirement = f"{f.joint}.{MISMATCH} <= {exact_number(limit_nm)}"
    return Limit(requirement, "The law gives the torque of its baseline, apart from rounding.")


def _free(f: Fixture) -> GeneratedFile:
    """Only here do the segments above move against the joint's own."""
    t, robot = Script(f, "", "", locks=False), f.robot
    t.wait(3)
    t.explain("A push in each direction.")
    for sign in (1, -1):
        force_n = rounded(sign * 0.02 * robot.weight_n)
        t.do("push", segment=robot.trunk, force_n=force_n, duration_s=0.1)
        t.wait(1.5)
    t.keys = _alone(f)
    return t.file(with_code=True)._replace(
        name=f"baseline-{f.joint}-free.toml",
        description="The free robot has the scenario's own start, and gets pushes.",
        limits=[_limit(f)],
        base=_base(f, (), "baseline"),
    )


def _with_module(f: Fixture) -> GeneratedFile:
    """A top joint needs no frames for its samples, so only a module can make them incomplete."""
    t, link = _on_bench(f, "It carries a light module, whose frames are lost."), f.board.link
    t.keys |= {"election.enabled": False, "socket": [{"name": SOCKET, "segment": f.segment}]}
    light = {"mass_kg": rounded(link.mass_kg / 100), "length_m": link.length_m, "com_m": link.com_m}
    module = {"controls": "joint-angle", "lumped_delay_ms": 0, "link": {"name": SOCKET, **light}}
    t.do("plug", joint=SOCKET, module=module)
    t.wait(0.1)
    t.do("motor", joint=SOCKET, fault="jammed")
    _single_link_faults(t)
    _faults_with_errors(t)
    return _file(t, f"baseline-{f.joint}-module.toml")


def _moves(t: Script) -> None:
    f = t.fixture
    t.explain("Small, ordinary and large references in both directions.")
    t.wait(1)
    for size_deg, hold_s in ((f.step_deg / 10, 1), (f.step_deg, 1.2), (abs(f.lean_deg), 2)):
        for sign in (1, -1):
            t.turn(sign * size_deg)
            t.wait(hold_s)
    t.turn(0.0)
    t.wait(3)


def _pushes(t: Script) -> None:
    f = t.fixture
    t.explain("Steady pushes and knocks, of two sizes and in both directions.")
    for torque_nm, duration_s, wait_s in (
        (f.push_nm, 1.5, 1.8),
        (3 * f.push_nm, 1.5, 2),
        (f.knock_nm / 4, KNOCK_S, 0.7),
        (f.knock_nm, KNOCK_S, 1.2),
    ):
        for sign in (1, -1):
            t.push(sign * torque_nm, duration_s)
            t.wait(wait_s)


def _shake(t: Script, length_s: float) -> None:
    stimulus = {"kind": "sines", "frequencies_hz": SINES_HZ, "length_s": length_s, "fade_s": 0.2}
    moment_nm = rounded(t.fixture.push_nm / 2)
    t.do("wrench", segment=t.fixture.segment, moment_nm=moment_nm, stimulus=stimulus)


def _elections(t: Script) -> None:
    f = t.fixture
    turn_s = max(0.4, 3 * f.robot.scenario.election.period_ticks * f.tick_s)
    t.explain("Another joint takes the lead during a move, before a move, and under a push.")
    for turn_deg, early_s in ((f.lean_deg, 0.2), (0.0, -turn_s), (f.lean_deg / 2, 0.2)):
        t.push(f.side * f.push_nm, turn_s)
        t.wait(max(-early_s, 0.0) + 0.01)
        t.turn(turn_deg)
        t.now_s += early_s
        t.rival_leads(2 * turn_s, RIVAL_DEG)
        t.wait(2 * turn_s + 1.5)


def _faults(t: Script) -> None:
    f = t.fixture
    t.explain("The joint is shaken, and its sensors fail in many ways.")
    _shake(t, 28)
    t.wait(2)
    for joint, sensor in sensors_of(f):
        for fault, duration_s in (
            ("off", 0.003),
            ("garbage", 0.002),
            ("off", 0.015),
            ("garbage", 0.008),
            ("offset", 0.1),
            ("stuck", 0.1),
            ("intermittent", 0.3),
            ("off", 0.3),
        ):
            t.do("sensor", joint=joint, sensor=sensor, fault=fault, duration_s=duration_s)
            t.wait(duration_s + 0.35)
    t.do("sensor", joint=f.joint, sensor="all", fault="off", duration_s=0.1)
    t.wait(1)
    t.explain("Its links fail.")
    if len(f.robot.boards) > 1:
        t.do("loss", loss=0.25, duration_s=1.5)
        t.wait(2)
        brief = ((link, duration_s) for link in f.cables() for duration_s in (0.015, 0.3))
        for link, duration_s in (*brief, (f.joint, 1.5)):
            t.do("cut", link=link, duration_s=duration_s)
            t.wait(duration_s + 0.5)
        t.do("unplug", joint=f.neighbour, duration_s=REBOOT_S)
        t.wait(1)


def _load(t: Script) -> None:
    t.explain("A load adds a fifth to the joint's m g h, and is removed.")
    for kind in ("load", "unload"):
        t.load(kind)
        t.wait(2)


def _late(t: Script) -> None:
    f = t.fixture
    t.explain(f"It moves until after {2 * WRAP_TICKS:,} ticks and as many calls.")
    end_s = max(1.07 * 2 * WRAP_TICKS * f.tick_s, t.now_s + 3)
    _shake(t, round(end_s - t.now_s, 3))
    while t.now_s < end_s:
        for sign in (1, -1):
            t.turn(t.start_deg + sign * f.step_deg)
            t.wait(1.5)


def _jam(t: Script) -> None:
    f = t.fixture
    t.explain("The joint is jammed, and gets long errors in both directions.")
    t.turn(0.0)
    t.wait(1)
    t.jam(20)
    for turn_deg, hold_s in ((f.step_deg, 2), (-f.step_deg, 2), (RANGE_DEG, 6), (-RANGE_DEG, 7)):
        t.turn(turn_deg)
        t.wait(hold_s)
    t.turn(0.0)
    t.wait(5)


def _range(t: Script) -> None:
    f = t.fixture
    t.explain("A reference and a moment take the joint to each end of its range.")
    half_wave = {"kind": "sines", "frequencies_hz": [0.125], "length_s": 4, "fade_s": 0.05}
    for end_deg in _ends_deg(f):
        turn_deg = max(-90.0, min(90.0, end_deg - f.angle_deg(f.joint)))
        size_rad = radians(abs(turn_deg))
        unheld_nm = max(f.mgh_nm * sin(size_rad) - f.robot.usable_nm(f.joint), 0.0)
        moment_nm = rounded(2 * copysign(SPRING * f.mgh_nm * size_rad - unheld_nm, turn_deg))
        t.turn(turn_deg)
        t.do("wrench", segment=f.segment, moment_nm=moment_nm, stimulus=half_wave)
        t.wait(3)
        t.turn(0.0)
        t.wait(1.5)


def _restarts(t: Script) -> None:
    f = t.fixture
    t.explain("The board restarts during moves, while another leads, and with a fault.")
    for sign in (1, -1):
        t.turn(sign * f.lean_deg)
        t.wait(0.3)
        t.restart()
        t.wait(1)
    t.rival_leads(1.2 + f.boot_s, RIVAL_DEG)
    t.wait(0.4)
    t.restart()
    t.wait(1.5)
    t.do("sensor", joint=f.joint, fault="off", duration_s=0.2 + f.boot_s)
    t.restart()
    t.wait(1.5)


def _single_sensor_faults(t: Script) -> None:
    t.explain("Each kind of sensor fault follows a restart and a calm second.")
    for fault in ("off", "garbage", "offset", "stuck", "intermittent"):
        _after_calm(t, "sensor", 0.1, joint=t.joint, sensor="encoder", fault=fault)
    _after_calm(t, "sensor", 0.1, joint=t.joint, sensor="all", fault="off")


def _single_link_faults(t: Script) -> None:
    t.explain("Each kind of link fault follows a restart and a calm second.")
    _after_calm(t, "loss", 1, loss=0.25)
    _after_calm(t, "cut", 0.3, link=t.joint)


def _faults_with_errors(t: Script) -> None:
    """A jam keeps the error, so that an integrator runs, and then the torque is at its limit."""
    t.explain("Samples are incomplete while the joint is jammed with a small and a large error.")
    for turn_deg in (t.start_deg + t.fixture.step_deg, RANGE_DEG):
        t.restart()
        t.wait(CALM_S)
        t.jam(1.7)
        t.turn(turn_deg)
        t.do("loss", duration_s=1, loss=0.25)
        t.do("sensor", 1.2, joint=t.joint, sensor="encoder", fault="off", duration_s=0.1)
        t.wait(1.5)
        t.turn(t.start_deg)
        t.wait(0.3)


def _after_calm(t: Script, kind: str, duration_s: float, **keys: object) -> None:
    """Apply rule 4. A push moves the joint, because the modes of a law may agree at rest."""
    t.restart()
    t.wait(CALM_S)
    t.push(3 * t.fixture.side * t.fixture.push_nm, duration_s + 0.35)
    t.do(kind, after_s=0.0, duration_s=duration_s, **keys)
    t.wait(duration_s + 0.35)
