"""`check`, warnings and election times agree with a realtime robot on a simulated wall clock."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest

from decmesh.metrics.network.election_causes import election_failures
from decmesh.metrics.network.election_latency import election_latency
from decmesh.metrics.network.election_suspects import missed_deadlines
from decmesh.prediction.loop.closed_loop import ClosedLoop
from decmesh.prediction.loop.loop_delay import loop_delay_ticks, lumped_ticks_max
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.events import Departure, Plug, Unplug, command_of
from tests.decmesh.metrics.network.failure_text import described
from tests.realtime.robot import MS, Host, NativeRobot
from tests.recorded import collected

HIP = 2
EARLY = ("event.0.at_s=0.05", "event.1.at_s=0.15", "event.2.at_s=0.2")


def realtime(*settings, name="paper"):
    return load(name, ["run.mode=realtime", *settings])


def recorded(scenario, host=None):
    return collected(NativeRobot(scenario, host).spool())


def lost_joints(run):
    return [each.joint for each in RunAnalysis(run).verdicts if each.kind == "lost-event"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rate_hz", "delay_ms", "stable"),
    [(62.5, 10, False), (100, 10, False), (125, 10, True), (125, 24, False), (250, 15, True)],
)
def test_the_linear_loop_predicts_whether_the_knee_settles(rate_hz, delay_ms, stable):
    scenario = realtime(
        f"realtime.rate_hz={rate_hz}",
        f"board.knee.lumped_delay_ms={delay_ms}",
        "run.duration_s=2",
        "election.enabled=false",
        "board.ankle.initial_deg=0",
        "board.knee.initial_deg=0.1",
        "board.hip.initial_deg=0",
    )
    loop = ClosedLoop(scenario)
    assert loop.worst(loop.tuning).stable == stable
    steps_nm = np.abs(np.diff(recorded(scenario).trajectory.asked_nm[:, 1]))
    assert (steps_nm[-300:].max() < steps_nm[100:400].max()) == stable


@pytest.mark.parametrize("rate_hz", [62.5, 125, 500, 1000])
def test_the_longest_lumped_delay_inverts_the_loop_delay(rate_hz):
    scenario = realtime(f"realtime.rate_hz={rate_hz}")
    for limit in range(loop_delay_ticks(scenario, 1), 80):
        within = [ticks for ticks in range(120) if loop_delay_ticks(scenario, 1, ticks) <= limit]
        assert lumped_ticks_max(scenario, 1, limit) == max(within)


@pytest.mark.slow
@pytest.mark.parametrize("starts", [False, True])
def test_a_module_that_never_drives_is_a_lost_event(starts):
    scenario = realtime("run.duration_s=0.3", *EARLY, name="add-module")
    robot = NativeRobot(scenario)
    if not starts:
        robot.plug = robot.unplug = lambda _board: None
    joints = set(filter(None, lost_joints(collected(robot.spool()))))
    assert joints == (set() if starts else {scenario.joints[3]})


@pytest.mark.slow
@pytest.mark.parametrize(("tick", "lost"), [(51, ["neck"]), (140, [])])
def test_a_timed_fault_is_lost_if_it_begins_while_its_module_starts(tick, lost):
    run = recorded(realtime("run.duration_s=0.3", *EARLY, name="add-module")).trajectory
    fault = command_of(["motor", 3, "off", 0.0, 2])
    events = sorted([*run.events, (tick, fault)], key=lambda entry: entry[0])
    assert lost_joints(replace(run, events=events)) == lost


@pytest.mark.slow
@pytest.mark.parametrize("departure_tick", [15, 25])
def test_a_board_that_is_never_admitted_is_a_lost_event(departure_tick):
    run = recorded(realtime("run.duration_s=0.1")).trajectory
    events = [(10, Unplug(HIP)), (20, Plug(HIP)), (departure_tick, Departure(HIP, "unplugged"))]
    events.sort(key=lambda entry: entry[0])
    assert lost_joints(replace(run, events=[*run.events, *events])) == ["hip"]


@pytest.mark.slow
def test_wall_times_count_from_the_schedule_and_omit_a_lagging_plant():
    recording = recorded(realtime("run.duration_s=0.4"))

    def wall_ms(opened_ns):
        timed = replace(recording, opened_ns=opened_ns)
        return election_latency(timed.trajectory, timed.epochs, timed).wall_agreement_ms

    opened_ns = 10**9 + MS * np.arange(400)
    expected = wall_ms(opened_ns)
    assert (expected > 0.0).all()
    opened_ns[100:102] = opened_ns[102]
    opened_ns[200:230] = opened_ns[230]
    expected[2] = np.nan
    np.testing.assert_array_equal(wall_ms(opened_ns), expected)


@pytest.mark.slow
def test_only_deadlines_missed_during_an_election_are_its_cause():
    recording = recorded(realtime("run.duration_s=1"), Host(busy=0.1, busy_ns=20 * MS))
    warnings = {each.kind: each.message for each in RunAnalysis(recording).verdicts}
    assert warnings["failed-elections"].endswith("caused by missed deadlines")
    times = recording.realtime
    between = [
        replace(board, skipped=0 * board.skipped, late=np.abs(board.due_s % 0.1 - 0.05) < 0.02)
        for board in times.boards
    ]
    times = replace(times, boards=between)
    text = described(election_failures(recording.trajectory, recording.epochs, None, times))
    assert text.startswith("the cause is unknown")


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_a_stalled_plant_explains_the_elections_that_safe_boards_miss(seed):
    host = Host(seed=seed, stall=0.01, busy_ns=80 * MS)
    recording = recorded(realtime("run.duration_s=1.5"), host)
    failures = election_failures(recording.trajectory, recording.epochs, None, recording.realtime)
    assert "gaps in the plant's observations" in described(failures)
    assert "unknown" not in described(failures)
    assert failures.is_due_to_misses


@pytest.mark.slow
def test_a_punctual_plant_is_not_blamed_for_failed_elections():
    recording = recorded(realtime("run.duration_s=1", 'link=[{link="all", loss=0.6}]'))
    failures = election_failures(recording.trajectory, recording.epochs, None, recording.realtime)
    assert "loss" in described(failures)
    assert "gaps" not in described(failures)


def test_skipped_periods_reach_every_election_within_them():
    run = SimpleNamespace(scenario=realtime("realtime.rate_hz=250"), tick_s=0.001)
    board = SimpleNamespace(
        due_s=np.array([0.096, 0.26]), skipped=np.array([0, 40]), late=np.zeros(2, bool)
    )
    missed = missed_deadlines(run, SimpleNamespace(boards=[board] * 3), np.arange(0, 400, 100))
    assert missed.tolist() == [False, True, True, False]
