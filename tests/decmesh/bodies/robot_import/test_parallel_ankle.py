"""An ankle whose motor acts through a rod gets a warning, and a board with the advised actuator."""

import tomllib

import pytest

from tests.commands import decmesh
from tests.decmesh.emulation import needs_mujoco

SIDES = {"left": 0.1, "right": -0.1}
LEG = """
<body pos="0 {y} 0"><joint name="{side}_hip"/><geom fromto="0 0 0 0 0 -0.4" mass="5"/>
  <body pos="0 0 -0.4"><joint name="{side}_knee"/><geom fromto="0 0 0 0 0 -0.4" mass="3"/>
    <body pos="0 0 -0.1"><joint name="{side}_drive" axis="{axis}"/><geom type="sphere" mass=".1"/>
      <body name="{side}_rod" pos="-0.05 0.03 0"><joint type="ball" range="0 60"/>
        <geom fromto="0 0 0 0 0 -0.3" mass="0.1"/></body></body>
    <body name="{side}_foot" pos="0 0 -0.4"><joint name="{side}_ankle"/>
      <geom type="box" pos="0.03 0 -0.04" size="0.13 0.04 0.01" mass="1"/></body></body></body>"""
ROBOT = """<mujoco>
<default><joint axis="0 1 0" range="-60 60"/><geom type="capsule" size="0.02"/></default>
<worldbody><body name="trunk" pos="0 0 0.85"><freejoint/><geom fromto="0 0 0 0 0 0.5" mass="20"/>
  {legs}<body pos="0 0 0.5"><joint name="neck"/><geom fromto="0 0 0 0 0 0.15" mass="1"/></body>
</body></worldbody><equality>{rods}</equality><actuator>{motors}<motor joint="neck"/></actuator>
</mujoco>"""
ROD = '<connect body1="{0}_rod" body2="{0}_foot" anchor="0 0 -0.3"/>'


@pytest.mark.slow
@needs_mujoco
@pytest.mark.parametrize("is_repaired", [False, True])
@pytest.mark.parametrize("crank_axis", ["1 0 0", "0 1 0"])
def test_a_welded_ankle_is_named_until_it_has_an_actuator(crank_axis, is_repaired, tmp_path):
    driven = ["hip", "knee", "drive"] + ["ankle"] * is_repaired
    text = ROBOT.format(
        legs="".join(LEG.format(side=side, y=y, axis=crank_axis) for side, y in SIDES.items()),
        rods="".join(map(ROD.format, SIDES)),
        motors="".join(f'<motor joint="{side}_{joint}"/>' for side in SIDES for joint in driven),
    )
    (tmp_path / "robot.xml").write_text(text)
    result = decmesh("import", "robot.xml", "--out", "robot.toml", cwd=tmp_path)
    assert result.returncode == 0, result.stderr
    assert ("add an actuator" in result.stdout + result.stderr) != is_repaired
    lowest = tomllib.loads((tmp_path / "robot.toml").read_text())["board"][0]
    assert ("ankle" in lowest["joint"]) == is_repaired
