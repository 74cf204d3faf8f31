"""Moving, rotating or reordering a model does not change its import."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from decmesh.bodies.robot_import.choice import detect_chain
from decmesh.bodies.robot_import.model import RobotError, read
from tests.decmesh.bodies.robot_import.bipeds import MASSES_KG, mjcf, urdf
from tests.decmesh.bodies.robot_import.models import text_of

RIGHT_ANGLES = Rotation.create_group("O")


def chain_parameters(text, *axes, **options):
    """Return the joints' names, and all numbers that a scenario is made from."""
    chain, conflicts = detect_chain(read(text, *axes, **options))
    assert not conflicts
    ankle = np.array(chain.segments[0].joints[0].place)
    sole = np.array([point for body in chain.feet for point in body.contacts]) - ankle
    numbers = [*sole.min(axis=0), *sole.max(axis=0)]
    for segment in chain.segments:
        numbers += [segment.mass_kg, segment.length_m, segment.com_m, segment.com_forward_m]
        numbers += [segment.inertia_kg_m2, segment.torque_limit_nm, *segment.stops_rad]
        numbers += list(segment.joints[0].place - ankle)
    return [[joint.name for joint in segment.joints] for segment in chain.segments], numbers


def assert_same(text, reference):
    (names, numbers), (expected_names, expected) = (
        chain_parameters(text),
        chain_parameters(reference),
    )
    assert names == expected_names
    assert numbers == pytest.approx(expected, abs=1e-6)


def test_both_formats_give_ankle_knee_and_hip():
    chain, _ = detect_chain(read(urdf()))
    assert [segment.joints[0].name for segment in chain.segments] == ["ankle_b", "knee_b", "hip_b"]
    assert [segment.mass_kg for segment in chain.segments] == pytest.approx(MASSES_KG)
    assert chain.segments[1].stops_rad == pytest.approx((-2.0, 0.1))
    assert chain_parameters(urdf())[1][:4] == pytest.approx([-0.07, -0.06, 0.15, -0.04])
    assert_same(mjcf(), urdf())


@pytest.mark.quick_cases(0, 13, 26, 39)
@pytest.mark.parametrize("seed", range(40))
def test_import_is_independent_of_root_pose_and_part_order(seed):
    rng = np.random.default_rng(seed)
    rotation = Rotation.from_rotvec(rng.normal(size=3) * (0.05 if seed % 4 == 0 else 2.0))
    assert_same(mjcf(rotation, rng.normal(size=3) * 10.0 ** rng.integers(-3, 2), rng), mjcf())


@pytest.mark.quick_cases(0, 7, 14, 21)
@pytest.mark.parametrize("seed", range(len(RIGHT_ANGLES)))
def test_import_is_independent_of_axis_convention_and_heading(seed):
    rng = np.random.default_rng(seed)
    heading = Rotation.from_rotvec([0.0, 0.0, rng.uniform(-3.0, 3.0) * (seed % 2)])
    assert_same(urdf(RIGHT_ANGLES[seed] * heading, rng.normal(size=3), rng), urdf())


def test_the_options_override_detection():
    y_up = urdf(Rotation.from_euler("x", -90, degrees=True))
    assert "up is y" in read(y_up).orientation
    assert chain_parameters(y_up, "x", up="y")[1] == pytest.approx(
        chain_parameters(urdf())[1], abs=1e-6
    )
    assert chain_parameters(urdf(), "-x")[1][:4] == pytest.approx([-0.15, -0.06, 0.07, -0.04])
    with pytest.raises(RobotError, match=r"--forward y .*--up"):
        read(y_up, "y")


def test_front_and_hind_legs_are_not_a_pair():
    model = read(text_of("half_cheetah.xml"))
    assert not model.legs
    assert model.orientation.startswith("forward is x")
