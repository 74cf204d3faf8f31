"""The sole spans the contacts that MuJoCo finds between the feet and the floor."""

from random import Random

import pytest

from decmesh.bodies.robot_import.choice import detect_chain
from decmesh.bodies.robot_import.floor import OFF_FLOOR
from decmesh.bodies.robot_import.model import read
from decmesh.bodies.robot_import.sole import measured_sole
from decmesh.bodies.robot_import.two_legs.joints import select_legs
from decmesh.bodies.robot_import.two_legs.reference_pose import posed
from plant_server.body.mujoco_library import mujoco

LEG = """<body name="thigh@" pos="0 {left_m} 0"><joint name="hip@" axis="0 1 0"/>
<site name="thigh@" pos=".06 0 -.3"/><geom size=".04" pos="0 0 -.2" mass="4"/>
<body name="shank@" pos="0 0 -.4"><joint name="knee@" axis="0 1 0"/>
<site name="shank@" pos=".06 0 -.1"/><geom size=".03" pos="0 0 -.2" mass="2"/>
<body name="foot@" pos="0 0 -.4"><joint name="ankle@" axis="0 1 0"/>{foot}</body></body></body>"""
FLOORS = [
    '<geom name="floor" type="plane" size="5 5 1" {}/>',
    '<body name="base"><geom name="floor" type="plane" size="5 5 1" {}/></body>',
    '<geom name="floor" type="box" size="5 5 1" pos="0 0 -1" {}/>',
]
SIDES = {1: {"": 0.0}, 2: {"_a": 0.2, "_b": -0.2}}


def box(name, half_m, attributes="", ahead_m=0.04):
    size = f"{half_m} {half_m / 3} .02"
    return f'<geom name="{name}@" type="box" size="{size}" pos="{ahead_m} 0 -.06" {attributes}/>'


def robot(foot, legs=1, floor="", contacts="", sections=""):
    """Return a robot whose feet are 1 mm below z = 0. `@` stands for the side in names."""
    bodies = "".join(
        LEG.format(left_m=left_m, foot=foot).replace("@", side)
        for side, left_m in SIDES[legs].items()
    )
    rules = "".join(contacts.replace("@", side) for side in SIDES[legs])
    sections = "".join(sections.replace("@", side) for side in SIDES[legs])
    return f"""<mujoco><worldbody>{floor}<body name="trunk" pos="0 0 .879"><freejoint/>
    <geom size=".08" pos="0 0 .3" mass="20"/>{bodies}</body></worldbody>
    <contact>{rules}</contact>{sections}</mujoco>"""


def masks(rng):
    return f'contype="{rng.choice([0, 1, 2, 4])}" conaffinity="{rng.choice([0, 0, 1, 2, 6])}"'


def random_robot(rng, legs):
    floor, foot, contacts = rng.choice(FLOORS), "", ""
    for i in range(5):
        shape = box(f"pad{i}", rng.uniform(0.08, 0.3), masks(rng), rng.uniform(0.0, 0.05))
        foot += f'<body name="part{i}@">{shape}</body>'
        if rng.random() < 0.3:
            owner = "base" if "base" in floor else "world"
            contacts += f'<exclude body1="{rng.choice([owner, "world"])}" body2="part{i}@"/>'
        if rng.random() < 0.3:
            contacts += f'<pair geom1="pad{i}@" geom2="{rng.choice(["floor", "post"])}"/>'
    post = '<geom name="post" size=".1" pos="3 0 1"/>'
    turn = rng.choice(['zaxis="-1 0 0"', 'euler="0 -90 0"', 'quat="1 0 -1 0"'])
    post += f'<geom type="plane" size="1 1 1" pos="4 0 0" {turn} contype="7" conaffinity="7"/>'
    return robot(foot, legs, floor.format(masks(rng)) + post, contacts)


@pytest.mark.slow
@pytest.mark.parametrize("legs", [1, 2])
def test_the_sole_spans_the_contacts_of_mujoco(legs):
    rng, compared = Random(legs), 0
    for _ in range(30):
        source = mujoco.MjModel.from_xml_string(text := random_robot(rng, legs))
        data = mujoco.MjData(source)
        mujoco.mj_forward(source, data)
        points_m = data.contact.pos[(data.contact.geom == source.geom("floor").id).any(axis=1)]
        if not len(points_m):
            continue
        compared += 1
        model = read(text, "x")
        sole = measured_sole(detect_chain(model)[0], 0.0)
        expected_m = (points_m[:, 0].max(), -points_m[:, 0].min())
        assert (sole.ahead_m, sole.behind_m) == pytest.approx(expected_m, abs=1e-4), text
        if legs == 2:
            width_m = posed(model, select_legs(model, None)).sole_width_m
            assert width_m == pytest.approx(2.0 * (points_m[:, 1].max() - 0.2), abs=1e-4), text
    assert compared >= 15


OTHER_BITS = 'contype="2" conaffinity="2"'
GUARD = f'<body name="guard">{box("guard", 0.3)}</body>'


@pytest.mark.parametrize("floor", ["", FLOORS[0].format("")], ids=["default floor", "floor"])
@pytest.mark.parametrize(
    ("guard", "contacts"),
    [(box("guard", 0.3, OTHER_BITS), ""), (GUARD, '<exclude body1="world" body2="guard"/>')],
    ids=["contype", "exclude"],
)
def test_a_note_names_the_shapes_that_cannot_touch_the_floor(floor, guard, contacts):
    model = read(robot(box("sole", 0.12) + guard, 1, floor, contacts))
    sole = measured_sole(detect_chain(model)[0], 0.0)
    assert (sole.ahead_m, sole.behind_m) == (0.16, 0.08)
    assert f"{OFF_FLOOR}: guard" in model.notes


def test_a_mesh_that_cannot_touch_the_floor_is_not_used_as_a_visual_mesh():
    corners = " ".join(f"{x} {y} {z}" for x in (-0.3, 0.3) for y in (0, 0.1) for z in (-0.1, 0))
    asset = f'<asset><mesh name="guard" vertex="{corners}"/></asset>'
    mesh = f'<geom type="mesh" mesh="guard" mass=".1" {OTHER_BITS}/>'
    toe = f'<body><joint axis="1 0 0"/>{mesh}</body>'
    model = read(robot(box("sole", 0.12) + toe, 1, FLOORS[0].format(""), sections=asset), "x")
    sole = measured_sole(detect_chain(model)[0], 0.0)
    assert (sole.ahead_m, sole.behind_m) == (0.16, 0.08)


@pytest.mark.parametrize(("floor", "has_sole"), [("", True), (FLOORS[0], False)])
def test_a_robot_with_other_bits_keeps_its_sole_unless_it_has_a_floor(floor, has_sole):
    text = robot(box("sole", 0.12), 1, floor.format('contype="1" conaffinity="1"'))
    text = text.replace("<worldbody>", f"<default><geom {OTHER_BITS}/></default><worldbody>")
    assert (measured_sole(detect_chain(read(text))[0], 0.0) is not None) == has_sole
