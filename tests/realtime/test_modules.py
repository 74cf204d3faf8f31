"""Modules that are attached to a realtime robot on a simulated wall clock."""

import pytest

from decmesh.metrics.network.realtime_summary import realtime_summary
from decmesh.recording.trajectory import trajectory
from decmesh.scenario.load import load
from decmesh.text.realtime_table import verdict
from decmesh.verdict.analysis import RunAnalysis
from tests.realtime.robot import MS, Host, RealtimeRobot
from tests.recorded import realtime_times, replay

SHORT = (
    "run.mode=realtime",
    "run.duration_s=1.5",
    "event.0.at_s=0.15",
    "event.1.at_s=0.65",
    "event.2.at_s=0.85",
)


@pytest.mark.slow
@pytest.mark.parametrize("host", [Host(), Host(busy=0.05, busy_ns=12 * MS)], ids=["quiet", "busy"])
def test_a_module_is_replaced_by_another_and_the_run_replays(host):
    spool = RealtimeRobot(load("add-module", SHORT), host).spool()
    result = replay(spool)
    assert (result.differences, result.unreplayed) == ((), 0)
    assert result.torques > 3 * 1.5 * 400
    plugs = RunAnalysis(trajectory(spool.scenario, spool.ticks, spool.outcome)).plugs
    assert [plug.module for plug in plugs] == ["head", "mast"]
    assert all(plug.first_torque_s is not None for plug in plugs)


@pytest.mark.slow
def test_a_socket_that_stays_empty_is_not_reported_as_a_silent_board():
    scenario = load("add-module", ["run.mode=realtime", "run.duration_s=0.2", "event=[]"])
    summary = realtime_summary(realtime_times(RealtimeRobot(scenario).spool()), scenario.joints)
    assert list(summary["boards"]) == ["ankle", "knee", "hip"]
    assert verdict(summary) == "The host kept up with the configured rates."


def test_a_socket_runs_at_the_rate_of_the_board_that_carries_it():
    scenario = load("add-module", [*SHORT, "board.hip.rate_hz=250"])
    assert [board.ticks_per_period for board in scenario.boards] == [2, 2, 4, 4]
