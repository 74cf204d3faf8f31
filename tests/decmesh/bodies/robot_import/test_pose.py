"""The standing pose of an import, and the changes to the mechanism that its verdict names."""

import mujoco
import numpy as np
import pytest
from typer.testing import CliRunner

import decmesh
from decmesh.bodies.robot_import import conversion
from decmesh.bodies.robot_import.choice import detect_chain, named_chain
from decmesh.bodies.robot_import.mechanism import mechanism_changes
from decmesh.bodies.robot_import.model import RobotError, read
from decmesh.bodies.robot_import.pose import pose_notes, with_pose
from decmesh.bodies.robot_import.posture import standing_posture
from decmesh.bodies.robot_import.two_legs.joints import select_legs, with_default_rotors
from decmesh.cli.application import app
from tests.decmesh.bodies.robot_import.bipeds import mjcf, vec

ARMS_RAD = [-1.2, -0.3] * 2


def qpos(hip, roll, knee, ankle):
    return [0, 0, 1, 1, 0, 0, 0, *[hip, roll, knee, ankle, 0] * 2, *ARMS_RAD]


def keyed(values):
    key = f'<keyframe><key name="crouch" qpos="{vec(values)}"/></keyframe>'
    return mjcf().replace("</mujoco>", f"{key}</mujoco>")


def chain_in_pose(model, bend_deg=None):
    return with_pose(model, detect_chain(model)[0], bend_deg)


@pytest.mark.parametrize(("forward", "sign"), [("x", -1), ("-x", 1)])
@pytest.mark.parametrize("bend_deg", [0, 40, 60])
def test_the_knee_bends_the_way_its_stops_allow_under_an_upright_trunk(forward, sign, bend_deg):
    posture = standing_posture(chain_in_pose(read(mjcf(), forward), bend_deg))
    assert np.degrees(posture.joints_rad[1]) == pytest.approx(sign * bend_deg, abs=1e-6)
    assert posture.sway_rad == pytest.approx(0.0, abs=1e-6)
    assert abs(np.degrees(posture.segments_rad[2])) < 0.5


def test_the_source_balances_in_the_pose_with_the_arms_of_the_keyframe():
    model = read(keyed(qpos(-0.5, 0.1, 0.7, -0.3)), keyframe="crouch")
    posture = standing_posture(chain := chain_in_pose(model))
    ankle, knee, hip = (-0.3, 0.7, -0.5) - (posture.joints_rad - posture.in_file_rad)
    pitch = -(ankle + knee + hip)
    assert (knee, pitch) == pytest.approx((0.7, 0.1), abs=0.002)
    source = mujoco.MjModel.from_xml_string(mjcf())
    data = mujoco.MjData(source)
    data.qpos = qpos(hip, 0, knee, ankle)
    data.qpos[[3, 5]] = np.cos(pitch / 2), np.sin(pitch / 2)
    mujoco.mj_kinematics(source, data)
    masses_kg = [body.mass_kg * (body not in chain.feet) for body in model.bodies]
    com_m = np.average(data.xipos[:, 0], weights=masses_kg)
    assert com_m == pytest.approx(data.joint("ankle_a").xanchor[0], abs=1e-6)
    assert "roll_a (5.7°)" in list(pose_notes(model, chain, posture))[-1]


@pytest.mark.parametrize(
    ("text", "keyframe", "bend_deg", "message"),
    [
        (mjcf(), None, 120, "120 .* knee_b.* 114.6"),
        (mjcf().replace('gear="50"', 'gear="10"'), None, 60, "60, knee_b .* 20 N m"),
        (mjcf().replace("-0.9 0.6", "-0.05 0.6"), None, 90, "90, .* ankle_b"),
        (keyed(qpos(0, 0, 2.1, 0)), "crouch", None, "crouch.* knee_b 5.7°"),
        (keyed([0] * 22), "crouch", None, "crouch.* 21.* 22"),
        (keyed(qpos(0, 0, 0, 0)), "home", None, "home.* crouch"),
    ],
    ids=["stop", "torque", "balance", "key-stop", "key-length", "key-name"],
)
def test_an_impossible_pose_is_rejected(text, keyframe, bend_deg, message):
    with pytest.raises(RobotError, match=message):
        chain_in_pose(read(text, keyframe=keyframe), bend_deg)


def test_a_locked_knee_cannot_bend():
    model = read(mjcf())
    with pytest.raises(RobotError, match="ankle_a, hip_a"):
        with_pose(model, named_chain(model, ["ankle_a", "hip_a"]), 20)


def test_a_keyframe_in_another_file_is_located(tmp_path):
    (tmp_path / "scene.xml").write_text(keyed(qpos(0, 0, 0, 0)))
    with pytest.raises(RobotError, match=r"import .*scene\.xml"):
        read(mjcf(), folder=tmp_path, keyframe="crouch")


def test_each_kind_of_change_to_the_mechanism_is_listed():
    constraints = """<equality><connect body1="lower_a" body2="trunk" anchor="0 0 0"/>
    <joint joint1="upper_a" joint2="upper_b"/></equality></mujoco>"""
    text = mjcf().replace("</mujoco>", constraints)
    for side, z in (("a", 1), ("b", -1)):
        text = text.replace(f'"hip_{side}" axis="0.0 1.0 0.0', f'"hip_{side}" axis="0 1 {z}')
    model = read(text)
    holders = [joint for joint in model.joints if joint.name.startswith("roll")]
    changes = mechanism_changes(model, detect_chain(model)[0], holders)
    words = ("45°", "closed", "couplings", "2 leg", "4 upper")
    assert all(word in change for word, change in zip(words, changes, strict=True))


def test_only_a_holder_without_a_rotor_gets_the_default():
    model = read(mjcf().replace('"roll_a" axis', '"roll_a" armature="0.01" axis'))
    legs, (note,) = with_default_rotors(select_legs(model, None), 0.03)
    assert [joint.armature_kg_m2 for joint in legs.holders] == [0.01, 0.03]
    assert note.endswith(": roll_b")


@pytest.mark.slow
@pytest.mark.usefixtures("unsimulated_gains")
@pytest.mark.parametrize(("others", "welded"), [("boards", "2 leg"), ("rigid", "4 leg")])
def test_a_holder_counts_as_welded_only_without_a_board(monkeypatch, others, welded):
    monkeypatch.setattr(conversion, "quiet_damping", lambda _: {})
    assert welded in conversion.convert_two_legs(read(mjcf()), "a", others=others).changes[0]


@pytest.mark.slow
def test_an_imported_robot_starts_in_its_pose_and_keeps_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "biped.xml").write_text(keyed(qpos(-0.3, 0, 0.6, -0.3)))
    result = CliRunner().invoke(app, "import biped.xml --keyframe crouch --knee-bend 40deg")
    verdict = next(line for line in result.output.splitlines() if "The robot stands" in line)
    assert "4 leg joints" in verdict
    assert "Warning" not in result.output
    angles_deg = np.degrees(decmesh.run("robot.toml").ticks.angles_rad)
    assert angles_deg[0, 1] == pytest.approx(-40.0, abs=0.02)
    assert np.ptp(angles_deg, axis=0).max() < 0.5
