"""`[body] legs = 2`: halving, keys of one side, names, errors, written parts and the inverse."""

import tomllib
from copy import deepcopy
from pathlib import Path

import numpy as np
import pytest
from msgspec.structs import replace

from decmesh.check.advice import least_stable_leg
from decmesh.prediction.loop.parts import add_typical_parts, with_parts
from decmesh.prediction.network.planar_robots import fault_free_robots, planar_robot
from decmesh.scenario.inverse_events import event_tables
from decmesh.scenario.inverse_tables import scenario_tables
from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import WrittenScenario, tree_of
from decmesh.scenario.settings import value_at
from decmesh.scenario.writing import toml
from protocol.robot.scenario import ScenarioError

pytest.importorskip("mujoco")

EVERY_SHARED_KEY = [
    "board.*.servo.load_stiffness_nm_rad=300",
    "board.*.servo.ki_per_s=0.3",
    "board.*.actuator={torque_rate_nm_s=9e3, torque_step_nm=0.1, armature_kg_m2=0.2, lag_ms=1.0}",
    "board.*.passive={stiffness_nm_rad=3.0, damping_nm_s_rad=0.5, friction_nm=0.2, rest_deg=1.0}",
    "unattended={how='passive', stiffness_nm_rad=50.0, damping_nm_s_rad=2.0}",
    "board.*.sensors.torque_noise_nm_per_sqrt_hz=0.01",
    "board.*.estimators={contact_threshold_nm=1.0, feedback_deg_nm=0.01}",
    "board.0.foot={ahead_m=0.2, behind_m=0.1}",
]
SIDED = [
    "body.others=rigid",
    "body.stance_width_m=0.31",
    "board.left_knee.link.mass_kg=7.3",
    "board.right_hip.link.com_m=0.3",
    "board.right_hip.sensors.imu_bias_deg=0.2",
    "board.left_ankle.stops.low_deg=-30",
    "board.right_ankle.foot.ahead_m=0.15",
    "board.left_knee.servo.torque_limit_nm=1000",
    "board.right_knee.unattended.how=limp",
    "board.*.sensors.encoder_bits=12",
    "board.left_hip_roll.sensors.encoder_bits=0",
    "board.hip_yaw.unattended.how=limp",
    "board.ankle_roll.servo.kd_s=0.01",
    "board.right_hip_yaw.servo.kd_nm_s_rad=0",
    "board.left_ankle_roll.lumped_delay_ms=10",
    "board.hip_roll.servo.torque_limit_nm=1000",
    "board.hip_roll.actuator.armature_kg_m2=0",
    "link.left_ankle-right_ankle.loss=0.1",
    "link.knee-hip.delay_ms=1",
]


def from_tree(tree, *settings):
    return resolved(WrittenScenario(Path("robot.toml"), deepcopy(tree), []), settings)


def board(scenario, joint):
    return scenario.boards[scenario.joints.index(joint)]


def mass_kg(leg, joint):
    return leg.hinge(joint).part.mass_kg


@pytest.fixture(scope="module")
def written():
    """The tables of `biped` with a written body, and without its right leg."""
    tree = tree_of("biped")
    tree["body"] = scenario_tables(load("biped"))["body"]
    del tree["body"]["right"]
    return tree


@pytest.mark.parametrize(("name", "settings"), [("paper", EVERY_SHARED_KEY), ("biped", [])])
def test_two_copies_of_a_leg_are_the_planar_robot(name, settings):
    one, two = (load(name, [f"body.legs={legs}", *settings]) for legs in (1, 2))
    assert planar_robot(two, 0).boards == planar_robot(two, 1).boards == one.boards


def test_each_leg_has_half_of_the_mass_gains_and_default_torque():
    hip, half = load("paper").boards[2], board(load("paper", ["body.legs=2"]), "right_hip")
    assert half.link.mass_kg == hip.link.mass_kg / 2
    assert half.servo.kp_nm_rad == hip.servo.kp_nm_rad / 2
    assert half.servo.torque_limit_nm == hip.servo.torque_limit_nm / 2
    assert (half.link.length_m, half.initial_rad) == (hip.link.length_m, hip.initial_rad)


def test_a_key_of_one_side_is_the_value_of_that_board_alone():
    setting = "board.left_hip.servo.torque_limit_nm=33"
    plain, changed = load("biped"), load("biped", [setting])
    assert [a.joint for a, b in zip(plain.boards, changed.boards, strict=True) if a != b] == [
        "left_hip",
        "left_hip_roll",
        "left_hip_yaw",
    ]
    assert board(changed, "left_hip").servo.torque_limit_nm == 33
    assert value_at(tree_of("biped", [setting]), setting.partition("=")[0]) == 33
    assert load("paper", [setting, "body.legs=2"]).boards[2].servo.torque_limit_nm == 33


def test_a_holders_key_for_one_side_overrides_that_for_both():
    settings = ["board.left_hip_roll.servo.kp_nm_rad=7", "board.hip_roll.servo.kp_nm_rad=9"]
    robot = load("biped", settings)
    assert [board(robot, f"{s}_hip_roll").servo.kp_nm_rad for s in ("left", "right")] == [7, 9]


def test_rigid_roll_and_yaw_joints_have_no_boards():
    assert len(load("biped", ["body.others=rigid"]).boards) == 6


@pytest.mark.parametrize(
    ("legs", "joint", "boards"),
    [(2, "knee", {1, 4}), (2, "right_knee", {4}), (1, "left_knee", {1})],
)
def test_joint_names_in_events(legs, joint, boards):
    event = f"event=[{{at_s=1.0, do='unplug', joint='{joint}'}}]"
    robot = load("biped", [f"body.legs={legs}", event])
    assert {event.command.board for event in robot.events} == boards


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        (["body.legs=3"], "body.legs"),
        (["body.legs=1", "board.left_hip.imu=false"], "needs body.legs=2"),
        (["body.legs=1", "link.left_ankle-right_ankle.loss=0.1"], "needs two legs"),
        (["board.left_hipp.imu=true"], "'left_hip'"),
        (["board.left_knee.link.length_m=0.5"], "equal in both legs"),
        (["board.hip_roll.imu=true"], "holder"),
        (["board.left_knee.servo.kd_s=-1"], "board.left_knee.servo.kd_s"),
        (["board.left_knee.servo=3"], "board.left_knee.servo"),
        (["board.hip_roll.servo=3"], "servo"),
        (["board.knee.lumped_delay_ms=0.3"], "board.knee.lumped_delay_ms"),
        (["body.sole_width_m=0"], "body.sole_width_m"),
    ],
)
def test_an_error_names_the_key_or_the_fix(settings, words):
    with pytest.raises(ScenarioError) as error:
        load("biped", settings)
    assert words in str(error.value)


@pytest.mark.parametrize(("name", "settings"), [("biped", []), ("paper", ["body.legs=2"])])
def test_the_built_in_engine_is_rejected_for_two_legs_only(name, settings):
    built_in = [*settings, "run.engine=built-in"]
    with pytest.raises(ScenarioError, match=r'^--set run.engine: "built-in" .*body.legs=1$'):
        load(name, built_in)
    assert load(name, [*built_in, "run.engine=mujoco"]).digest == load(name, settings).digest
    for one_leg in (settings, built_in):
        assert load(name, [*one_leg, "body.legs=1"]).run.engine == "built-in"


@pytest.mark.parametrize(
    ("setting", "words"),
    [
        ("board.knee.link.length_m=0.5", "disagrees with the hinges"),
        ("body.trunk.inertia_kg_m2=[1, 1, 3, 0, 0, 0]", "rigid body"),
        ("body.left.2.axis=[0, -1, 0]", "point to the left"),
        ("body.left.2.axis=[0, 0, 0]", "no direction"),
        ("body.left.2.joint=knee", "each joint once"),
        ("body.left=[]", "both or neither"),
    ],
)
def test_an_invalid_written_body_is_rejected(written, setting, words):
    with pytest.raises(ScenarioError, match=words):
        from_tree(written, setting)


def test_the_right_leg_is_the_mirror_image(written):
    robot = from_tree(
        written,
        "body.left.0.axis=[0.6, 0, 0.8]",
        "body.left.1.axis=[0.8, 0.6, 0]",
        "body.left.5.part.com_m=[0.04, 0.11, 0.02]",
        "body.left.5.part.inertia_kg_m2=[0.002, 0.004, 0.005, 1e-4, 2e-4, 3e-4]",
    )
    yaw, roll, *_, foot = robot.body.legs[1].hinges
    assert (yaw.axis, roll.axis) == ((0.6, 0, 0.8), (0.8, -0.6, 0))
    assert foot.part.com_m == (0.04, -0.11, 0.02)
    assert foot.part.inertia_kg_m2 == (0.002, 0.004, 0.005, -1e-4, 2e-4, -3e-4)


def test_written_parts_follow_the_boards(written):
    settings = ["board.hip.link.mass_kg=30", "board.hip.link.com_m=0.3"]
    derived, fitted = load("biped", settings).body.trunk, from_tree(written, *settings).body.trunk
    assert fitted.mass_kg == pytest.approx(30)
    assert fitted.com_m == pytest.approx(derived.com_m)
    left, right = from_tree(written, "board.left_knee.link.mass_kg=7").body.legs
    assert (mass_kg(left, "left_hip"), mass_kg(right, "right_hip")) == pytest.approx((7, 5.5))


def saved(scenario):
    commands = [(event.tick, event.command) for event in scenario.events]
    events = [table for table, _ in event_tables(commands, scenario)]
    return from_tree(tomllib.loads(toml(scenario_tables(scenario) | {"event": events})))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_saved_tables_give_the_same_digest(written, seed):
    rng = np.random.default_rng(seed)
    settings = [setting for setting in SIDED if rng.random() < (0.5 if seed else 1.0)]
    settings += ["body.left.1.axis=[1, 0.1, 0.3]", "board.knee.link.mass_kg=12.7"] * (seed % 2)
    tree = written if seed % 2 else tree_of("biped")
    robot = from_tree(tree, *settings, *["body.others=boards"] * (seed % 3 != 1))
    assert saved(robot).digest == robot.digest


def test_saved_tables_keep_fixed_gains():
    robot = load("paper", ["body.legs=2", *EVERY_SHARED_KEY])
    assert saved(robot).digest == replace(robot, name="robot").digest


@pytest.mark.parametrize("settings", [[], ["board.left_hip.sensors.imu_bias_deg=1"]])
def test_written_typical_parts_equal_those_of_the_verification(settings):
    tree = tree_of("biped", settings)
    robot = from_tree(tree)
    add_typical_parts(tree, robot)
    typical = from_tree(tree)
    assert typical.boards == with_parts(robot, "typical").boards
    assert all(
        each.actuator.torque_step_nm and each.sensors.differentiates for each in typical.boards
    )


@pytest.mark.slow
def test_the_analysis_finds_an_unstable_leg():
    def apply(overrides):
        return load("biped", ["board.right_knee.servo.kd_s=2", *overrides])

    assert list(fault_free_robots(load("biped"))) == ["both legs"]
    analysis = least_stable_leg(apply([]), apply)
    assert (analysis.legs, analysis.result.stable) == ("the right leg", False)


@pytest.mark.parametrize(
    ("settings", "fix"),
    [
        (["body.stance_width_m=0.1", "body.legs=1"], "need body.legs=2"),
        (["board.hip_roll.servo.kd_s=0.1", "body.others=rigid"], "set body.others=boards"),
        (["body.board.hip.servo.kd_s=0.1"], "use board.hip"),
    ],
)
def test_a_setting_without_effect_is_rejected(settings, fix):
    with pytest.raises(ScenarioError, match=fix):
        load("biped", settings)
