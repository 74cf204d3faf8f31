"""The sole of an imported robot."""

import tomllib

import pytest

from decmesh.bodies.robot_import.choice import detect_chain
from decmesh.bodies.robot_import.model import read
from decmesh.bodies.robot_import.scenario import scenario, standing_robot
from protocol.robot.sole import sole_for_height

PENDULUM = """
<mujoco><worldbody><body name="foot" pos="0.5 0.5 0.1">
  <inertial pos="0 0 0" mass="1" diaginertia="0.01 0.01 0.01"/>{shapes}
  <body name="leg"><joint name="ankle" axis="{axis}"/>
    <inertial pos="0 0 1" mass="10" diaginertia="1 1 1"/>
  </body>
</body></worldbody></mujoco>
"""
BOX = '<geom type="box" pos="0.05 0.01 -0.08" size="0.12 0.04 0.02"/>'
BALL = '<geom size="0.02" pos="{} 0 {}"/>'
PLAUSIBLE = (sole_for_height(1.0).ahead_m, sole_for_height(1.0).behind_m)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shapes", "forward", "expected_m"),
    [
        (BOX, "x", (0.17, 0.07)),
        (BOX, "-x", (0.07, 0.17)),
        (BOX, "y", (0.05, 0.03)),
        (BOX + BALL.format(0.4, 0), "x", (0.17, 0.07)),
        (BALL.format(0.2, -0.08) + BALL.format(-0.1, -0.08), "x", (0.2, 0.1)),
        ('<geom type="capsule" size="0.02" fromto="-0.04 0 -0.08 0.1 0 -0.08"/>', "x", (0.1, 0.04)),
        ('<geom type="cylinder" size="0.1 0.01" pos="0.02 0 -0.09"/>', "x", (0.12, 0.08)),
        ('<geom type="ellipsoid" size="0.2 0.1 0.05"/>', "x", PLAUSIBLE),
        (BOX.replace("/>", ' contype="0" conaffinity="0"/>'), "x", PLAUSIBLE),
        (BALL.format(0, -0.08), "x", PLAUSIBLE),
        ("", "x", PLAUSIBLE),
    ],
)
def test_sole_is_derived_from_the_lowest_contact_points(shapes, forward, expected_m):
    axis = "1 0 0" if forward == "y" else "0 1 0"
    robot = standing_robot(
        detect_chain(read(PENDULUM.format(shapes=shapes, axis=axis), forward))[0]
    )
    foot = tomllib.loads(scenario(robot, "pendulum.xml", []))["board"][0]["foot"]
    assert (foot["ahead_m"], foot["behind_m"]) == pytest.approx(expected_m)
    assert ("assumed" in robot.sole.note) == (expected_m == PLAUSIBLE)


@pytest.mark.slow
@pytest.mark.parametrize("toes_down_deg", [-20, 10, 45])
def test_a_pitched_foot_is_laid_flat_and_its_stops_are_shifted(toes_down_deg):
    shapes = f'<frame euler="0 {toes_down_deg} 0">{BOX}</frame>'
    text = PENDULUM.format(shapes=shapes, axis='0 1 0" range="-60 70')
    robot = standing_robot(detect_chain(read(text, "x"))[0])
    board = tomllib.loads(scenario(robot, "pendulum.xml", []))["board"][0]
    assert board["foot"] == pytest.approx({"ahead_m": 0.17, "behind_m": 0.07})
    stops_deg = {"low_deg": -60 - toes_down_deg, "high_deg": 70 - toes_down_deg}
    assert board["stops"] == pytest.approx(stops_deg, abs=0.01)
    assert f"{abs(toes_down_deg)}.0°" in robot.sole.note


@pytest.mark.parametrize(
    ("pairs", "name", "points"),
    [
        ([("box", "floor")], "box", 8),
        ([("floor", "box"), ("ball", "shin")], "box", 8),
        ([("ball", "shin")], "box", 1),
        ([], "box", 0),
        ([], "sole_collision", 8),
        ([("ball", "floor")], "sole_collision", 1),
    ],
)
def test_shapes_that_collide_through_pairs_count(pairs, name, points):
    shapes = BOX.replace("/>", f' name="{name}"/>') + '<geom name="ball" size="0.2"/>'
    contacts = "".join(f'<pair geom1="{first}" geom2="{second}"/>' for first, second in pairs)
    scene = f"""<default><geom contype="0" conaffinity="0"/></default><contact>{contacts}</contact>
    <worldbody><geom name="floor" type="plane" size="1 1 1"/>"""
    text = PENDULUM.format(shapes=shapes, axis='0 1 0"/><geom name="shin" size="0.1')
    assert len(read(text.replace("<worldbody>", scene)).bodies[1].contacts) == points


@pytest.mark.slow
def test_a_leaning_shin_is_not_taken_for_a_foot():
    text = PENDULUM.format(
        shapes='<geom type="capsule" size="0.03" fromto="0 0 0 0.2 0 -0.2"/>', axis="0 1 0"
    ).replace(
        'diaginertia="1 1 1"/>',
        'diaginertia="1 1 1"/><body pos="0 0 1.5"><joint name="hip" axis="0 1 0"/>'
        '<inertial pos="0 0 0.3" mass="10" diaginertia="1 1 1"/></body>',
    )
    robot = standing_robot(detect_chain(read(text, "x"))[0])
    assert len(robot.joints) == 2
    assert "assumed" in robot.sole.note
