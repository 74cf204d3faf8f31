"""A model for an earlier MuJoCo gives the same body as its current spelling."""

import pytest

from decmesh.bodies.robot_import.model import RobotError, read
from tests.decmesh.bodies.robot_import.bipeds import mjcf

PAIRED = '<contact><pair geom1="floor" geom2="toe"/></contact>'
CONCAVE = (
    'name="dented" vertex="0 0 0  1 0 0  0 1 0  0 0 1  .2 .2 .2"'
    ' face="0 2 1  0 1 3  0 3 2  1 2 4  2 3 4  3 1 4"'
)


def biped(sections="", trunk="", joint=""):
    text = mjcf().replace("<worldbody>", f'{sections}<worldbody><geom name="floor" size="1"/>')
    text = text.replace('<geom type="box"', '<geom name="toe" size="0.3"/><geom type="box"', 1)
    text = text.replace("<joint ", f'<joint damping="1" stiffness="2" {joint} ')
    return read(text.replace("<freejoint/>", f"<freejoint/>{trunk}"))


def body(robot):
    return repr((robot.bodies, robot.joints))


@pytest.mark.quick_cases(0, 5, 10)
@pytest.mark.parametrize(
    ("sections", "name"),
    [
        ('<option><flag sensornoise="enable"/></option>', "sensornoise"),
        ('<option apirate="100"/>', "apirate"),
        ('<option mpr_iterations="50" mpr_tolerance="1e-6"/>', "mpr_tolerance"),
        ('<option collision="all"/>', "collision"),
        ('<option><flag passive="enable"/></option>', "passive"),
        ('<compiler convexhull="false"/>', "convexhull"),
        ('<compiler exactmeshinertia="true"/>', "exactmeshinertia"),
        ('<compiler><lengthrange inteval="2"/></compiler>', "inteval"),
        ('<default><camera orthographic="true"/></default>', "orthographic"),
        ('<asset><material name="m"><rgb texture="t"/></material></asset>', "rgb"),
        ('<extension><required plugin="mujoco.elasticity.cable"/></extension>', "required"),
    ],
)
def test_an_option_without_effect_is_named_in_a_note(sections, name):
    robot = biped(sections)
    assert body(robot) == body(biped())
    assert any("removed" in note and name in note for note in robot.notes)


def test_passive_forces_stay_disabled():
    old = biped('<option><flag passive="disable"/></option>')
    new = biped('<option><flag spring="disable" damper="disable"/></option>')
    assert body(old) == body(new) != body(biped())


def test_a_renamed_torque_limit_applies():
    old = biped(joint='actuatorforcelimited="true" actuatorforcerange="-7 7"')
    assert body(old) == body(biped(joint='actuatorfrcrange="-7 7"')) != body(biped())


def test_the_choice_of_colliding_shapes_is_kept():
    off = '<default><geom contype="0" conaffinity="0"/></default>'
    predefined = biped(f'<option collision="predefined"/>{PAIRED}')
    assert body(predefined) == body(biped(off + PAIRED)) != body(biped(PAIRED))
    dynamic = biped(f'<option collision="dynamic"/>{off}{PAIRED}')
    assert body(dynamic) == body(biped(off)) != body(predefined)


@pytest.mark.parametrize(("exact", "method"), [("true", "exact"), ("false", "legacy")])
def test_the_inertia_of_meshes_is_kept(exact, method):
    load = '<body><geom type="mesh" mesh="dented"/></body>'
    old = biped(f'<compiler exactmeshinertia="{exact}"/><asset><mesh {CONCAVE}/></asset>', load)
    assert body(old) == body(biped(f'<asset><mesh {CONCAVE} inertia="{method}"/></asset>', load))


def test_a_removed_composite_is_rejected():
    with pytest.raises(RobotError, match=r"rope.* has a mass.*; replace it"):
        biped(trunk='<composite prefix="tail" type="rope" count="3 1 1"/>')


@pytest.mark.parametrize(
    "scene",
    [
        '<include file="old.xml"/>',
        """<asset><model name="old" file="old.xml"/></asset>
        <worldbody><attach model="old" body="trunk" prefix=""/></worldbody>""",
    ],
    ids=["included", "attached"],
)
def test_other_files_are_updated_in_memory_only(scene, tmp_path):
    old = '<size nstack="1" njmax="1"/><option><flag sensornoise="enable"/></option>'
    (tmp_path / "old.xml").write_text(text := mjcf().replace("<worldbody>", f"{old}<worldbody>"))
    assert body(read(f"<mujoco>{scene}</mujoco>", folder=tmp_path)) == body(read(mjcf()))
    assert (tmp_path / "old.xml").read_text() == text


@pytest.mark.parametrize(
    ("sections", "message"),
    [
        ('<compiler coordinate="global"/>', "; load and save the model with MuJoCo 2.3.3"),
        ('<equality><distance geom1="floor" geom2="toe"/></equality>', "; replace it with"),
        ('<option collision="some"/>', "invalid option collision some; use one of all,"),
        ('<option timestap="1"/>', "has no attribute 'timestap' in <option>; correct it"),
        ("<option><flags/></option>", "has no element <flags> here; correct it"),
    ],
)
def test_any_other_option_gets_one_line_with_a_fix(sections, message):
    with pytest.raises(RobotError, match=message) as caught:
        biped(sections)
    assert "\n" not in str(caught.value)
