"""Two legs in realtime, on a simulated wall clock."""

import json
from functools import cache
from itertools import product

import numpy as np
import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.recorded_timeline import recorded_routes
from decmesh.recording.trajectory import simulated
from decmesh.report.page import PageTable
from decmesh.verdict.analysis import RunAnalysis
from module_agent.firmware.config import board_config
from module_agent.firmware.control.sideways_balance import SidewaysBalance
from module_agent.firmware.failsafe.parameters import TIMEOUT_TICKS
from module_agent.firmware.realtime.translator import SlotTranslator
from plant_server.body.stance import STANCE_NAMES
from protocol.robot.sensors import Readings
from protocol.wire.frames import Observation
from protocol.wire.link_frame import NO_ROLL
from tests.decmesh.emulation import needs_mujoco
from tests.decmesh.live.test_timeline import follow_growing_spool, get
from tests.decmesh.recordings import read_back
from tests.decmesh.report.pages import page_of
from tests.module_agent.firmware.failsafe.bent_knee_plans import pushed
from tests.module_agent.firmware.failsafe.two_leg_plans import scenario_of
from tests.protocol.wire.test_link_frame import DOWN
from tests.realtime.robot import MS, Host, NativeRobot, RealtimeRobot
from tests.realtime.two_legs import BENT_AND_UNEQUAL, two_legs
from tests.recorded import collected, replay

pytestmark = [needs_mujoco, pytest.mark.slow]

LEG_JOINTS = [f"{side}_{joint}" for side in ("left", "right") for joint in ("ankle", "knee", "hip")]


@cache
def unplugged_leader_spool():
    """The left hip leans most, so it leads when it is unplugged."""
    event = "event=[{at_s=0.05, do='unplug', joint='left_hip', duration_s=0.2}]"
    return NativeRobot(two_legs("run.duration_s=0.5", event)).spool()


@cache
def unplugged_leader():
    return read_back(unplugged_leader_spool())


def test_replay_is_identical_with_unequal_rates_link_faults_and_hot_plug():
    lossy = "link=[{link='all', loss=0.1, jitter_ms=3}]"
    spool = RealtimeRobot(two_legs(*BENT_AND_UNEQUAL, lossy), Host(busy=0.03, loss=0.02)).spool()
    result = replay(spool)
    assert result.differences == ()
    assert result.ticks == len(spool.ticks)
    assert result.torques > 2000


def test_a_roll_keeps_its_time_between_boards_of_different_rates():
    scenario = two_legs("board.left_hip.rate_hz=500")
    hip, knee = (SlotTranslator(board_config(scenario, joint)) for joint in LEG_JOINTS[2:0:-1])
    sent = hip.outgoing(DOWN._replace(roll_tick=51))
    assert sent.roll_tick == 102
    balance = SidewaysBalance(knee.config)
    balance.receive(24, 1, knee.incoming(sent))
    assert balance.sent_rolls()[0] is NO_ROLL
    balance.receive(25, 1, knee.incoming(sent))
    assert balance.sent_rolls()[0].tick == 25, "a roll of the current period counts"


def test_the_roll_of_a_repeated_observation_ages():
    hip = SidewaysBalance(SlotTranslator(board_config(two_legs(), "left_hip")).config)
    observation = Observation(
        0, 1, 0, Readings(*[0.0] * len(Readings._fields)), b"", (), (0.0, 0.0)
    )
    sent = []
    for slot in range(27):
        hip.advance(slot, observation, pitch_plausible=True)
        sent.append(hip.sent_rolls()[0].tick)
    assert sent == [0] * 26 + [NO_ROLL.tick]


@pytest.mark.parametrize(
    ("slow", "periods"),
    [("right_ankle", [8] * 6), ("left_knee", [4, 8, 8, 4, 4, 4]), ("left_hip_yaw", [4] * 6)],
)
def test_a_timeout_allows_for_the_slowest_board_that_it_awaits(slow, periods):
    scenario = two_legs(f"board.{slow}.rate_hz=125")
    timeouts = [board_config(scenario, joint).failsafe.timeout_ticks for joint in LEG_JOINTS]
    assert timeouts == [TIMEOUT_TICKS * period for period in periods]


def test_both_legs_wake_at_the_same_times():
    robot = RealtimeRobot(two_legs("run.duration_s=0.1", "event=[]"))
    robot.run()
    phases_ms = [
        np.median([entry.phase_us for entry in robot.iterations(board)]) / 1e3 for board in range(6)
    ]
    assert phases_ms == pytest.approx([3, 2, 1] * 2, abs=0.2)


def test_bent_knees_withstand_a_sideways_push_as_in_lockstep():
    plan = pushed("biped", 60, typical=False, follow_up_s=3.0)
    timing = "run.mode=realtime", "realtime.rate_hz=250", "board.left_hip.rate_hz=500"
    scenario = scenario_of(plan._replace(settings=(*plan.settings, *timing)))
    analysis = RunAnalysis(collected(NativeRobot(scenario).spool()))
    assert analysis.verdicts == []
    actual_m, expected_m = (
        np.asarray(run.stance[:, STANCE_NAMES.index("com_y_m")])
        for run in (analysis.trajectory, simulated(scenario_of(plan)))
    )
    assert np.abs(actual_m - expected_m).max() < 0.1 * np.ptp(expected_m)


def test_a_winner_that_pauses_for_the_other_leg_is_a_consequence_of_the_fault():
    """The right hip has the largest urgency at 1.1 s, just before the cut pauses its leg."""
    analysis = RunAnalysis(collected(NativeRobot(two_legs("run.duration_s=1.2")).spool()))
    warnings = [each.message for each in analysis.verdicts if each.kind == "failed-elections"]
    assert warnings[-1] == (
        "right leg: 1 of 12 elections failed: 1 with no winner;"
        " caused by the winner's pause for a degraded leg"
    )
    assert not analysis.has_unprovoked_election_failures


def test_the_summary_has_the_failover_and_no_elections_of_holders():
    analysis = RunAnalysis(unplugged_leader())
    assert 50 <= analysis.measure("failover_ms") <= 50 + 3 * 8, "the next epoch, and its rounds"
    assert analysis.measure("right_failover_ms") == 0
    boards = analysis.summary["realtime"]["boards"]
    assert len(boards) == 12
    assert [joint for joint in boards if boards[joint]["epochs_missed"] is not None] == LEG_JOINTS
    assert [*boards["right_ankle"]["neighbour_age_ms"]] == ["left_ankle", "right_knee"]
    assert [*analysis.legs["right"].realtime["boards"]["right_ankle"]["neighbour_age_ms"]] == [
        "right_knee"
    ]


def test_report_and_playback_show_both_legs():
    blocks = [block for section in page_of(unplugged_leader()).sections for block in section.blocks]
    tables = {block.title: block for block in blocks if isinstance(block, PageTable)}
    assert [row[0] for row in tables["Elections and consensus latency (ms)"].rows] == LEG_JOINTS
    assert len(tables["Deadlines"].rows) == 12
    assert RecordedRun("biped", unplugged_leader()).at(300)


def test_the_live_page_shows_the_elections_of_the_recording(tmp_path, monkeypatch):
    live, cells = follow_growing_spool(unplugged_leader_spool(), tmp_path, monkeypatch)
    recorded = recorded_routes([RecordedRun("biped", unplugged_leader())])
    assert len(cells) >= 8
    for leg, number in product((0, 1), range(4)):
        actual, expected = (get(each, "epoch", number=number, leg=leg) for each in (live, recorded))
        assert actual["messages"]
        assert actual == expected


def test_a_cut_between_the_ankles_loses_no_vote_and_one_in_a_leg_does():
    cuts = (
        "event=[{at_s=0, do='cut', link='left_ankle-right_ankle', duration_s=0.09},"
        " {at_s=0.09, do='cut', link='right_ankle-right_knee'}]"
    )
    recording = read_back(NativeRobot(two_legs("run.duration_s=0.2", cuts)).spool())
    routes = recorded_routes([RecordedRun("biped", recording)])
    for number, expected in enumerate([set(), {(0, 1), (1, 0)}]):
        messages = get(routes, "epoch", number=number, leg=1)["messages"]
        lost = {(each["sender"], each["receiver"]) for each in messages if each["status"] == "lost"}
        assert messages
        assert lost == expected


def test_check_names_the_test_that_it_omits():
    result = CliRunner().invoke(app, ["check", "biped", "--set", "run.mode=realtime", "--json"])
    assert result.exit_code == 0
    assert "check does not simulate realtime mode" in json.dumps(json.loads(result.stdout))


def test_a_fall_on_an_overloaded_host_is_the_limit_of_the_host():
    spool = NativeRobot(two_legs("run.duration_s=3"), Host(busy=0.5, busy_ns=400 * MS)).spool()
    analysis = RunAnalysis(collected(spool))
    assert analysis.fell
    assert analysis.summary["status"] == "inconclusive"
    assert analysis.summary["reasons"][0]["category"] == "host-limit"
