"""A fault search simulates the time to leader of the last epochs instead of calling it infinite."""

import pytest

from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.judging.open_epochs import with_open_epochs_decided
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load


@pytest.mark.parametrize(
    ("cut_s", "value_ms", "met"),
    [(0.2, 202.0, True), (0.3, 302.0, False), (5, float("inf"), False)],
)
def test_the_first_election_after_the_end_decides(cut_s, value_ms, met):
    cut = f"event=[{{at_s=0.35, do='cut', link='knee-hip', duration_s={cut_s}}}]"
    scenario = load("paper", ["run.duration_s=0.5", cut, "require=['leader_max_ms <= 250']"])
    run = RunAnalysis(simulated(scenario))
    assert run.requirements[0].infinite
    decided = with_open_epochs_decided(run, run.requirements[0])
    assert (decided.value, decided.met) == (value_ms, met)
