"""Each way to fail gives its verdict, and a similar healthy robot passes. All cases are quick."""

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from tests.decmesh.metrics.network import stateful_rules

pytestmark = pytest.mark.usefixtures("_in_empty_folder")
BRAKED = "unattended.how=braked"
ALMOST_UPRIGHT = "board.*.initial_deg=0", "board.ankle.initial_deg=-0.02"


def judged(*settings):
    scenario = load("paper", ["run.tick_ms=5", "run.duration_s=1", *settings])
    return RunAnalysis(simulated(scenario), follow_up=FollowUpPolicy.TEST)


def later_kinds(analysis):
    return [problem.kind for problem in analysis.follow_up.problems]


@pytest.mark.parametrize(
    ("duration_s", "status", "kinds"), [(0.01, "pass", []), (10, "fail", ["fall"])]
)
def test_a_fall_after_the_run(duration_s, status, kinds):
    unplug = f'event=[{{at_s=0.98, do="unplug", joint="knee", duration_s={duration_s}}}]'
    analysis = judged(*ALMOST_UPRIGHT, unplug)
    assert not analysis.fell
    assert (analysis.status, later_kinds(analysis)) == (status, kinds)


@pytest.mark.parametrize(
    ("ki_per_s", "status", "kinds"), [(0.5, "pass", []), (2.5, "fail", ["growing-sway"])]
)
def test_a_sway_that_grows_after_the_first_stage(ki_per_s, status, kinds):
    analysis = judged(*ALMOST_UPRIGHT, f"board.ankle.servo.ki_per_s={ki_per_s}")
    assert (analysis.status, later_kinds(analysis)) == (status, kinds)
    assert (analysis.follow_up.simulated_s > 20) == (status == "fail")


@pytest.mark.parametrize(("rounds", "status"), [(8, "pass"), (2, "fail")])
def test_too_few_rounds_under_loss(rounds, status):
    slow_bus = "bus.kind=can-fd", "bus.every_ticks=2", "run.link_frame=compact", "run.tick_ms=2"
    analysis = judged(*ALMOST_UPRIGHT, *slow_bus, f"election.rounds={rounds}", "link.loss=0.4")
    assert analysis.failed_elections
    assert analysis.status == status


@pytest.mark.parametrize(
    ("rule", "status", "kinds"),
    [("Plain", "pass", []), ("SometimesAllMove", "fail", ["failed-elections"])],
)
def test_a_broken_rule_that_a_lasting_delay_excuses(rule, status, kinds):
    election = f"election.rule={stateful_rules.__name__}:{rule}", "election.rounds=4"
    analysis = judged(*election, "link.delay_ms=5")
    assert (analysis.status, later_kinds(analysis)) == (status, kinds)


@pytest.mark.parametrize(("end", "status"), [(", duration_s=0.1", "pass"), ("", "fail")])
def test_a_robot_that_stays_without_a_leader(end, status):
    cut = f'event=[{{at_s=0.95, do="cut", link="all"{end}}}]'
    quorum = "election.protocol=quorum", "failsafe.mode=fail-operational", BRAKED
    analysis = judged(*ALMOST_UPRIGHT, *quorum, cut, 'require=["leader_max_ms <= 500"]')
    assert not analysis.failed_elections
    assert (analysis.status, later_kinds(analysis)) == (status, [])
    assert bool(analysis.follow_up.leaderless) == (status == "fail")


@pytest.mark.parametrize(
    ("comparison", "status"),
    [
        ("<= 10", "pass"),
        ("< 10", "fail"),
        (">= 10", "pass"),
        ("> 10", "fail"),
        ("== 10", "pass"),
        ("== 9", "fail"),
    ],
)
def test_a_requirement_at_its_limit(comparison, status):
    """A vote needs two ticks from one end of the robot to the other."""
    analysis = judged(f'require=["latency_max_ms {comparison}"]')
    assert (analysis.status, analysis.requirements[0].value) == (status, 10)
