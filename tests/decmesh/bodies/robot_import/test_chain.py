"""The imported chain has the right joints, and the same moments as in MuJoCo in any posture."""

from math import cos, sin

import mujoco
import numpy as np
import pytest

from decmesh.bodies.robot_import.chain import SagittalChain
from decmesh.bodies.robot_import.choice import detect_chain, named_chain
from decmesh.bodies.robot_import.diagnostics import import_notes
from decmesh.bodies.robot_import.model import RobotError, read
from tests.decmesh.bodies.robot_import.models import HOPPER, HUMANOID, JVRC, WALKER, text_of

INERTIAL = """<inertial><origin xyz="0 0 0.5"/><mass value="2"/>
<inertia ixx="0.1" iyy="0.1" izz="0.1" ixy="0" ixz="0" iyz="0"/></inertial>"""
POLE = f"""<robot name="pole">
<link name="base"><visual><geometry><mesh filename="package://nowhere/base.dae"/></geometry></visual>
</link>
<link name="pole">{INERTIAL}
<collision><geometry><mesh filename="gone.stl"/></geometry></collision></link>
<joint name="tilt" type="revolute"><parent link="base"/><child link="pole"/><axis xyz="0 1 0"/>
<limit lower="-1" upper="0.5" effort="33" velocity="3"/></joint></robot>"""


def moments(chain: SagittalChain, fractions: list[float]) -> list[float]:
    """Return the mass and the first and second moments about the lowest joint.

    Each joint is set to a fraction of the range between its stops.
    """
    forward_m = up_m = leans_rad = 0.0
    mass_kg, ahead_kg_m, up_kg_m, inertia_kg_m2 = 0.0, 0.0, 0.0, 0.0
    for segment, fraction in zip(chain.segments, fractions, strict=True):
        assert segment.stops_rad is not None
        low_rad, high_rad = segment.stops_rad
        leans_rad += low_rad + fraction * (high_rad - low_rad)
        ahead, up = sin(leans_rad), cos(leans_rad)
        com_forward_m = forward_m + segment.com_m * ahead + segment.com_forward_m * up
        com_up_m = up_m + segment.com_m * up - segment.com_forward_m * ahead
        mass_kg += segment.mass_kg
        ahead_kg_m += segment.mass_kg * com_forward_m
        up_kg_m += segment.mass_kg * com_up_m
        inertia_kg_m2 += segment.inertia_kg_m2 + segment.mass_kg * (com_forward_m**2 + com_up_m**2)
        forward_m, up_m = forward_m + segment.length_m * ahead, up_m + segment.length_m * up
    return [mass_kg, ahead_kg_m, up_kg_m, inertia_kg_m2]


def moments_by_mujoco(text: str, chain: SagittalChain, fractions: list[float]) -> list[float]:
    """Return the same moments from MuJoCo, in a foot's frame, with all legs bent equally."""
    model = mujoco.MjModel.from_xml_string(text)
    data = mujoco.MjData(model)
    foot = model.body(chain.feet[0].name).id
    mujoco.mj_kinematics(model, data)
    flat = data.xmat[foot].reshape(3, 3).copy()
    for segment, fraction in zip(chain.segments, fractions, strict=True):
        for model_joint in segment.joints:
            joint = model.joint(model_joint.name)
            # These joints move the bodies below them, so their sign is opposite to the chain's.
            along = fraction if model_joint.leans < 0.0 else 1.0 - fraction
            data.qpos[joint.qposadr] = joint.range[0] + along * (joint.range[1] - joint.range[0])
    mujoco.mj_kinematics(model, data)
    rotation = data.xmat[foot].reshape(3, 3) @ flat.T
    feet = {body.name for body in chain.feet} | {"world"}
    totals = np.zeros(4)
    for body in range(model.nbody):
        if model.body(body).name in feet:
            continue
        ankle_m = data.xanchor[model.joint(chain.segments[0].joints[0].name).id]
        ahead_m, _, up_m = rotation.T @ (data.xipos[body] - ankle_m)
        across = data.ximat[body].reshape(3, 3)[1]
        central_kg_m2 = across @ (model.body_inertia[body] * across)
        mass_kg = model.body_mass[body]
        moment_kg_m2 = central_kg_m2 + mass_kg * (ahead_m**2 + up_m**2)
        totals += [mass_kg, mass_kg * ahead_m, mass_kg * up_m, moment_kg_m2]
    return [float(total) for total in totals]


@pytest.mark.parametrize("name", [HOPPER, WALKER, HUMANOID])
@pytest.mark.parametrize("fractions", [(0.5, 0.5, 0.5), (0.2, 0.9, 0.6)])
def test_a_bent_chain_has_the_moments_that_mujoco_finds(
    name: str, fractions: tuple[float, ...]
) -> None:
    text = text_of(name)
    chain, conflicts = detect_chain(read(text))
    assert not conflicts
    expected = moments_by_mujoco(text, chain, list(fractions))
    assert moments(chain, list(fractions)) == pytest.approx(expected, abs=1e-9)


def test_legs_are_merged_with_their_combined_torque_limit() -> None:
    model = read(text_of(JVRC))
    chain, _ = detect_chain(model)
    names = [[joint.name for joint in segment.joints] for segment in chain.segments]
    legs = [["R_ANKLE_P", "L_ANKLE_P"], ["R_KNEE", "L_KNEE"], ["R_HIP_P", "L_HIP_P"]]
    assert names == [*legs, ["WAIST_P"], ["NECK_P"]]
    assert [segment.torque_limit_nm for segment in chain.segments] == [200.0] * 3 + [100.0] * 2
    parts = [*chain.feet, *(body for segment in chain.segments for body in segment.bodies)]
    assert sum(body.mass_kg for body in parts) == pytest.approx(62.4)


def test_notes_name_the_parts_outside_the_chain() -> None:
    model = read(text_of(HUMANOID))
    notes = "\n".join(import_notes(model, named_chain(model, ["right_knee", "right_hip_y"])))
    assert "standing on the ground: left_foot, left_shin, right_foot, right_shin\n" in notes
    assert "fixed): root\n" in notes
    assert "sagittal plane): abdomen_z, abdomen_x, right_hip_x" in notes
    assert "not in the chain): abdomen_y\n" in notes


def test_import_does_not_need_mesh_files() -> None:
    """Missing meshes do not matter if the masses are given."""
    chain, _ = detect_chain(read(POLE))
    (segment,) = chain.segments
    assert (segment.mass_kg, segment.com_m, segment.inertia_kg_m2) == pytest.approx((2.0, 0.5, 0.1))
    assert segment.stops_rad == pytest.approx((-1.0, 0.5))
    assert segment.torque_limit_nm == pytest.approx(33.0)
    with pytest.raises(RobotError, match="<inertial>"):
        read(POLE.replace(INERTIAL, ""))


@pytest.mark.parametrize(
    ("names", "error"),
    [
        ("leg_joint,knee", "knee is not a joint.* rooty, thigh_joint"),
        ("rootz", "rootz does not rotate"),
        ("foot_joint,thigh_joint,leg_joint", "--joints from the ground up"),
    ],
)
def test_invalid_joint_selection_is_rejected(names: str, error: str) -> None:
    with pytest.raises(RobotError, match=error):
        named_chain(read(text_of(HOPPER)), names.split(","))
