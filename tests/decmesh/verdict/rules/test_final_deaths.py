"""A kill of all processes can reach a board before the plant. That board has not failed."""

from itertools import islice

import pytest

from decmesh.launch.twin import Twin
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.rules.reasons import SHUTDOWN_TICKS
from module_agent.assembly import build_board
from plant_server.session.record import COMPLETE, STOPPED
from plant_server.spool.spool import Spool

HIP = 2


@pytest.mark.parametrize(
    ("ending", "why", "later_ticks", "status"),
    [
        (STOPPED, "died", 0, "inconclusive"),
        (STOPPED, "died", 20, "inconclusive"),
        (None, "died", 20, "inconclusive"),
        (STOPPED, "silent", 20, "fail"),
        (COMPLETE, "died", 20, "fail"),
        pytest.param(STOPPED, "died", SHUTDOWN_TICKS + 10, "fail", marks=pytest.mark.slow),
        pytest.param(None, "died", SHUTDOWN_TICKS + 10, "fail", marks=pytest.mark.slow),
    ],
)
def test_a_death_counts_only_if_the_run_went_on(ending, why, later_ticks, status):
    scenario = load("paper", ["unattended.how=braked"])
    twin = Twin(scenario, build_board)
    records = twin.run()
    ticks = list(islice(records, 40))
    twin.remove(HIP, why)
    ticks += islice(records, later_ticks)
    outcome = ending and twin.lockstep.plant.outcome(0.0, ending)
    spool = Spool(scenario, {}, ticks, [None] * len(ticks), [], outcome, complete=bool(ending))
    analysis = RunAnalysis(collect(RecordSource(spool)))
    assert analysis.status == status
    kinds = [warning.kind for warning in analysis.verdicts]
    assert ("board-death" in kinds) == (status == "fail")
