"""An error names the file and the line of its cause."""

import pytest

from decmesh.bodies.robot_import.macros import expand_xacro
from decmesh.bodies.robot_import.model import RobotError, read
from tests.decmesh.bodies.robot_import.bipeds import mjcf, urdf
from tests.decmesh.bodies.robot_import.test_source import NAMESPACE

COMMENT = "<!-- Lines\nthat MuJoCo\nnever sees -->\n"
SCENES = {
    "main": None,
    "included": '<mujoco>\n<include file="part.xml"/></mujoco>',
    "attached": """<mujoco><asset><model name="part" file="part.xml"/></asset>
    <worldbody><attach model="part" body="trunk" prefix="my_"/></worldbody></mujoco>""",
}
KNEE = '<joint name="knee_b"'
MJCF_ERRORS = [
    (KNEE, '<joint colour="red"/>' + KNEE, "<joint> in body knee_b.*colour"),
    (KNEE, KNEE + ' pos="0 0"', "joint knee_b.*pos"),
    (KNEE, '<geom size="-1"/>' + KNEE, "<geom> in body knee_b.*size"),
    (KNEE, '<include file="gone.xml"/>' + KNEE, "gone.xml"),
    (KNEE, '<composite type="rope"/>' + KNEE, "rope"),
    (KNEE, '<body><inertial pos="0 0 0" mass="-1"/></body>' + KNEE, "<body> in .*-1 kg"),
    (
        '<motor joint="knee_b"',
        '<motor joint="knee_b" forcerange="2 1" forcelimited="true"',
        "range",
    ),
]
URDF_ERRORS = [
    ('<mass value="20.0"/>', '<mass value="2,5"/>', "2,5"),
    ('<link name="trunk">', '<link name="trunk"><inertial/>', "no mass"),
    ('<link name="trunk"><inertial>', '<link name="trunk"><inertial><mass value="-1"/>', "-1 kg"),
    ('name="knee_b" type="revolute"', 'name="knee_b" type="hinge"', "joint knee_b"),
    ('name="knee_b" type="revolute">', 'name="knee_b" type="revolute"><axis xyz="0 0 0"/>', "axis"),
    ('name="knee_b" type="revolute">', 'name="knee_b" type="fixed"><parent link="x"/>', "link x"),
    ("</robot>", '<link name="trunk"/></robot>', "unique"),
    (
        "</robot>",
        '<joint name="rod"><parent link="toe_a"/><child link="trunk"/></joint></robot>',
        "rod.*closed chain",
    ),
]


def broken(text, old, new):
    """Return the text with the error, and its line."""
    text = COMMENT + text
    return text.replace(old, new, 1), text[: text.index(old)].count("\n") + 1


@pytest.mark.parametrize("scene", SCENES)
@pytest.mark.parametrize(("old", "new", "problem"), MJCF_ERRORS, ids=range(len(MJCF_ERRORS)))
def test_an_error_in_a_mujoco_file(scene, old, new, problem, tmp_path):
    text, line = broken(mjcf(), old, new)
    (tmp_path / "part.xml").write_text(text)
    file = "included file part.xml: " if SCENES[scene] else ""
    with pytest.raises(RobotError, match=f"^{file}line {line}: .*{problem}"):
        read(SCENES[scene] or text, folder=tmp_path)


@pytest.mark.parametrize(("old", "new", "problem"), URDF_ERRORS, ids=range(len(URDF_ERRORS)))
def test_an_error_in_a_urdf_also_after_xacro(old, new, problem, tmp_path):
    text, line = broken(urdf(), old, new)
    with pytest.raises(RobotError, match=f"^line {line}: .*{problem}"):
        read(text)
    with pytest.raises(RobotError, match=f"^included file a b.xacro: line {line}: .*{problem}"):
        read(expand_xacro(in_macro(text, tmp_path)))


@pytest.mark.parametrize(
    "element",
    [
        '<link name="${gone}"/>',
        "<gazebo>${1 / 0}</gazebo>",
        "<xacro:gone/>",
        '<xacro:parts size="1"/>',
        '<xacro:if value="maybe"/>',
        '<xacro:include filename="gone.xacro"/>',
        "<link name=a/>",
    ],
)
def test_an_error_of_xacro(element, tmp_path):
    text, line = broken(urdf(), KNEE, element + KNEE)
    with pytest.raises(RobotError, match=f"included file a b.xacro: line {line}: "):
        expand_xacro(in_macro(text, tmp_path))


def in_macro(text, folder):
    """Write a file that takes all parts of a URDF from a macro in another file."""
    text = text.replace('<robot name="biped">', f'{NAMESPACE}><xacro:macro name="parts">')
    (folder / "a b.xacro").write_text(text.replace("</robot>", "</xacro:macro></robot>"))
    use = '<xacro:include filename="a b.xacro"/><xacro:parts/>'
    (folder / "main.xacro").write_text(f'{NAMESPACE} name="biped">{use}</robot>')
    return folder / "main.xacro"
