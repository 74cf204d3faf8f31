"""The two example controllers behave as documented."""

from math import degrees

import pytest

from decmesh.recording.trajectory import Trajectory
from decmesh.scenarios.hysteresis import MARGIN, Hysteresis
from decmesh.verdict.analysis import RunAnalysis
from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from protocol.robot.structure import in_line
from tests.decmesh.recordings import run
from tests.module_agent.robot import config


def winners(trajectory: Trajectory) -> list[int]:
    """Return the enabled board at the end of each epoch."""
    period = trajectory.scenario.election.period_ticks
    enabled = trajectory.enabled[period - 1 :: period]
    assert (enabled.sum(axis=1) == 1).all()
    return [int(row.argmax()) for row in enabled]


def switches(trajectory: Trajectory) -> list[int]:
    """Return the epochs whose winner differs from the previous one."""
    leaders = winners(trajectory)
    return [epoch for epoch in range(1, len(leaders)) if leaders[epoch] != leaders[epoch - 1]]


@pytest.mark.slow
def test_hysteresis_switches_only_to_a_board_that_is_worse_by_the_margin() -> None:
    """It switches if and only if the margin is exceeded, by the urgencies sent in round 0."""
    trajectory = run("hysteresis")
    period = trajectory.scenario.election.period_ticks
    leaders = winners(trajectory)
    for epoch in range(1, len(leaders)):
        claims = trajectory.urgency[epoch * period]
        mover = leaders[epoch - 1]
        urgencies = claims.copy()
        urgencies[mover] -= MARGIN
        worse = [board for board in range(3) if urgencies[board] > urgencies[mover] + MARGIN]
        assert (leaders[epoch] != mover) == bool(worse), epoch
    assert 0 < len(switches(trajectory)) < len(switches(run("paper")))


@pytest.mark.slow
def test_hysteresis_elects_exactly_one_board() -> None:
    trajectory = run("hysteresis")
    assert trajectory.ending == "complete"
    counts = RunAnalysis(trajectory).elections
    assert counts is not None
    assert (counts.enabled_1, counts.enabled_0, counts.enabled_2_or_more) == (100, 0, 0)
    assert counts.rounds_to_agreement["never"] == 0


@pytest.mark.parametrize("mover", [0, 1, 2])
@pytest.mark.parametrize("rival", [0, 1, 2])
def test_the_enabled_board_is_replaced_only_above_the_margin(mover: int, rival: int) -> None:
    """The enabled board keeps its place just below the margin and loses it just above."""
    for excess, winner in ((0.99 * MARGIN, mover), (1.01 * MARGIN, rival)):
        urgencies = [0.1 + excess * (board == rival) for board in range(3)]
        boards = [
            Election(ElectionConfig(10, 2, keeps_last=False), Hysteresis(config(i)), board=i)
            for i in range(3)
        ]
        for board, election in enumerate(boards):
            election.enabled = board == mover
        sent: list[Gossip] = []
        for tick in range(3):
            for board, election in enumerate(boards):
                received = (
                    [
                        ReceivedGossip(0, sent[neighbour])
                        for neighbour in in_line(3).adjacency[board]
                    ]
                    if sent
                    else []
                )
                election.tick(tick, urgencies[board], received, [])
            sent = [election.gossip for election in boards]
        assert [election.enabled for election in boards] == [board == winner for board in range(3)]


@pytest.mark.slow
def test_computed_torque_raises_the_trunk_without_overshoot() -> None:
    """The hip's gains, 40 / s^2 and 12 / s, are close to critical damping."""
    trajectory = run("computed-torque")
    assert trajectory.ending == "complete"
    trunk = RunAnalysis(trajectory).indices["TS"]
    assert trunk.overshoot_deg is not None
    assert trunk.overshoot_deg < 0.1
    assert trunk.rise_90_s is not None
    assert trunk.rise_90_s < 1.0
    assert max(abs(degrees(rad)) for rad in trajectory.orientations_rad[-1]) < 0.1
