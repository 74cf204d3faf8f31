"""In whole runs, a joint that is held still is not a stuck encoder, and a stuck one is detected."""

import numpy as np
import pytest

import decmesh
from module_agent.backend import BACKEND_VARIABLE
from protocol.robot.states import State

pytestmark = pytest.mark.slow

HELD_KNEE = {
    **{f"board.{i}.initial_deg": deg for i, deg in enumerate((-2.0, -2.0, 5.0))},
    "board.knee.passive.friction_nm": 5.0,
    "run.duration_s": 2.0,
}
HIP_ON_STOP = {
    "event": [{"at_s": 1.0, "do": "reference", "joint": "hip", "reference_deg": 47.0}],
    "board.hip.stops.high_deg": 55.0,
    "run.duration_s": 3.0,
}
FINE_STEPS = {"board.*.sensors.encoder_bits": 20}
ENCODERS = pytest.mark.parametrize("encoder", [{}, FINE_STEPS], ids=["exact", "20 bits"])


def stuck(joint, at_s):
    fault = {"at_s": at_s, "do": "sensor", "joint": joint, "fault": "stuck"}
    return {"failsafe.mode": "fail-operational", "event": [fault]}


@ENCODERS
@pytest.mark.parametrize("mode", ["basic", "fail-operational"])
@pytest.mark.parametrize(
    ("held", "board"),
    [
        (HELD_KNEE, 1),
        (HELD_KNEE | {"board.knee.sensors.joint_rate": "encoder"}, 1),
        (HIP_ON_STOP, 2),
    ],
    ids=["friction", "friction without a rate sensor", "end stop"],
)
def test_a_board_drives_a_joint_that_is_held_still(held, board, mode, encoder):
    result = decmesh.run("paper", set=held | encoder | {"failsafe.mode": mode})
    run = result.ticks
    assert np.count_nonzero(np.diff(run.angles_rad[:, board]) == 0.0) > 50
    assert not np.isin(run.state, [State.SAFE, State.RECONSTRUCTING]).any()
    assert "safe-state" not in {verdict.kind for verdict in result.verdicts}


@ENCODERS
@pytest.mark.parametrize("at_s", [0.3, 2.0, 6.0])
@pytest.mark.parametrize("joint", ["ankle", "knee", "hip"])
def test_the_robot_stands_through_a_stuck_encoder(joint, at_s, encoder):
    result = decmesh.run("paper", set=stuck(joint, at_s) | encoder)
    assert result.measures["reconstructing"] > 0
    assert result.status == "pass"


@pytest.mark.parametrize(
    "settings",
    [HELD_KNEE, stuck("ankle", 0.3) | FINE_STEPS | {"run.duration_s": 7.0}],
    ids=["held", "stuck"],
)
def test_python_and_c_agree(settings, monkeypatch):
    in_c = decmesh.run("paper", set=settings).ticks.state_sha256
    monkeypatch.setenv(BACKEND_VARIABLE, "python")
    assert decmesh.run("paper", set=settings).ticks.state_sha256 == in_c
