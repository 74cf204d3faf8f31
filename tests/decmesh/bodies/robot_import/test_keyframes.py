"""A keyframe gives the joints the angles that MuJoCo gives them."""

import re

import pytest

from decmesh.bodies.robot_import.model import RobotError, read
from plant_server.body.mujoco_library import mujoco
from tests.decmesh.bodies.robot_import.test_pose import keyed, qpos

CROUCH = qpos(-0.3, 0.1, 0.6, -0.2)
BALL = '<worldbody><body name="ball" pos="1 0 0"><freejoint/><geom size="0.1"/></body></worldbody>'
CLOTH = """<worldbody><flexcomp name="cloth" type="grid" count="2 2 1" dim="2" spacing=".1 .1 .1">
<edge equality="true"/></flexcomp></worldbody>"""
INCLUDE = '<include file="robot.xml"/>'
ATTACH = """<asset><model name="robot" file="robot.xml"/></asset>
<worldbody><attach model="robot" body="trunk" prefix="my_"/></worldbody>"""


def scene(folder, content, robot):
    (folder / "robot.xml").write_text(robot)
    (folder / "scene.xml").write_text(text := f"<mujoco>{content}</mujoco>")
    return text


@pytest.mark.parametrize(
    ("content", "values"),
    [
        (INCLUDE + BALL, CROUCH),
        (BALL + INCLUDE, CROUCH),
        (BALL + INCLUDE, [1, 0, 0, 1, 0, 0, 0, *CROUCH]),
        (INCLUDE, CROUCH[:11]),
        (ATTACH, CROUCH),
        (BALL + ATTACH, CROUCH),
        (ATTACH + BALL, CROUCH),
        (CLOTH + INCLUDE, [0] * 12 + CROUCH),
        (INCLUDE + CLOTH, CROUCH + [0] * 12),
        (CLOTH + ATTACH, CROUCH),
    ],
    ids=range(10),
)
def test_the_legs_get_the_angles_that_mujoco_reads(content, values, tmp_path):
    text = scene(tmp_path, content, keyed(values))
    model = mujoco.MjModel.from_xml_path(str(tmp_path / "scene.xml"))
    joints = read(text, folder=tmp_path, keyframe=model.key(0).name).joints
    legs = [joint for joint in joints if re.search("hip|roll|knee|ankle", joint.name)]
    expected_rad = [model.key_qpos[0, model.joint(joint.name).qposadr[0]] for joint in legs]
    assert len(legs) == 8
    assert any(expected_rad)
    assert [joint.to_keyframe_rad for joint in legs] == pytest.approx(expected_rad)


def test_a_keyframe_that_omits_leg_joints_is_a_warning(tmp_path):
    options = {"folder": tmp_path, "keyframe": "crouch"}
    after = read(scene(tmp_path, INCLUDE + BALL, keyed(CROUCH)), **options)
    assert re.search("21 of 28 values.*: joint of ball$", "\n".join(after.notes), re.MULTILINE)
    assert not after.warnings
    before = read(scene(tmp_path, BALL + INCLUDE, keyed(CROUCH)), **options)
    assert re.search("21 of 28 values.*ankle_b", "\n".join(before.warnings))


def test_only_the_requested_qpos_must_be_valid():
    other = f'<key name="old" qpos="{"0 " * 99}"/><key ctrl="{"0 " * 99}" '
    text = keyed(CROUCH).replace("<key ", other)
    assert read(text, keyframe="crouch").keyframe == "crouch"
    with pytest.raises(RobotError, match=r"line \d+: key old: .*21.*99"):
        read(text, keyframe="old")


@pytest.mark.parametrize("excess", [-1, 0, 2])
@pytest.mark.parametrize(("attribute", "size"), [("qpos", 21), ("qvel", 20), ("ctrl", 14)])
def test_an_unused_key_gets_a_note_if_mujoco_rejects_its_size(attribute, size, excess):
    key = f'<key name="old" {attribute}="{"1 " * (size + excess)}"/>'
    text = keyed(CROUCH).replace("<keyframe>", f"<keyframe>{key}")
    notes = [note for note in read(text).notes if "keyframe" in note]
    if excess > 0:
        with pytest.raises(ValueError, match=attribute):
            mujoco.MjModel.from_xml_string(text)
        assert notes[0].endswith(f"old ({attribute} has {size + 2} values instead of {size})")
    else:
        assert mujoco.MjModel.from_xml_string(text).nkey == 2
        assert not notes
