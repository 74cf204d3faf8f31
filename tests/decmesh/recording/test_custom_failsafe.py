"""Replay of a fail-operational run from a custom controller's recorded torques."""

import pytest

from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.recording.test_custom import MAXIMUM_RULE, PD_SERVO, Files
from tests.failsafe_faults import MODE
from tests.realtime.robot import MS, Host, RealtimeRobot
from tests.recorded import first_difference, replay

pytestmark = pytest.mark.slow

CUT = 'event=[{do="cut", link="ankle-knee", at_s=0.05, duration_s=0.1}]'
AT_ANKLE = 'controller={ankle="evil:Mine"}'
SERVO = "return -500.0 * seen.error_rad - 60.0 * seen.rate_rad_s"
BUSY = Host(busy=0.2, busy_ns=6 * MS, stall=0.05)


@pytest.fixture
def files(tmp_path):
    return Files(tmp_path)


@pytest.mark.parametrize("parity", [0, 1])
def test_a_board_that_is_late_when_it_recovers_replays(files, parity):
    late = [round(1e-3 * tick, 3) for tick in range(140 + parity, 170, 2)]
    spool = files.recorded(PD_SERVO, None, MODE, CUT, f"board.knee.clock.overrun_at_s={late}")
    assert first_difference(spool) is None
    assert not files.executed.exists()


def test_the_lowest_board_replays_if_it_is_never_late(files):
    assert first_difference(files.recorded(SERVO, None, MODE, CUT, AT_ANKLE)) is None


@pytest.mark.parametrize("late", ["overrun_at_s=[0.1]", "skew_ppm=-50"])
def test_a_late_lowest_board_is_rejected_by_name(files, late):
    path, settings = files.scenario(SERVO, None), [AT_ANKLE, f"board.ankle.clock.{late}"]
    load(path, settings)
    with pytest.raises(ScenarioError, match=f"board.ankle.clock.{late.partition('=')[0]}: in fail"):
        load(path, [*settings, MODE])


@pytest.mark.parametrize("at_ankle", [False, True])
def test_in_realtime_unrecorded_torques_cause_no_mismatch(files, at_ankle):
    """The ankle's sway observer needs them, so its replay ends there."""
    settings = [MODE, CUT, "run.duration_s=0.3", "run.mode=realtime", *[AT_ANKLE] * at_ankle]
    scenario = load(files.scenario(SERVO if at_ankle else PD_SERVO, None), settings)
    result = replay(RealtimeRobot(scenario, BUSY).spool())
    assert result.differences == ()
    assert bool(result.unreplayed) == at_ankle


@needs_mujoco
@pytest.mark.parametrize("election", [None, MAXIMUM_RULE])
def test_two_legs_replay_while_a_custom_ankle_follows_the_other(files, election):
    cut = 'event=[{do="cut", link="right_ankle-right_knee", at_s=0.02, duration_s=0.13}]'
    spool = files.recorded(SERVO, election, MODE, cut, AT_ANKLE, "body.legs=2")
    assert first_difference(spool) is None
    assert not files.executed.exists()
