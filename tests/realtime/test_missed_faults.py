"""A fault that no board sampled is a lost event. The wall clock is simulated."""

import pytest

from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.recordings import read_back
from tests.realtime.robot import MS, Host, NativeRobot
from tests.recorded import collected, loop_iterations

pytestmark = pytest.mark.slow

KNEE = 1
SENSOR = "do='sensor',joint='knee',sensor='gyroscope'"
OFFSET = f"{SENSOR},fault='offset',offset_deg_s=0.5"
CUT = "do='cut',link='knee-hip'"
BUSY = Host(busy=0.1, busy_ns=20 * MS)


def simulate(events, *settings, host=None):
    listed = ",".join(f"{{{event}}}" for event in events)
    common = ["run.mode=realtime", "realtime.rate_hz=250", "run.duration_s=0.4"]
    return NativeRobot(load("paper", [*common, *settings, f"event=[{listed}]"]), host).spool()


def timed(event, tick, ticks):
    return f"at_s={tick / 1000},duration_s={ticks / 1000},{event}"


def lost(run):
    return [each for each in RunAnalysis(run).verdicts if each.kind == "lost-event"]


def missed_ticks(run):
    return [fault.requested.first_tick for fault in RunAnalysis(run).fault_log.without_effect]


def test_a_sensor_fault_between_two_samples_is_lost():
    events = [timed(OFFSET, 101, 3), timed(OFFSET, 121, 4), timed(OFFSET, 140, 1)]
    run = read_back(simulate(events))
    (warning,) = lost(run)
    assert warning.joint == "knee"
    assert warning.message.startswith("the event at 0.101 s (knee: gyroscope offset")
    assert "between two samples, which are 4 ms apart; make it last at least" in warning.message
    assert lost(run.trajectory) == [warning], "this needs no traces"


def test_a_sensor_fault_that_is_cleared_before_a_sample_is_lost():
    events = [f"at_s=0.101,{OFFSET}", f"at_s=0.103,{SENSOR},fault='ok'", f"at_s=0.201,{OFFSET}"]
    assert missed_ticks(collected(simulate(events))) == [101]


def test_a_stall_hides_the_sensor_faults_whose_samples_were_not_used():
    starts = range(40, 340, 12)
    spool = simulate([timed(OFFSET, tick, 4) for tick in starts], host=BUSY)
    (iterations,) = loop_iterations(spool)[KNEE]
    unused = sorted(set(starts) - {iteration.seen_tick for iteration in iterations})
    assert 0 < len(unused) < len(starts)
    assert missed_ticks(collected(spool)) == unused


def test_a_missing_trace_is_not_taken_for_a_stall():
    spool = simulate([timed(OFFSET, tick, 4) for tick in range(40, 940, 12)], "run.duration_s=1")
    traces = [entry for entry in spool.realtime if entry[0] == KNEE]
    assert len(traces) > 2
    kept = tuple(entry for entry in spool.realtime if entry[0] != KNEE or entry in traces[::2])
    assert missed_ticks(collected(spool._replace(realtime=kept))) == []


def test_a_cut_shorter_than_a_period_still_drops_a_frame():
    starts = (100, 121, 142, 163)
    run = collected(simulate([timed(CUT, tick, 1) for tick in starts]))
    assert all((run.trajectory.receipts[tick : tick + 12, 2] == 0).any() for tick in starts)
    assert lost(run) == []


@pytest.mark.parametrize(("ticks", "expected"), [(1, [103]), (8, [])])
def test_a_cut_between_two_frames_of_a_slower_sender_is_lost(ticks, expected):
    cut = timed("do='cut',link='knee-hip',one_way=true", 103, ticks)
    run = collected(simulate([cut], "board.knee.rate_hz=100", "board.hip.rate_hz=1000"))
    assert missed_ticks(run) == expected


def test_a_stall_of_the_receiver_hides_a_cut():
    starts = range(40, 340, 16)
    events = [timed("do='cut',link='hip-knee',one_way=true", tick, 4) for tick in starts]
    spool = simulate(events, host=BUSY)
    (iterations,) = loop_iterations(spool)[KNEE]
    unused = set(starts) - {iteration.seen_tick for iteration in iterations}
    assert set() < unused <= set(missed_ticks(collected(spool))) < set(starts)
