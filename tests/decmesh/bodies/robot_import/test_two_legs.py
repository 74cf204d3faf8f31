"""`import --legs 2`: the 3D body against MuJoCo's model of the source, and rejected robots."""

import tomllib
from pathlib import Path
from types import SimpleNamespace

import mujoco
import numpy as np
import pytest
from msgspec.structs import replace
from scipy.spatial.transform import Rotation

from decmesh.bodies import servos
from decmesh.bodies.robot_import import conversion
from decmesh.bodies.robot_import import scenario as planar_scenario
from decmesh.bodies.robot_import.conversion import convert, convert_two_legs
from decmesh.bodies.robot_import.model import RobotError, read
from decmesh.scenario.load import resolved
from decmesh.scenario.reading import WrittenScenario
from plant_server.body.biped_model import BipedHardware, BipedModel
from tests.decmesh.bodies.robot_import import bipeds
from tests.decmesh.bodies.robot_import.bipeds import vec

LEG = {  # Origin and axis, from the trunk down.
    "hip_yaw": ((0, 0.1, -0.05), (0, 0, 1)),
    "hip": ((0, 0, -0.05), (0, 1, 0)),
    "hip_roll": ((0, 0.02, -0.03), (1, 0, 0)),
    "knee": ((0, 0, -0.35), (0, 1, 0)),
    "ankle": ((0, 0, -0.35), (0, 1, 0)),
    "ankle_roll": ((0, 0, -0.02), (1, 0, 0)),
}


@pytest.fixture(autouse=True)
def _any_gains(monkeypatch):
    """Skip the search for gains, on which the geometry does not depend."""

    def undamped(build, joints, delays_ms):
        chosen = servos.Servos.undamped(delays_ms[0], joints)
        return servos.Attempt(chosen, build(chosen), reserve=-1.0)

    monkeypatch.setattr(planar_scenario, "choose_servos", undamped)
    monkeypatch.setattr(conversion, "quiet_damping", lambda _build: {})


def scenario_of(text, *settings):
    return resolved(WrittenScenario(Path("robot.toml"), tomllib.loads(text), []), settings)


def random_biped(rng):
    """Return a crouching biped with skewed roll and yaw axes, whose masses come from shapes."""
    origins = {
        name: origin + rng.uniform(-0.04, 0.04) * np.array([1, 0, 0])
        for name, (origin, _) in LEG.items()
    }
    legs = ""
    for side, sign in (("left", 1), ("right", -1)):
        for name, (_, axis) in LEG.items():
            skewed = rng.choice([-1, 1]) * (axis + (axis[1] == 0) * rng.uniform(-0.2, 0.2, 3))
            below = {"hip_roll": -0.15, "knee": -0.15}.get(name, 0.0)
            centre = rng.uniform(-0.01, 0.01, 3) + np.array([0, 0, below])
            size = rng.permutation([0.03, 0.05, 0.07]) * rng.uniform(0.95, 1.05)
            legs += f"""<body name="{side}_{name}" pos="{vec(origins[name] * [1, sign, 1])}">
            <joint name="{side}_{name}" axis="{vec(skewed)}" range="-0.7 0.9" armature="0.03"/>
            <geom type="box" contype="0" conaffinity="0" pos="{vec(centre)}"
              size="{vec(size)}" quat="{vec(rng.normal(size=4))}"/>"""
        legs += f'<geom type="box" pos="0.04 {0.01 * sign} -0.04" size="0.11 0.04 0.01"/>'
        legs += "</body>" * len(LEG)
    return f"""<mujoco><compiler angle="radian"/><worldbody>
    <body name="trunk" pos="1 2 3" euler="0 0 {rng.uniform(-3, 3)}"><freejoint/>
    <geom type="box" pos="0.03 0.01 0.2" size="0.08 0.15 0.2"/>{legs}
    <body pos="0 0.2 0.3"><joint name="arm" axis="0 1 0"/><geom size="0.06"/></body>
    </body></worldbody></mujoco>"""


def evaluated(model, joints, angles_rad):
    """Return the mass matrix of the joints, and the distances between the CoM and the hinges."""
    data = mujoco.MjData(model)
    data.qpos[model.jnt_qposadr[joints]] = angles_rad
    mujoco.mj_forward(model, data)
    matrix, dofs = np.eye(model.nv), model.jnt_dofadr[joints]
    for row in matrix:
        mujoco.mj_mulM(model, data, row, row.copy())
    free = [*range(6), *dofs]  # The inverse also depends on the trunk's mass properties.
    mobility = np.linalg.inv(matrix[np.ix_(free, free)])[6:, 6:]
    points = np.vstack([data.xanchor[joints], data.subtree_com[1]])
    return np.linalg.inv(mobility), np.linalg.norm(points[:, None] - points, axis=2)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_the_plants_model_has_the_kinematics_and_mass_matrix_of_the_source(seed):
    rng = np.random.default_rng(seed)
    text = random_biped(rng)
    robot, source = (
        scenario_of(convert_two_legs(read(text), "a").text),
        mujoco.MjModel.from_xml_string(text),
    )
    soles = [robot.boards[i].foot for i in (0, 3)]
    chain = SimpleNamespace(
        segments=[board.link for board in robot.boards], size=12, gravity_m_s2=9.81
    )
    hardware = BipedHardware(robot.body, robot.joints, soles, {})
    plant = BipedModel(hardware, chain, [None] * 12, friction=1.0, step_s=1e-3)._model
    ours = [plant.body(f"below {joint}").jntadr[0] for joint in robot.joints]
    theirs = [source.joint(joint).id for joint in robot.joints]
    # The stops give the map between the angles: they are the ends of the file's range.
    low_rad, high_rad = np.array([(b.stops.low_rad, b.stops.high_rad) for b in robot.boards]).T
    signs = np.sign((plant.jnt_axis[ours] * source.jnt_axis[theirs]).sum(axis=1))
    is_pitch = np.arange(12) < 6
    upright = np.array([pitch_offset(text, joint) for joint in robot.joints])
    assert (low_rad < upright).all()
    assert (upright < high_rad).all()
    holder_ends = np.sort(signs[:, None] * [-0.7, 0.9], axis=1)[~is_pitch]
    assert np.c_[low_rad, high_rad][~is_pitch] == pytest.approx(holder_ends, abs=1e-5)
    for angles_rad in rng.uniform(-0.7, 0.9, (5, 12)):
        matrix, distances_m = evaluated(source, theirs, angles_rad)
        actual, actual_m = evaluated(plant, ours, upright + signs * angles_rad)
        assert actual_m == pytest.approx(distances_m, abs=1e-5)  # The file has six digits.
        assert actual * np.outer(signs, signs) == pytest.approx(matrix, abs=1e-4)
    assert plant.body_subtreemass[1] == pytest.approx(source.body_subtreemass[1], rel=1e-5)
    assert robot.body.legs[0].sole_width_m == pytest.approx(0.08)
    assert robot.body.legs[0].sole_left_m == pytest.approx(0.13)
    assert robot.body.legs[0].hinges[-1].anchor_m[2] == pytest.approx(0.05)


def pitch_offset(text, joint):
    """Return a joint's angle in the file's zero pose, from the side view of the source."""
    role = joint.partition("_")[2]
    if role not in ("ankle", "knee", "hip"):
        return 0.0
    model = mujoco.MjModel.from_xml_string(text)
    model.qpos0[3:7] = 1, 0, 0, 0
    data = mujoco.MjData(model)
    mujoco.mj_forward(model, data)
    upper = [1, model.nbody - 1, *(model.body(f"{s}_hip_yaw").id for s in ("left", "right"))]
    com = np.average(data.xipos[upper], axis=0, weights=model.body_mass[upper])
    points = [*(data.joint(f"left_{name}").xanchor for name in ("ankle", "knee", "hip")), com]
    x, _, z = np.diff(points, axis=0).T
    return np.diff(np.arctan2(x, z), prepend=0.0)[("ankle", "knee", "hip").index(role)]


def test_one_leg_of_the_file_is_the_planar_import():
    model = read(bipeds.mjcf())
    one, two = convert(model, "a"), convert_two_legs(model, "a")
    planar = scenario_of(two.text, "body.legs=1")
    assert planar.joints == ["ankle", "knee", "hip"]
    unnamed = [[replace(b, joint="") for b in s.boards] for s in (planar, scenario_of(one.text))]
    assert unnamed[0] == unnamed[1]
    assert any("--legs 2" in note for note in one.notes)


@pytest.mark.slow
@pytest.mark.parametrize("source", [bipeds.mjcf, bipeds.urdf])
def test_the_body_does_not_depend_on_the_files_format_or_axes(source):
    text = convert_two_legs(
        read(source(Rotation.from_euler("xz", [90, 90], degrees=True))), "a"
    ).text
    assert "body.right" not in text
    robot = scenario_of(text)
    assert robot.joints[6:] == ["left_hip_roll", "right_hip_roll"]
    assert robot.body == scenario_of(convert_two_legs(read(bipeds.mjcf()), "a").text).body
    assert robot.body.legs[0].hinges[-1].part.mass_kg == pytest.approx(1.0)  # With the toe.
    assert board_limits(robot) == {100.0}


def board_limits(robot):
    return {board.servo.torque_limit_nm for board in robot.boards}


def changed(*replacements):
    text = bipeds.mjcf()
    for old, new in replacements:
        assert old in text
        text = text.replace(old, new)
    return text


def without_motor(*joints):
    return [(f'<motor joint="{joint}" gear="50" ctrlrange="-2 2"/>', "") for joint in joints]


def test_a_weaker_motor_stays_in_its_leg():
    text = changed(('joint="knee_a" gear="50"', 'joint="knee_a" gear="20"'))
    boards = scenario_of(convert_two_legs(read(text), "a").text).boards
    assert (boards[1].servo.torque_limit_nm, boards[4].servo.torque_limit_nm) == (40, 100)


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize(
    ("replacements", "words"),
    [
        (without_motor("roll_a", "roll_b"), "without a motor are rigid"),
        ([('name="hip_a" axis="0.0 1.0 0.0"', 'name="hip_a" axis="0 1 0.3"')], "inclined"),
        ([('size="0.11 0.04 0.01"', 'size="0.11 0.004 0.01"')], "only 0.008 m wide"),
    ],
)
def test_a_simplification_that_can_change_a_verdict_is_a_warning(replacements, words):
    assert any(words in w for w in convert_two_legs(read(changed(*replacements)), "a").warnings)


def loop(first, second):
    connect = f'<connect body1="{first}" body2="{second}" anchor="0 0 0"/>'
    return "<actuator>", f"<equality>{connect}</equality><actuator>"


@pytest.mark.parametrize(
    ("replacements", "words"),
    [
        ([loop("toe_a", "knee_a"), *without_motor("toe_a")], "closed kinematic chains"),
        ([('size="0.11 0.04 0.01"', 'size="0.01"'), ('"box"', '"sphere"')], "in a point"),
        ([('pos="0.0 0.1 0.0"', 'pos="0 0 0"'), ('pos="0.0 -0.1 0.0"', 'pos="0 0 0"')], "planar"),
        ([('"knee_a" pos="0.0 0.0 -0.4"', '"knee_a" pos="0 0 -0.43"')], "side view"),
        (without_motor("ankle_a", "ankle_b", "toe_a", "toe_b"), "no motor"),
        (
            [
                ('"knee_a" pos="0.0 0.0 -0.4"', '"knee_a" pos="0 0 -1.4"'),
                ("upper", "arm"),
                ("lower", "elbow"),
            ],
            "one pair",
        ),
    ],
)
def test_an_unsupported_robot_is_rejected_with_the_reason(replacements, words):
    with pytest.raises(RobotError, match=words):
        convert_two_legs(read(changed(*replacements)), "a")


def test_a_closed_chain_in_an_arm_is_rigid():
    text = changed(loop("lower_a", "trunk"), *without_motor("lower_a"))
    assert scenario_of(convert_two_legs(read(text), "a").text).body is not None


def test_selected_joints_must_be_three_of_a_leg():
    with pytest.raises(RobotError, match="--joints"):
        convert_two_legs(read(bipeds.mjcf()), "a", ["ankle_a", "hip_a"])
