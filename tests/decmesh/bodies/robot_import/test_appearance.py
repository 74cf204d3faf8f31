"""The shapes of a robot file lie on the body that was imported from it."""

import struct
from functools import cache
from xml.etree.ElementTree import SubElement, fromstring, tostring

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from decmesh.bodies.robot_import.conversion import convert_two_legs
from decmesh.bodies.robot_import.model import RobotError, read
from decmesh.bodies.robot_import.two_legs.appearance import robot_shapes
from decmesh.scenario.load import load
from tests.decmesh.bodies.robot_import import bipeds
from tests.decmesh.bodies.robot_import.test_two_legs import scenario_of

pytestmark = pytest.mark.slow
TURNED = Rotation.from_euler("xz", [90, 90], degrees=True)
CORNERS_M = 0.01 * np.array([[1, 1, 1], [1, -1, -1], [-1, 1, -1], [-1, -1, 1]])


@cache
def body():
    return scenario_of(convert_two_legs(read(bipeds.mjcf()), "a").text).body


def with_meshes(source, folder):
    """Write a robot with a small tetrahedron at the centre of mass of each body."""
    root = fromstring(source(TURNED))  # noqa: S314 - the test's own text
    for link in root.findall("link[inertial]"):
        visual = SubElement(link, "visual")
        visual.extend(link.findall("inertial/origin"))
        SubElement(SubElement(visual, "geometry"), "mesh", filename="package://robot/part.dae")
    for part in root.findall(".//body[inertial]"):
        SubElement(part, "geom", type="mesh", mesh="part", pos=part.find("inertial").get("pos"))
    if root.tag == "mujoco":
        SubElement(SubElement(root, "asset"), "mesh", file="part.stl")
    faces = CORNERS_M[[[0, 1, 2], [0, 3, 1], [0, 2, 3], [1, 3, 2]]]
    triangles = b"".join(struct.pack("<12fH", 0, 0, 0, *face.ravel(), 0) for face in faces)
    (folder / "part.stl").write_bytes(struct.pack("<80xI", len(faces)) + triangles)
    (folder / "robot.xml").write_bytes(tostring(root))
    return folder / "robot.xml"


@pytest.mark.parametrize("source", [bipeds.mjcf, bipeds.urdf])
def test_a_mesh_at_a_centre_of_mass_is_there_in_the_imported_body(source, tmp_path):
    shapes, missing = robot_shapes(with_meshes(source, tmp_path), body())
    assert missing == []
    for side, leg in zip(("left", "right"), body().legs, strict=True):
        (shank,) = (shape for shape in shapes if shape.part == f"{side}_knee")
        centre_m = shank.centre_m + shank.turn @ shank.mesh[0].mean(axis=0)
        assert centre_m == pytest.approx(leg.hinge(f"{side}_knee").part.com_m, abs=1e-3)


def test_another_robot_and_missing_meshes_are_rejected(tmp_path):
    file = with_meshes(bipeds.urdf, tmp_path)
    with pytest.raises(RobotError, match="recorded robot"):
        robot_shapes(file, load("biped").body)
    (tmp_path / "part.stl").unlink()
    with pytest.raises(RobotError, match=r"part\.dae"):
        robot_shapes(file, body())
