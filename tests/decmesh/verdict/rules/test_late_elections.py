"""A fault after the last election counts for a test's requirements on elections."""

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy

pytestmark = pytest.mark.slow


def result_of(requirement, cut_s, duration_s, *settings):
    cut = f"event=[{{at_s=1.95, do='cut', link='knee-hip', duration_s={cut_s}}}]"
    common = "failsafe.mode=fail-operational", f"require=['{requirement}']", cut
    run = simulated(load("paper", [*common, f"run.duration_s={duration_s}", *settings]))
    return RunAnalysis(run, follow_up=FollowUpPolicy.TEST).requirements[0]


@pytest.mark.parametrize(
    ("cut_s", "value_ms"), [(0.1, 2.0), (1.0, 1002.0), (100, 100_002.0), (400, 304_000.0)]
)
def test_the_verdict_is_that_of_a_run_with_elections_during_the_cut(cut_s, value_ms):
    short, long = (result_of("leader_max_ms <= 500", cut_s, end_s) for end_s in (2, 4))
    assert (short.value, short.met) == (value_ms, long.met)


def test_a_share_of_elections_is_violated_unless_a_spare_link_bridges_the_cut():
    assert not result_of("agreed == 1", 1.0, 2).met
    assert result_of("agreed == 1", 1.0, 2, "network.spare_links=['ankle-hip']").met


def test_other_measures_keep_the_value_of_the_run():
    assert result_of("epochs == 20", 1.0, 2).met


def test_a_long_wait_that_begins_after_the_run_violates_its_limit():
    """The deaf hip blocks the quorum only once it is the most urgent board."""
    cut = "event=[{at_s=0.35, do='cut', link='knee-hip', one_way=true}]"
    settings = ["election.protocol=quorum", "require=['leader_max_ms <= 500']", cut]
    run = simulated(load("paper", [*settings, "run.duration_s=0.5", "board.knee.reference_deg=5"]))
    analysis = RunAnalysis(run, follow_up=FollowUpPolicy.TEST)
    assert (analysis.failed_elections, analysis.requirements[0].met) == (0, False)
