"""Requirements and warnings reveal a realtime run that did not hold its rate."""

from dataclasses import replace

import pytest

from decmesh.metrics.injected.silent_boards import silent_boards
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.rules.requirements import checked_requirement
from protocol.robot.events import Departure, FreshTorque, StaleTorque, Unplug
from tests.decmesh.recordings import read_back, run
from tests.realtime.robot import MS, Host, NativeRobot
from tests.recorded import collected

GATES = ["missed_share <= 0.01", "slipped_s == 0", "stale_ticks == 0"]
HIP = 2
TOPPLING_PUSH = "event=[{at_s=0.1, do='push', segment='trunk', force_n=3000, duration_s=0.5}]"
OVERLOADED = Host(busy=0.1, busy_ns=20 * MS)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("host", "met"),
    [
        (Host(), [True, True, True]),
        (Host(busy=0.1, busy_ns=10 * MS), [False, True, True]),
        (Host(busy=0.01, busy_ns=150 * MS), [False, True, False]),
        (Host(plant_ns=(1500_000, 1600_000)), [True, False, True]),
    ],
)
def test_each_gate_fails_for_its_own_cause(host, met):
    scenario = load("paper", ["run.mode=realtime", "run.duration_s=0.4"])
    analysis = RunAnalysis(read_back(NativeRobot(scenario, host).spool()))
    assert [result.met for result in analysis.requirement_results(GATES)] == met


@pytest.mark.slow
@pytest.mark.parametrize(
    ("host", "setting", "status"),
    [
        (OVERLOADED, "run.seed=1", "inconclusive"),
        (OVERLOADED, "election.enabled=false", "pass"),
        (OVERLOADED, f"require=['{GATES[0]}']", "fail"),
        (Host(), TOPPLING_PUSH, "fail"),
    ],
)
def test_only_failures_that_the_host_can_explain_are_inconclusive(host, setting, status):
    scenario = load("paper", ["run.mode=realtime", "run.duration_s=1", setting])
    summary = RunAnalysis(collected(NativeRobot(scenario, host).spool())).summary
    assert summary["status"] == status
    categories = [reason["category"] for reason in summary["reasons"]]
    assert ("host-limit" in categories) == (status == "inconclusive")


def test_the_gates_are_rejected_in_lockstep():
    with pytest.raises(ValueError, match="missed_share needs realtime mode"):
        checked_requirement(GATES[0], load("paper"))


@pytest.mark.parametrize(
    ("events", "silent"),
    [
        ([(50, StaleTorque(HIP))], [("hip", 0.05)]),
        ([(200, StaleTorque(HIP))], []),
        ([(50, StaleTorque(HIP)), (90, FreshTorque(HIP))], []),
        ([(50, StaleTorque(HIP)), (90, Departure(HIP, "unplugged"))], []),
        ([(10, Unplug(HIP)), (50, StaleTorque(HIP))], []),
    ],
)
def test_a_board_that_is_silent_to_the_end_is_reported(events, silent):
    motion = replace(run("paper", "run.duration_s=0.5"), events=events)
    assert list(silent_boards(motion)) == silent
    deaths = [each.joint for each in RunAnalysis(motion).verdicts if each.kind == "board-death"]
    assert deaths == [joint for joint, _ in silent]
