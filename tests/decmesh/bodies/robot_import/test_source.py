"""Encodings, includes and xacro."""

import re

import pytest

from decmesh.bodies.robot_import.macros import expand_xacro
from decmesh.bodies.robot_import.model import RobotError, read
from decmesh.bodies.robot_import.names import scenario_names
from decmesh.bodies.robot_import.source import file_text
from tests.decmesh.bodies.robot_import.bipeds import link, mjcf, urdf

NAMESPACE = '<robot xmlns:xacro="http://www.ros.org/wiki/xacro" '
BATTERY = f"""{NAMESPACE}><xacro:macro name="battery" params="kg">
{link("battery", "${2 * kg}", (0, 0, 0.3))}
<joint name="strap" type="fixed"><parent link="trunk"/><child link="battery"/></joint>
</xacro:macro></robot>"""


def mass_kg(text, **options):
    return pytest.approx(sum(body.mass_kg for body in read(text, **options).bodies))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-32", "cp1252"])
def test_common_encodings_and_xml_deviations_are_accepted(encoding, tmp_path):
    head = f'\n<?xml version="1.0" encoding="{encoding}"?><!-- a -- b <include file="x"/> -->'
    text = head + urdf().replace("trunk", "Körper").replace("<robot ", NAMESPACE)
    (tmp_path / "a.urdf").write_text(text, encoding=encoding, newline="\r\n")
    assert read(file_text(tmp_path / "a.urdf")).bodies[1].name == "Körper"


def test_a_binary_file_is_rejected(tmp_path):
    (tmp_path / "a.stl").write_bytes(b"solid" + bytes(80))
    with pytest.raises(RobotError, match="binary"):
        file_text(tmp_path / "a.stl")


def test_accented_names_keep_their_letters():
    assert scenario_names(["Knöchel", "Fuß", "tête"]) == ("knochel", "fuss", "tete")


def test_includes_are_followed_from_the_main_and_the_including_file(tmp_path):
    (tmp_path / "parts").mkdir()
    (tmp_path / "parts/all.xml").write_text('<mujoco><include file="biped.xml"/></mujoco>')
    (tmp_path / "parts/biped.xml").write_text(mjcf())
    assert mass_kg('<mujoco><include file="parts/all.xml"/></mujoco>', folder=tmp_path) == 42.0


def test_an_attached_model_is_read(tmp_path):
    (tmp_path / "biped.xml").write_text(mjcf())
    scene = """<mujoco><asset><model name="biped" file="biped.xml"/></asset>
    <worldbody><attach model="biped" body="trunk" prefix="my_"/></worldbody></mujoco>"""
    assert mass_kg(scene, folder=tmp_path) == 42.0


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (None, "part.xml not found"),
        ('<mujoco><include file="part.xml"/></mujoco>', "part.xml is included twice"),
        ("<mujoco>\n<!--\n-->\n<a></mujoco>", "part.xml: line 4"),
    ],
)
def test_an_invalid_include_is_reported_by_name(content, problem, tmp_path):
    if content:
        (tmp_path / "part.xml").write_text(content)
    with pytest.raises(RobotError, match=problem):
        read('<mujoco><include file="part.xml"/></mujoco>', folder=tmp_path)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("20.0", "${m}"),
        ("</robot>", '<xacro:macro name="a"/><xacro:a/></robot>'),
        ("</robot>", '<macro name="a"/><a/></robot>'),
        ("</robot>", '<xacro:include filename="a.xacro"/><xacro:a/></robot>'),
        ("</robot>", '<xacro:if value="1"><link name="a"/></xacro:if></robot>'),
        ('<link name="trunk">', '<xacro:include filename="a.xacro"/><link name="a">'),
    ],
)
def test_xacro_is_not_expanded_without_the_option(old, new):
    with pytest.raises(RobotError, match="--xacro"):
        read(urdf().replace(old, new))


@pytest.mark.parametrize(
    ("before", "leftover", "may_be_a_part"),
    [
        ("</robot>", '<xacro:camera port="${port}"/>', True),
        ("</robot>", '<xacro:include filename="$(find a)/b.gazebo"/>', True),
        ("</link>", "<xacro:camera/>", True),
        ("</joint>", "<xacro:camera/>", True),
        ("</robot>", '<xacro:property name="pi" value="${2 * 1.57}"/>', False),
        ("</robot>", '<xacro:macro name="a"><link name="${b}"/></xacro:macro>', False),
        ("</robot>", '<gazebo><xacro:if value="1"><plugin/></xacro:if></gazebo>', False),
    ],
)
def test_a_leftover_xacro_element_is_named_and_ignored(before, leftover, may_be_a_part):
    model = read(urdf().replace(before, leftover + before, 1))
    assert model.joints == read(urdf()).joints
    (line,) = model.warnings if may_be_a_part else model.notes
    assert re.search(r"<xacro:\w+", leftover)[0] in line
    assert len(model.warnings) == may_be_a_part


@pytest.mark.parametrize(
    ("element", "name", "fix"),
    [
        ('<xacro:include filename="$(find gripper)/a.xacro"/>', "gripper", "ROS_PACKAGE_PATH"),
        ("<link name=\"${xacro.load_yaml('gone.yaml')}\"/>", "cannot read", "gone.yaml"),
        ('<xacro:include filename="gone.xacro"/>', "gone.xacro", "No such file"),
        ('<link name="$(eval 1 / 0)"/>', "by zero", "xacro failed"),
        ("<xacro:camera/>", "xacro:camera", "delete"),
    ],
)
def test_a_xacro_error_names_its_cause_once(element, name, fix, tmp_path):
    (path := tmp_path / "a.xacro").write_text(f"{NAMESPACE}>{element}</robot>")
    with pytest.raises(RobotError, match=fix) as error:
        expand_xacro(path)
    assert str(error.value).count(name) == 1
    assert "<class" not in str(error.value)


def test_an_oversized_model_is_rejected():
    body = '<body><joint/><geom size="1"/></body>'
    with pytest.raises(RobotError, match=r"301 joints.*300"):
        read(f"<mujoco><worldbody>{body * 301}</worldbody></mujoco>")


def test_xacro_finds_packages_and_takes_arguments(tmp_path):
    (tmp_path / "parts").mkdir()
    (tmp_path / "parts/battery.xacro").write_text(BATTERY)
    use = '<xacro:include filename="$(find parts)/battery.xacro"/><xacro:battery kg="$(arg kg)"/>'
    path = tmp_path / "biped.xacro"
    path.write_text(urdf().replace("<robot ", NAMESPACE).replace("</robot>", use + "</robot>"))
    assert mass_kg(expand_xacro(path, ["kg:=4"])) == 50.0
    with pytest.raises(RobotError, match=r"kg.*--xacro-arg"):
        expand_xacro(path)
