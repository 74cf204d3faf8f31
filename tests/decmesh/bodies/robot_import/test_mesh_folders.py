"""Sole, mass and view find a mesh wherever the compiler's options put it."""

import pytest

from decmesh.bodies.robot_import.compiled import compile_robot
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.model import read
from decmesh.bodies.robot_import.visuals import visual_shapes
from plant_server.body.mujoco_library import mujoco
from tests.decmesh.bodies.robot_import.bipeds import urdf

TETRAHEDRON = "v 0 0 0\nv {0} 0 0\nv 0 {0} 0\nv 0 0 {0}\nf 1 3 2\nf 1 2 4\nf 1 4 3\nf 2 3 4\n"
BODY = """<worldbody><body name="part"><joint axis="0 1 0"/><geom type="mesh" mesh="foot"/></body>
</worldbody>"""
INCLUDE = '<include file="parts/part.xml"/>'
ATTACH = """<compiler meshdir="other"/>
<asset><model name="part" file="parts/part.xml"/></asset>
<worldbody><attach model="part" body="part" prefix="my_"/></worldbody>"""


def write_mesh(file, size_m=0.1):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(TETRAHEDRON.format(size_m))


def sizes_m(text, folder):
    """Return the extent of the meshes that the soles use, after checking that the view has them."""
    robot = compile_robot(text, folder, DiagnosticGroups(), DiagnosticGroups())
    shapes, missing = visual_shapes(text, folder, robot)
    assert not missing
    assert sum(shape.mesh is not None for shape in shapes) == len(robot.meshes)
    return {round(float(mesh.vertices_m().max()), 6) for mesh in robot.meshes.values()}


@pytest.mark.parametrize(
    ("scene", "options", "address", "place"),
    [
        (None, 'meshdir="../m"', "foot.obj", "../m"),
        (None, 'assetdir="m"', "a/foot.obj", "m/a"),
        (None, 'assetdir="other" meshdir="m/"', "foot.obj", "m"),
        (None, 'meshdir="other"/><compiler assetdir="m"', "foot.obj", "m"),
        (None, 'meshdir="{root}/m"', "foot.obj", "m"),
        (None, 'meshdir="other"', "{root}/m/foot.obj", "m"),
        (None, 'meshdir="m" strippath="true"', r"C:\cad\foot.obj", "m"),
        (None, 'meshdir="m" strippath="true"', "package://gone/foot.obj", "m"),
        (INCLUDE, 'meshdir="m"', "foot.obj", "m"),
        (INCLUDE, "", "a/foot.obj", "parts/a"),
        (ATTACH, 'meshdir="m"', "a/foot.obj", "parts/m/a"),
        ('<compiler strippath="true"/>' + ATTACH, 'assetdir="m"', "a/foot.obj", "parts/m"),
    ],
    ids=range(12),
)
def test_a_mujoco_file_has_the_mesh_that_mujoco_opens(scene, options, address, place, tmp_path):
    folder = tmp_path / "robot"
    (folder / "parts").mkdir(parents=True)
    write_mesh(folder / place / "foot.obj")
    write_mesh(folder / "other/foot.obj", 0.3)
    text = f'<mujoco><compiler {options}/><asset><mesh file="{address}"/></asset>{BODY}</mujoco>'
    text = text.format(root=folder)
    if scene:
        (folder / "parts/part.xml").write_text(text)
        text = f"<mujoco>{scene}</mujoco>"
    (folder / "robot.xml").write_text(text)
    mass_kg = mujoco.MjModel.from_xml_path(str(folder / "robot.xml")).body_mass[1]
    assert read(text, folder=folder).bodies[1].mass_kg == pytest.approx(mass_kg)
    assert sizes_m(text, folder) == {0.1}


@pytest.mark.quick_cases(0, 5)
@pytest.mark.parametrize(
    ("options", "address", "place"),
    [
        ('meshdir="../m"', "foot.obj", "m"),
        ('assetdir="{root}/m"', "a/foot.dae", "m/a"),
        ('meshdir="../m" strippath="true"', "package://gone/a/foot.obj", "m"),
        ('meshdir="../m"', "package://gone/a/foot.obj", "m"),
        ('meshdir="other"', "package://robot/m/foot.obj", "robot/m"),
        ('meshdir="package://robot/m"', "foot.obj", "robot/m"),
        ('meshdir="m"', "m/foot.obj", "urdf/m"),
        ('strippath="true"', "/cad/foot.obj", "urdf"),
    ],
    ids=range(8),
)
def test_a_urdf_has_the_mesh_folder_of_its_mujoco_element(options, address, place, tmp_path):
    (tmp_path / "urdf").mkdir()
    write_mesh(tmp_path / place / "foot.obj")
    text = urdf().replace('<box size="0.22 0.08 0.02"/>', f'<mesh filename="{address}"/>')
    compiler = f'<mujoco><compiler {options.format(root=tmp_path)} settotalmass="3"/></mujoco>'
    text = text.replace("</robot>", compiler + "</robot>")
    assert sizes_m(text, tmp_path / "urdf") == {0.14}  # The sole's origin is 0.04 m ahead.
    assert "ignored, as in ROS: compiler settotalmass" in read(text, folder=tmp_path).notes[0]


def test_a_mesh_without_an_asset_is_named():
    text = f"<mujoco>{BODY}</mujoco>".replace("<joint", '<geom size="1"/><joint')
    assert "part (foot)" in read(text).warnings[0]


def test_the_texture_of_a_light_is_not_needed(tmp_path):
    write_mesh(tmp_path / "foot.obj")
    assets = '<asset><mesh file="foot.obj"/><texture name="sky" file="gone.png"/></asset>'
    text = f"<mujoco>{assets}{BODY}</mujoco>".replace("<joint", '<light texture="sky"/><joint')
    assert sizes_m(text, tmp_path) == {0.1}
