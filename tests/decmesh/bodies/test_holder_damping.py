"""The K_d of a holder is lowered only if it chatters."""

import pytest

from decmesh.bodies.holder_damping import quiet_damping
from decmesh.scenario.load import load


@pytest.mark.slow
@pytest.mark.parametrize(("factor", "lowered"), [(1.0, []), (6.0, ["hip_roll"])])
def test_only_a_chattering_holder_gets_less_damping(factor, lowered):
    robot = load("biped")
    start = factor * robot.boards[robot.joints.index("left_hip_roll")].servo.kd_nm_s_rad

    def build(damping):
        values = {"hip_roll": start, **damping}
        keys = [f"board.{joint}.servo.kd_nm_s_rad={kd}" for joint, kd in values.items()]
        return load("biped", ["run.duration_s=1.5", "event.0.at_s=0.3", *keys])

    damping = quiet_damping(build)
    assert list(damping) == lowered
    assert all(kd < start for kd in damping.values())
