"""Torque limits that depend on the pose are those that MuJoCo applies in the standing pose."""

import numpy as np
import pytest

from decmesh.bodies.robot_import.choice import detect_chain
from decmesh.bodies.robot_import.conversion import convert, convert_two_legs
from decmesh.bodies.robot_import.model import RobotError, read
from decmesh.bodies.robot_import.pose import with_standing_motors
from plant_server.body.mujoco_library import mujoco
from tests.decmesh.bodies.robot_import.test_floor import SIDES, box, robot

SECTIONS = """<tendon><spatial name="cable@"><site site="thigh@"/><site site="shank@"/></spatial>
</tendon><actuator><motor joint="ankle@" gear="100" ctrlrange="-1 1"/>
<motor joint="hip@" gear="100" ctrlrange="-1 1"/><general {} ctrlrange="-1 1"/></actuator>"""
CABLE = 'tendon="cable@" gear="1000"'
KNEES = {
    "tendon": CABLE,
    "site": 'site="shank@" gear="300 0 0 0 0 0"',
    "crank": 'cranksite="shank@" slidersite="thigh@" cranklength=".3" gear="900"',
    "affine": 'joint="knee@" gaintype="affine" gainprm="90 -30 0"',
}


def bent(knee, legs, knee_rad):
    angles = f"{-knee_rad / 2} {knee_rad} {-knee_rad / 2} " * legs
    key = f'<keyframe><key name="bent" qpos="0 0 .8 1 0 0 0 {angles}"/></keyframe></mujoco>'
    text = robot(box("sole", 0.12, 'mass="1"'), legs, sections=SECTIONS.format(knee))
    return text.replace("</mujoco>", key)


def applied_nm(text, knee_rad, legs):
    """Return MuJoCo's torque at a knee, which depends on no other joint's angle."""
    model = mujoco.MjModel.from_xml_string(text)
    data = mujoco.MjData(model)
    knee = data.joint(f"knee{next(iter(SIDES[legs]))}")
    data.ctrl, knee.qpos = 1.0, knee_rad
    mujoco.mj_forward(model, data)
    return abs(knee.qfrc_actuator[0])


@pytest.mark.parametrize("legs", [1, 2])
@pytest.mark.parametrize("kind", KNEES)
@pytest.mark.parametrize(("keyframe", "bend_deg"), [("bent", None), (None, np.degrees(1.0))])
def test_the_limit_is_that_of_the_requested_pose(kind, legs, keyframe, bend_deg):
    model = read(text := bent(KNEES[kind], legs, 1.0), "x", keyframe=keyframe)
    _, chain = with_standing_motors(model, detect_chain(model)[0], bend_deg)
    assert chain.segments[1].torque_limit_nm == pytest.approx(legs * applied_nm(text, 1.0, legs))


@pytest.mark.slow
@pytest.mark.usefixtures("unsimulated_gains")
@pytest.mark.parametrize(("legs", "conversion"), [(1, convert), (2, convert_two_legs)])
def test_the_scenario_has_the_limit_of_a_knee_that_its_stop_bends(legs, conversion):
    text = bent(CABLE, legs, 0.0).replace('<joint name="knee', '<joint range="20 90" name="knee')
    knee = conversion(read(text, "x"), "a", delay_ms=2.0).robot.chain.segments[1]
    expected_nm = legs * applied_nm(text, np.radians(25.0), legs)
    assert knee.torque_limit_nm == pytest.approx(expected_nm, rel=1e-4)


def test_a_pose_in_which_the_tendon_is_too_weak_is_rejected():
    with pytest.raises(RobotError, match=r"knee needs .* its limit is 4\.7\d* N m"):
        convert(read(bent(CABLE, 1, 1.0), keyframe="bent"), "a")
