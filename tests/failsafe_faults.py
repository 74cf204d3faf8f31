"""A short fail-operational run of `paper`'s joints, with a cut and two sensor faults."""

from protocol.robot.states import State

MODE = "failsafe.mode=fail-operational"
CUT = '{do="cut", link="ankle-knee", at_s=0.05, duration_s=0.25}'
ENCODER = '{do="sensor", joint="knee", sensor="encoder", fault="off", at_s=0.45, duration_s=0.05}'
ALL_SENSORS = '{do="sensor", joint="hip", sensor="all", fault="off", at_s=0.7, duration_s=0.03}'
SETTINGS = (
    MODE,
    "unattended.how=braked",
    "run.duration_s=1",
    f"event=[{CUT}, {ENCODER}, {ALL_SENSORS}]",
)
ANKLE, KNEE, HIP = range(3)
EXPECTED = {
    ANKLE: {State.PREDICTING, State.RECKONING},
    KNEE: {State.ISOLATED, State.RECONSTRUCTING},
    HIP: {State.ISOLATED, State.SAFE},
}
"""States that these faults must cause."""


def assert_handled(run):
    """Assert that a trajectory went through the degraded states, and recovered."""
    assert run.ending == "complete"
    for board, states in EXPECTED.items():
        assert states <= set(run.state[:, board].tolist()), run.joints[board]
    assert not run.enabled[run.state == State.ISOLATED].any()
    assert not run.rates_rad_s[1:, HIP][run.state[:, HIP] == State.SAFE].any(), "the hip is braked"
    assert (run.state[-50:] == State.RUNNING).any(axis=0).all()
