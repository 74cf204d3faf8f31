"""Encodings, includes and xacro."""

import pytest

from decmesh.bodies.robot_import.macros import expand_xacro
from decmesh.bodies.robot_import.model import RobotError, read
from decmesh.bodies.robot_import.scenario import _names
from decmesh.bodies.robot_import.source import file_text
from tests.decmesh.bodies.robot_import.bipeds import link, mjcf, urdf

NAMESPACE = '<robot xmlns:xacro="http://www.ros.org/wiki/xacro" '
BATTERY = f"""{NAMESPACE}><xacro:macro name="battery" params="kg">
{link("battery", "${2 * kg}", (0, 0, 0.3))}
<joint name="strap" type="fixed"><parent link="trunk"/><child link="battery"/></joint>
</xacro:macro></robot>"""


def mass_kg(text, **options):
    return pytest.approx(sum(body.mass_kg for body in read(text, **options).bodies))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "cp1252"])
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
    assert _names(["Knöchel", "Fuß", "tête"]) == ("knochel", "fuss", "tete")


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


@pytest.mark.parametrize(("old", "new"), [("</robot>", "<xacro:a/></robot>"), ("20.0", "${m}")])
def test_xacro_is_not_expanded_without_the_option(old, new):
    with pytest.raises(RobotError, match="--xacro"):
        read(urdf().replace(old, new))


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
