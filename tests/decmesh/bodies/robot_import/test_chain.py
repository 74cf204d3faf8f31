"""The chain of a robot: as heavy as MuJoCo says, wherever it bends, and of the right joints."""

from math import cos, sin

import mujoco
import numpy as np
import pytest

from decmesh.bodies.robot_import.chain import SagittalChain
from decmesh.bodies.robot_import.choice import guessed, named
from decmesh.bodies.robot_import.diagnostics import remarks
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


def moments(chain: SagittalChain, shares: list[float]) -> list[float]:
    """Mass, first and second moments about the lowest joint; shares of the way between stops."""
    forward_m = up_m = leans_rad = 0.0
    mass_kg, ahead_kg_m, up_kg_m, inertia_kg_m2 = 0.0, 0.0, 0.0, 0.0
    for link, share in zip(chain.links, shares, strict=True):
        assert link.stops_rad is not None
        low_rad, high_rad = link.stops_rad
        leans_rad += low_rad + share * (high_rad - low_rad)
        ahead, up = sin(leans_rad), cos(leans_rad)
        com_forward_m = forward_m + link.com_m * ahead + link.com_forward_m * up
        com_up_m = up_m + link.com_m * up - link.com_forward_m * ahead
        mass_kg += link.mass_kg
        ahead_kg_m += link.mass_kg * com_forward_m
        up_kg_m += link.mass_kg * com_up_m
        inertia_kg_m2 += link.inertia_kg_m2 + link.mass_kg * (com_forward_m**2 + com_up_m**2)
        forward_m, up_m = forward_m + link.length_m * ahead, up_m + link.length_m * up
    return [mass_kg, ahead_kg_m, up_kg_m, inertia_kg_m2]


def moments_by_mujoco(text: str, chain: SagittalChain, shares: list[float]) -> list[float]:
    """The same of the whole robot but its feet, seen from a foot, with all its legs bent alike."""
    model = mujoco.MjModel.from_xml_string(text)
    data = mujoco.MjData(model)
    foot = model.body(chain.feet[0].name).id
    mujoco.mj_kinematics(model, data)
    flat = data.xmat[foot].reshape(3, 3).copy()
    for link, share in zip(chain.links, shares, strict=True):
        for own in link.joints:
            joint = model.joint(own.name)
            # All joints of these robots move what is below them: backward is forward for the link.
            along = share if own.leans < 0.0 else 1.0 - share
            data.qpos[joint.qposadr] = joint.range[0] + along * (joint.range[1] - joint.range[0])
    mujoco.mj_kinematics(model, data)
    turn = data.xmat[foot].reshape(3, 3) @ flat.T
    feet = {body.name for body in chain.feet} | {"world"}
    found = np.zeros(4)
    for body in range(model.nbody):
        if model.body(body).name in feet:
            continue
        ankle_m = data.xanchor[model.joint(chain.links[0].joints[0].name).id]
        ahead_m, _, up_m = turn.T @ (data.xipos[body] - ankle_m)
        across = data.ximat[body].reshape(3, 3)[1]
        own_kg_m2 = across @ (model.body_inertia[body] * across)
        mass_kg = model.body_mass[body]
        about_kg_m2 = own_kg_m2 + mass_kg * (ahead_m**2 + up_m**2)
        found += [mass_kg, mass_kg * ahead_m, mass_kg * up_m, about_kg_m2]
    return [float(one) for one in found]


@pytest.mark.parametrize("name", [HOPPER, WALKER, HUMANOID])
@pytest.mark.parametrize("shares", [(0.5, 0.5, 0.5), (0.2, 0.9, 0.6)])
def test_a_bent_chain_has_the_moments_that_mujoco_finds(
    name: str, shares: tuple[float, ...]
) -> None:
    text = text_of(name)
    chain, misfits = guessed(read(text))
    assert not misfits
    theirs = moments_by_mujoco(text, chain, list(shares))
    assert moments(chain, list(shares)) == pytest.approx(theirs, abs=1e-9)


def test_both_legs_are_one_with_the_strength_of_both() -> None:
    model = read(text_of(JVRC))
    chain, _ = guessed(model)
    names = [[joint.name for joint in link.joints] for link in chain.links]
    legs = [["R_ANKLE_P", "L_ANKLE_P"], ["R_KNEE", "L_KNEE"], ["R_HIP_P", "L_HIP_P"]]
    assert names == [*legs, ["WAIST_P"], ["NECK_P"]]
    assert [link.torque_limit_nm for link in chain.links] == [200.0] * 3 + [100.0] * 2
    parts = [*chain.feet, *(body for link in chain.links for body in link.bodies)]
    assert sum(body.mass_kg for body in parts) == pytest.approx(62.4)


def test_what_does_not_fit_is_said_by_name() -> None:
    model = read(text_of(HUMANOID))
    said = "\n".join(remarks(model, named(model, ["right_knee", "right_hip_y"])))
    assert "standing on the ground: left_foot, left_shin, right_foot, right_shin\n" in said
    assert "fixed): root\n" in said
    assert "sagittal plane): abdomen_z, abdomen_x, right_hip_x" in said
    assert "not in the chain): abdomen_y\n" in said


def test_no_other_file_is_needed() -> None:
    """Meshes that are not there do not matter where the masses are given."""
    chain, _ = guessed(read(POLE))
    (link,) = chain.links
    assert (link.mass_kg, link.com_m, link.inertia_kg_m2) == pytest.approx((2.0, 0.5, 0.1))
    assert link.stops_rad == pytest.approx((-1.0, 0.5))
    assert link.torque_limit_nm == pytest.approx(33.0)
    with pytest.raises(RobotError, match="<inertial>"):
        read(POLE.replace(INERTIAL, ""))


@pytest.mark.parametrize(
    ("names", "complaint"),
    [
        ("leg_joint,knee", "knee is not a joint.* rooty, thigh_joint"),
        ("rootz", "rootz does not rotate"),
        ("foot_joint,thigh_joint,leg_joint", "--joints from the ground up"),
    ],
)
def test_a_chain_that_is_none_is_refused(names: str, complaint: str) -> None:
    with pytest.raises(RobotError, match=complaint):
        named(read(text_of(HOPPER)), names.split(","))
