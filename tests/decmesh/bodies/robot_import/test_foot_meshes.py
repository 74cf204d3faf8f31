"""The sole of a foot that is a mesh."""

import os
import struct
from itertools import product

import mujoco
import numpy as np
import pytest
from scipy.spatial import ConvexHull

from decmesh.bodies.robot_import.mesh_files import BYTES_MAX
from decmesh.bodies.robot_import.model import read
from decmesh.bodies.robot_import.sole import sole_of
from decmesh.bodies.robot_import.two_legs.joints import select_legs
from decmesh.bodies.robot_import.two_legs.reference_pose import posed
from decmesh.scenario.load import load
from tests.decmesh.bodies.robot_import.bipeds import SOLE, mjcf, urdf, vec

CORNERS = np.array(list(product((-0.11, 0.11), (-0.04, 0.04), (-0.01, 0.01))))
BOX = f'<geom type="box" pos="{vec(SOLE)}" size="0.11 0.04 0.01"/>'
EXPECTED_M = pytest.approx((0.15, 0.07, 0.08), abs=1e-6)


def binary_stl(points):
    faces = points[ConvexHull(points).simplices]
    records = (struct.pack("<12x9f2x", *face.flat) for face in faces)
    return struct.pack("<80sI", b"solid foot", len(faces)) + b"".join(records)


def ascii_stl(points):
    return "\r\n".join(["solid", *(f" vertex {vec(p)}" for p in points), "endsolid"]).encode()


def obj(points):
    return "\n".join([*(f"v {vec(p)}" for p in points), "vn 9 9 9", "f 1 2 3"]).encode("utf-8-sig")


def dae(points):
    turned_cm = 100.0 * points[:, [1, 0, 2]] * (1, -1, 1) + (0, 5, 0)
    return f"""<COLLADA xmlns="urn:collada"><asset><unit meter="0.01"/></asset><geometry id="g">
    <mesh><source id="p"><float_array>{vec(turned_cm.flat)}</float_array></source>
    <vertices><input semantic="POSITION" source="#p"/></vertices></mesh></geometry>
    <visual_scene><node id="n"><translate>5 0 0</translate><node><rotate>0 0 1 90</rotate>
    <instance_geometry url="#g"/></node></node></visual_scene></COLLADA>""".encode()


def mesh_urdf(address, scale="1 1 1"):
    mesh = f'<mesh filename="{address}" scale="{scale}"/>'
    return urdf().replace('<box size="0.22 0.08 0.02"/>', mesh)


def mesh_mjcf(shapes, attributes=""):
    asset = f'<asset><mesh file="foot.stl" {attributes}/></asset><worldbody>'
    return mjcf().replace(BOX, shapes).replace("<worldbody>", asset)


def measured_m(model):
    """Return the toes, the heel and the width, or None if the sole is assumed."""
    legs = select_legs(model, None)
    sole, note = sole_of(legs.chain, load("paper"))
    width_m = posed(model, legs).sole_width_m
    return None if "assumed" in note else (sole.ahead_m, sole.behind_m, width_m)


@pytest.mark.parametrize(
    ("name", "write", "prefix"),
    [
        ("foot.STL", binary_stl, "package://biped/"),
        ("foot.stl", ascii_stl, "package://renamed/"),
        ("foot.obj", obj, "../"),
        ("foot.dae", dae, "file://{}/"),
    ],
)
def test_a_scaled_urdf_mesh_gives_the_sole(tmp_path, name, write, prefix):
    (folder := tmp_path / "biped" / "urdf").mkdir(parents=True)
    (folder.parent / name).write_bytes(write(1000.0 * CORNERS))
    text = mesh_urdf(prefix.format(folder.parent) + name, "0.001 -0.001 0.001")
    assert measured_m(read(text, folder=folder)) == EXPECTED_M


@pytest.mark.parametrize("kind", ["collision", "visual"])
def test_a_rounded_edge_is_not_part_of_the_sole(tmp_path, kind):
    (tmp_path / "foot.obj").write_bytes(obj(np.vstack([CORNERS, CORNERS * (1.1, 1.1, 0.6)])))
    text = mesh_urdf("foot.obj").replace("collision", kind)
    assert measured_m(read(text, folder=tmp_path)) == EXPECTED_M


def test_a_mesh_is_placed_as_mujoco_places_it(tmp_path):
    (tmp_path / "foot.stl").write_bytes(binary_stl(CORNERS))
    text = mesh_mjcf(
        '<frame pos="0.02 0 -0.1" euler="0.1 0 0.3">'
        '<geom type="mesh" mesh="foot" pos="0.01 0.02 0" axisangle="0 1 0 0.2"/></frame>',
        'scale="1.2 0.8 2" refpos="0.01 0 0.02" refquat="1 0.1 0.2 0"',
    )
    model = mujoco.MjModel.from_xml_string(text, {"foot.stl": binary_stl(CORNERS)})
    mujoco.mj_kinematics(model, data := mujoco.MjData(model))
    expected_m = model.mesh_vert @ data.geom_xmat[0].reshape(3, 3).T + data.geom_xpos[0]
    points_m = read(text, "x", folder=tmp_path).geometry.contacts_m[model.geom_bodyid[0]]
    assert np.sort(points_m, axis=0) == pytest.approx(np.sort(expected_m, axis=0), abs=1e-6)


def test_collision_shapes_take_precedence_over_a_visual_mesh(tmp_path):
    (tmp_path / "foot.stl").write_bytes(binary_stl(CORNERS))
    visual = '<geom type="mesh" mesh="foot" pos="0 0 -0.08" contype="0" conaffinity="0"/>'
    assert measured_m(read(mesh_mjcf(BOX + visual), folder=tmp_path)) == EXPECTED_M


UNUSABLE = {
    "truncated.stl": (binary_stl(CORNERS)[:300], "valid STL"),
    "text.stl": (ascii_stl(CORNERS)[:-10], "valid STL"),
    "empty.stl": (b"", "valid STL"),
    "huge.stl": (b"", "32 MiB"),
    "pointer.stl": (b"version https://git-lfs.github.com/spec/v1", "LFS"),
    "nan.obj": (obj(CORNERS * np.nan), "valid OBJ"),
    "millimetres.obj": (obj(CORNERS * 1e3), "scale"),
    "tiny.obj": (obj(CORNERS / 1e3), "scale"),
    "truncated.dae": (dae(CORNERS)[:300], "valid DAE"),
    "cycle.dae": (dae(CORNERS).replace(b'geometry url="#g"', b'node url="#n"'), "valid DAE"),
    "foot.ply": (b"ply", "not STL"),
}


@pytest.mark.parametrize("name", UNUSABLE)
def test_an_unusable_mesh_is_named_and_the_sole_is_assumed(tmp_path, name):
    content, cause = UNUSABLE[name]
    (tmp_path / name).write_bytes(content)
    if name == "huge.stl":
        os.truncate(tmp_path / name, BYTES_MAX + 1)
    model = read(mesh_urdf(name), folder=tmp_path)
    (warning,) = model.warnings
    assert name in warning
    assert cause in warning
    assert measured_m(model) is None


@pytest.mark.parametrize("exists", [True, False])
def test_the_housing_above_an_ankle_roll_joint_is_not_the_sole(tmp_path, exists):
    if exists:
        (tmp_path / "foot.stl").write_bytes(binary_stl(CORNERS + SOLE))
    text = mesh_mjcf("""<geom type="box" size="0.05 0.03 0.02"/><body><joint axis="1 0 0"/>
    <inertial mass="1" pos="0.03 0 -0.04" diaginertia="0.01 0.01 0.01"/>
    <geom type="mesh" mesh="foot"/></body>""")
    model = read(text.partition("<actuator>")[0] + "</mujoco>", folder=tmp_path)
    assert all("ankle_roll" in leg for leg in select_legs(model, None).sides)
    assert measured_m(model) == (EXPECTED_M if exists else None)
    assert any("foot.stl" in note for note in model.notes) == bool(model.warnings) == (not exists)
