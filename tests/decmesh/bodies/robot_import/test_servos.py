"""Bodies with awkward proportions get a posture, a delay and gains with which they stand."""

import json
import tomllib
from math import degrees

import pytest
from typer.testing import CliRunner

from decmesh.bodies.robot_import.choice import named_chain
from decmesh.bodies.robot_import.model import RobotError, read
from decmesh.bodies.robot_import.posture import standing_posture
from decmesh.bodies.robot_import.recovery import recovery_warnings
from decmesh.bodies.robot_import.scenario import scenario, simplifications, standing_robot
from decmesh.cli.application import app
from decmesh.prediction.loop.closed_loop import ClosedLoop
from decmesh.prediction.loop.cuts import fallback_stability
from decmesh.prediction.loop.damping import growth_at_margin_per_s
from decmesh.prediction.loop.parts import PARTS, with_parts
from decmesh.scenario.load import load
from protocol.robot.hardware import FootSpec
from tests.decmesh.standing import verify_standing as verdict_on

TALL = [(6, 0.4), (12, 0.4), (45, 0.7)]
"""Mass and length of each segment, from the ground up."""
LIGHT_LEGS = [(0.4, 0.1), (0.5, 0.1), (3.5, 0.3)]
SIX_SEGMENTS = [(6, 0.4), (12, 0.4), (10, 0.3), (10, 0.3), (8, 0.3), (5, 0.3)]


def mjcf(segments, stops_deg=None, limits_nm=None, top_forward_m=0.0):
    """Return a column of rods on a fixed foot, with joints j0, j1 and so on."""
    bodies, motors, below_m = "", "", 0.05
    for i, (mass_kg, length_m) in enumerate(segments):
        stops = (stops_deg or {}).get(i, "-90 90")
        forward_m = top_forward_m if i == len(segments) - 1 else 0.0
        bodies += (
            f'<body name="b{i}" pos="0 0 {below_m}"><joint name="j{i}" axis="0 1 0"'
            f' range="{stops}"/><inertial pos="{forward_m} 0 {length_m / 2}" mass="{mass_kg}"'
            f' diaginertia="{f"{mass_kg * length_m**2 / 12} " * 3}"/>'
        )
        limit_nm = (limits_nm or {}).get(i, 300)
        motors += f'<motor joint="j{i}" ctrlrange="{-limit_nm} {limit_nm}"/>'
        below_m = length_m
    world = f"<worldbody>{bodies}{'</body>' * len(segments)}</worldbody>"
    return f"<mujoco>{world}<actuator>{motors}</actuator></mujoco>"


def chain(segments, **changes):
    return named_chain(
        read(mjcf(segments, **changes), "x"), [f"j{i}" for i in range(len(segments))]
    )


def loaded(robot, folder):
    path = folder / "robot.toml"
    path.write_text(scenario(robot, "column.xml", []), encoding="utf-8")
    return load(str(path))


def assert_stands_within_limits(resolved):
    verdict = verdict_on(resolved, 1.5)
    assert (verdict.problems, verdict.stable_with_elections) == ((), True)
    assert not [note for note in verdict.notes if "reached" in note]


@pytest.mark.slow
@pytest.mark.parametrize(("segments", "delay_ms"), [(TALL, 10), (LIGHT_LEGS, 2)])
def test_the_delay_suits_the_body(segments, delay_ms, tmp_path):
    robot = standing_robot(chain(segments))
    resolved = loaded(robot, tmp_path)
    assert robot.servos.delay_ms == delay_ms
    for board in resolved.boards:
        assert board.lumped_delay_ticks * resolved.run.tick_s == pytest.approx(delay_ms / 1e3)
    for fitted in (with_parts(resolved, parts) for parts in PARTS):
        loop = ClosedLoop(fitted)
        assert growth_at_margin_per_s(loop, loop.tuning) < 0.0
        assert {cut.stable for cut in fallback_stability(fitted)} == {True}
        assert_stands_within_limits(fitted)


@pytest.mark.slow
@pytest.mark.usefixtures("unsimulated_gains")
def test_the_search_finds_gains_for_a_long_chain(tmp_path):
    resolved = loaded(standing_robot(chain(SIX_SEGMENTS), 1), tmp_path)
    for fitted in (with_parts(resolved, parts) for parts in PARTS):
        loop = ClosedLoop(fitted)
        assert growth_at_margin_per_s(loop, loop.tuning) < 0.0
        assert {cut.stable for cut in fallback_stability(fitted)} == {True}
    assert_stands_within_limits(resolved)


@pytest.mark.slow
@pytest.mark.parametrize(("delay_ms", "tick_ms"), [(3, 1), (2.5, 0.5), (1, 0.5), (0.3, 0.1)])
def test_a_given_delay_is_kept_and_gets_a_matching_tick(delay_ms, tick_ms, tmp_path):
    resolved = loaded(standing_robot(chain(TALL), delay_ms), tmp_path)
    assert resolved.run.tick_s == pytest.approx(tick_ms / 1e3)
    assert {board.lumped_delay_ticks for board in resolved.boards} == {round(delay_ms / tick_ms)}


@pytest.mark.slow
@pytest.mark.parametrize(("delay_ms", "parts"), [(4, PARTS), (7, ["ideal"])])
def test_a_long_delay_gets_softer_gains_or_gains_for_ideal_parts(delay_ms, parts, tmp_path):
    resolved = loaded(standing_robot(chain(LIGHT_LEGS), delay_ms), tmp_path)
    for each in parts:
        assert_stands_within_limits(with_parts(resolved, each))


@pytest.mark.slow
def test_gains_at_the_limit_of_the_delay_stand_but_their_transient_chatters(tmp_path):
    robot = standing_robot(chain(LIGHT_LEGS), 8)
    verdict = verdict_on(with_parts(loaded(robot, tmp_path), "ideal"), 1.5)
    (problem,) = verdict.problems
    assert (verdict.stable_with_elections, "j2 chatters" in problem) == (True, True)
    assert "no gains were found" in robot.notes[-1]


@pytest.mark.parametrize("delay_ms", [0, 0.1, 3.14, 1e6])
def test_an_impossible_delay_is_rejected(delay_ms):
    with pytest.raises(RobotError, match="--delay"):
        standing_robot(chain(LIGHT_LEGS), delay_ms)


@pytest.mark.slow
def test_a_body_without_stable_gains_gets_advice_that_works():
    segments = [(2e-3, 0.3), (1e-3, 0.3), (20, 0.5)]
    robot = standing_robot(chain(segments))
    names = robot.notes[-1].split("--joints ")[1].split(",")
    assert len(standing_robot(named_chain(read(mjcf(segments), "x"), names)).notes) == 1


@pytest.mark.slow
@pytest.mark.parametrize("knee_deg", [(-150, 0), (-120, -40)])
def test_stops_are_kept_and_the_posture_is_clear_of_them(knee_deg, tmp_path):
    low_deg, high_deg = knee_deg
    body = chain(TALL, stops_deg={1: f"{low_deg} {high_deg}"})
    robot = standing_robot(body)
    knee = tomllib.loads(scenario(robot, "column.xml", []))["board"][1]
    assert knee["stops"] == {"low_deg": low_deg, "high_deg": high_deg}
    assert knee["reference_deg"] == high_deg - 5
    assert f"j1 {knee['reference_deg']:+.1f}°" in next(simplifications(body))
    assert_stands_within_limits(loaded(robot, tmp_path))


@pytest.mark.slow
def test_the_verdict_names_a_joint_that_reaches_its_stop(tmp_path):
    resolved = loaded(standing_robot(chain(TALL, stops_deg={1: "-2 0"})), tmp_path)
    assert any("end stop" in note and "j1" in note for note in verdict_on(resolved, 1.0).notes)


@pytest.mark.slow
def test_a_weak_ankle_gets_a_warning_and_the_full_lean(tmp_path):
    robot = standing_robot(chain(TALL, limits_nm={0: 12}))
    assert all(fact in robot.warnings[0] for fact in ("j0", "12 N m", "torque_limit_nm"))
    resolved = loaded(robot, tmp_path)
    assert degrees(resolved.boards[0].initial_rad) == pytest.approx(2.0)
    assert "j0 had reached the torque limit" in verdict_on(resolved, 10.0).problems[0]


def test_a_lean_that_an_end_stop_shortens_and_a_short_sole_get_warnings():
    body = chain(TALL, stops_deg={0: "-1 1"})
    stop, toes, heel = recovery_warnings(body, standing_posture(body), FootSpec(0.03, 0.01))
    assert all(fact in stop for fact in ("j0", "0.8°"))
    assert "0.03 m ahead of j0" in toes
    assert "0.01 m behind j0" in heel


@pytest.mark.slow
def test_a_motor_that_cannot_hold_the_posture_is_reported(tmp_path):
    robot = standing_robot(chain(TALL, limits_nm={2: 5}, top_forward_m=0.1))
    assert all(fact in robot.warnings[-1] for fact in ("j2", "5 N m", "torque_limit_nm"))
    verdict = verdict_on(loaded(robot, tmp_path), 1.5)
    assert any("torque limit" in note and "j2" in note for note in verdict.notes)


def test_stops_that_prevent_balance_are_reported():
    body = chain(TALL, stops_deg={0: "20 40", 1: "0 40", 2: "0 40"})
    assert "ahead of j0" in list(simplifications(body))[-1]


@pytest.mark.slow
def test_command_writes_a_falling_robot_and_suggests_a_working_delay(tmp_path):
    source, result = tmp_path / "column.xml", tmp_path / "robot.toml"
    source.write_text(mjcf(LIGHT_LEGS), encoding="utf-8")
    options = ["--out", str(result), "--joints", "j0,j1,j2", "--delay", "20ms", "--json"]
    facts = json.loads(CliRunner().invoke(app, ["import", str(source), *options]).stdout)
    assert not facts["stands"]
    assert any("--delay 2ms" in note for note in facts["remarks"])
    assert {board.lumped_delay_ticks for board in load(str(result)).boards} == {20}
