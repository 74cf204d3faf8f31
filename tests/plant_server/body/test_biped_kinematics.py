"""The forward kinematics of two legs agree with MuJoCo and with the plant's own stance."""

import numpy as np
import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from plant_server.body.biped_kinematics import biped_pose
from plant_server.body.stance import Stance, TrunkState
from protocol.robot.biped import Biped, BipedGeometry, Hinge, Leg

mujoco = pytest.importorskip("mujoco")


def skewed(geometry: BipedGeometry, random: np.random.Generator) -> BipedGeometry:
    """Move every anchor and tilt every axis, and make the left hip yaw rigid."""

    def moved(hinge: Hinge) -> Hinge:
        axis = hinge.axis + random.normal(0.0, 0.3, 3)
        anchor_m = hinge.anchor_m + random.normal(0.0, 0.03, 3)
        return Hinge(hinge.joint, tuple(anchor_m), tuple(axis / np.linalg.norm(axis)), hinge.part)

    left, right = (
        Leg(tuple(map(moved, leg.hinges)), leg.sole_left_m, leg.sole_width_m)
        for leg in geometry.body.legs
    )
    joints = [joint for joint in geometry.joints if joint != "left_hip_yaw"]
    body = Biped(geometry.body.trunk, (left, right))
    return BipedGeometry(body, joints, geometry.soles, geometry.trunk_m)


@pytest.mark.parametrize("seed", range(10))
def test_every_part_is_where_mujoco_puts_it(seed: int) -> None:
    random, upright = np.random.default_rng(seed), load("biped").geometry
    assert upright is not None
    geometry, spec = skewed(upright, random), mujoco.MjSpec()
    rotation, shift_m = random.normal(size=4), random.normal(size=3)
    rotation /= np.linalg.norm(rotation)
    trunk = spec.worldbody.add_body(pos=shift_m, quat=rotation)
    for leg in geometry.body.legs:
        part = trunk
        for hinge in leg.hinges:
            part = part.add_body(name=hinge.joint)
            part.add_geom(size=[0.1, 0.0, 0.0])
            part.add_joint(name=hinge.joint, pos=hinge.anchor_m, axis=hinge.axis)
    model = spec.compile()
    data, angles_rad = mujoco.MjData(model), random.uniform(-3.0, 3.0, len(geometry.joints))
    for joint, angle_rad in zip(geometry.joints, angles_rad, strict=True):
        data.joint(joint).qpos = -angle_rad  # MuJoCo turns the lower side.
    mujoco.mj_kinematics(model, data)
    pose = biped_pose(geometry, angles_rad.tolist(), TrunkState(*shift_m, *rotation))
    for joint, placement in pose.parts.items():
        body, point_m = data.body(joint), random.normal(size=3)
        expected_m = body.xpos + body.xmat.reshape(3, 3) @ point_m
        assert placement.apply(tuple(point_m)) == pytest.approx(expected_m, abs=1e-12)
        assert pose.hinges_m[joint] == pytest.approx(data.joint(joint).xanchor, abs=1e-12)


@pytest.mark.slow
def test_feet_and_centre_of_mass_are_those_of_the_plant_while_the_body_topples() -> None:
    push = '{at_s=0.0, do="push", segment="trunk", force_n=500, duration_s=0.2, direction_deg=60}'
    run = simulated(load("biped", ["run.duration_s=0.5", f"event=[{push}]"]))
    geometry = run.scenario.geometry
    assert geometry is not None
    assert run.stance is not None
    stances = [Stance.from_row(row) for row in run.stance.tolist()]
    poses = [
        biped_pose(geometry, angles_rad, stance.trunk)
        for angles_rad, stance in zip(run.angles_rad.tolist(), stances, strict=True)
    ]
    assert max(stance.right.up_m for stance in stances) > 0.01
    hinges = [hinge for leg in geometry.body.legs for hinge in leg.hinges]
    for pose, stance in [*zip(poses, stances, strict=True)][::10]:
        for leg, foot in enumerate((stance.left, stance.right)):
            moved_m = np.subtract(pose.feet_m[leg], poses[0].feet_m[leg])
            assert moved_m == pytest.approx([foot.forward_m, foot.left_m, foot.up_m], abs=1e-9)
        parts = [(pose.parts[hinge.joint], hinge.part) for hinge in hinges if hinge.part]
        parts.append((pose.trunk, geometry.body.trunk))
        centres_m = [placement.apply(part.com_m) for placement, part in parts]
        com_m = np.average(centres_m, axis=0, weights=[part.mass_kg for _, part in parts])
        assert com_m == pytest.approx(stance.trunk[-3:], abs=1e-9)


def test_an_infinite_angle_gives_nan() -> None:
    geometry = load("biped").geometry
    assert geometry is not None
    assert np.isnan(biped_pose(geometry, [np.inf] * len(geometry.joints)).feet_m).all()
