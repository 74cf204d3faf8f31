"""The recoveries in the first ticks of a run are final, which the live page relies on."""

import pytest

from decmesh.text.fault_rows import recoveries
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool

PLUG_TICK, HEAL_TICK = 180, 450
EVENTS = (
    'event=[{at_s=0.1, do="unplug", joint="hip"}, {at_s=0.18, do="plug", joint="hip"},'
    ' {at_s=0.35, do="cut", link="ankle-knee", duration_s=0.1}]'
)


def analysed(spool):
    analysis = RunAnalysis(read_back(spool))
    return analysis.trajectory.end_tick, recoveries(analysis.summary, analysis.trajectory)


def cut_off(spool, end_tick):
    count = end_tick - spool.ticks[0].tick
    ticks, walls = spool.ticks[:count], spool.walls[:count]
    return spool._replace(ticks=ticks, walls=walls, reports=[], outcome=None, complete=False)


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["link.loss=0", "link.loss=0.3", "election.timer=gossip"])
def test_a_growing_spool_lists_each_repair_and_never_revises_a_recovery(setting):
    spool = native_spool("paper", "run.duration_s=1.5", "unattended.how=braked", EVENTS, setting)
    _, final = analysed(spool)
    assert [recovery.is_complete for recovery in final] == [True, True]
    for tick in (PLUG_TICK, HEAL_TICK, *(recovery.tick for recovery in final)):
        for lag in range(-1, 4):
            end_tick, found = analysed(cut_off(spool, tick + lag))
            assert len(found) >= (end_tick > PLUG_TICK) + (end_tick > HEAL_TICK)
            assert {recovery for recovery in found if recovery.is_complete} <= {*final}
