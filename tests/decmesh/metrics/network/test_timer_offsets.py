"""The verdicts on own timers, and the forecast of their course."""

from random import Random

import numpy as np
import pytest

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.metrics.network.timer_forecast import TimerForecast
from decmesh.scenario.load import load
from decmesh.tolerance.explanation.hardware_errors import HardwareErrors
from decmesh.tolerance.plans.start_times import round_starts
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.gates import verdict_gate
from decmesh.verdict.rules.election_verdict import drift_reason, unexcused_elections
from tests.decmesh import recordings
from tests.decmesh.metrics.network.failure_text import described

GOSSIP = "election.timer=gossip"
CUT = 'event=[{at_s=0.05, do="cut", link="knee-hip", duration_s=0.7}]'
DRIFT = "board.ankle.clock.skew_ppm=-10000", "board.hip.clock.skew_ppm=10000"
CRYSTALS = "board.ankle.clock.skew_ppm=-5", "board.hip.clock.skew_ppm=5"


def analysis(*settings):
    common = "run.duration_s=1.05", "election.timer=free", "election.rounds=6"
    return RunAnalysis(recordings.run("paper", *common, *settings))


@pytest.mark.parametrize("fault", [CUT, "link.loss=0.7"])
@pytest.mark.parametrize(
    ("joint", "offset_ms", "size"),
    [("hip", 5, "by 5 ms"), ("knee", 5, "by 5 ms"), ("hip", 137, "in different epochs")],
)
def test_no_link_fault_excuses_free_timers_that_are_too_far_apart(fault, joint, offset_ms, size):
    run = analysis(fault, f"board.{joint}.clock.offset_ms={offset_ms}")
    (message,) = (each.message for each in run.verdicts if each.kind == "failed-elections")
    assert run.has_unprovoked_election_failures
    assert unexcused_elections(run)
    assert message.count(size) == 1


@pytest.mark.parametrize(
    "settings",
    [
        ["board.hip.clock.offset_ms=4"],
        ["board.knee.clock.offset_ms=4"],
        [f"board.hip.clock.overrun_at_s={[tick / 1000 for tick in range(200, 208)]}"],
        [GOSSIP, *DRIFT],
    ],
)
def test_a_cut_excuses_the_failures_of_timers_that_work_without_it(settings):
    run = analysis(CUT, *settings)
    assert run.failed_elections >= 7
    assert not run.has_unprovoked_election_failures


def test_loss_is_not_blamed_for_a_member_that_left():
    unplug = 'event=[{at_s=0.001, do="unplug", joint="hip", duration_s=0.02}]'
    run = analysis(GOSSIP, unplug, "link.loss=0.01", "board.knee.initial_deg=20")
    assert "hip" in described(run.election_failures)
    assert "loss" not in described(run.election_failures)


def test_the_remedy_works():
    _, *remedy = described(analysis(*DRIFT).election_failures).split(" --set ")
    assert not analysis(*DRIFT, *remedy).failed_elections


def test_only_free_timers_with_unequal_skews_are_bound_to_fail():
    assert "after about 500 s" in drift_reason(analysis(*CRYSTALS), None).message
    assert drift_reason(analysis(*CRYSTALS, GOSSIP), None) is None
    assert drift_reason(analysis(*CRYSTALS, "election.enabled=false"), None) is None
    assert drift_reason(analysis("board.*.clock.skew_ppm=5"), None) is None


@pytest.mark.parametrize("late", ["ankle", "hip"])
def test_the_forecast_gives_the_time_at_which_the_rounds_run_out(late):
    run = analysis("board.hip.clock.skew_ppm=10000", f"board.{late}.clock.offset_ms=2").trajectory
    epoch = round(TimerForecast(run.scenario).parting_tick() / 100)
    ankle, _, hip = (run.epoch == epoch).argmax(axis=0)
    assert ankle - hip == pytest.approx(5, abs=1)  # Two hops leave four of six rounds.


def test_claims_start_their_faults_in_the_actual_rounds():
    run = analysis(GOSSIP, "board.*.clock.offset_ms=70", "board.hip.clock.offset_ms=30")
    starts = round_starts(run.trajectory.scenario, 1000, 200, Random(1), is_tiled=False)
    held = map(np.arange, run.epochs.first_tick[:10], run.epochs.latch_tick + 1)
    assert sorted(starts) == np.concatenate(list(held)).tolist()


@pytest.mark.parametrize(("boards", "openings"), [((0, 1), {0}), ((4,), {50}), ((), {0, 50})])
def test_claims_start_their_faults_in_the_rounds_of_their_leg(boards, openings):
    late = [f"board.right_{joint}.clock.offset_ms=50" for joint in ("ankle", "knee", "hip")]
    scenario = load("biped", [GOSSIP, "election.rounds=6", *late])
    starts = round_starts(scenario, 1000, 200, Random(1), is_tiled=False, boards=boards)
    assert {tick % 100 for tick in starts} == {first + r for first in openings for r in range(7)}


def test_explain_removes_an_offset_as_a_whole_number_of_ticks():
    scenario = analysis("board.hip.clock.offset_ms=5").trajectory.scenario
    ideal = HardwareErrors(scenario).in_scenario(scenario, {})
    assert repr(ideal.boards) == repr(analysis().trajectory.scenario.boards)


@pytest.mark.slow
def test_drift_beyond_the_follow_up_fails_every_verdict_and_can_be_allowed():
    run = analysis(*CRYSTALS)
    tested = evaluate(run.trajectory.scenario, Policy(FollowUpPolicy.TEST))
    assert run.status == "fail"
    assert [each.kind for each in tested.counted(verdict_gate())] == ["failed-elections"]
    assert not tested.counted(verdict_gate(allow=["failed-elections"]))


def test_the_forecast_gives_the_openings_of_skewed_timers():
    run = analysis(*DRIFT).trajectory
    openings = (run.epoch == 5).argmax(axis=0)
    assert TimerForecast(run.scenario).opening_ticks(5) == pytest.approx(openings, abs=1.1)


def test_timers_are_not_blamed_for_a_board_that_left_before_its_opening():
    unplug = 'event=[{at_s=0.101, do="unplug", joint="knee"}]'
    run = analysis(unplug, "board.knee.clock.offset_ms=3", "run.duration_s=0.15")
    assert "knee unplugged" in described(run.election_failures)
    assert not run.has_unprovoked_election_failures


def test_an_offset_must_fit_into_one_phase_of_a_quorum():
    run = analysis("election.protocol=quorum", "election.rounds=8", "board.knee.clock.offset_ms=6")
    assert "too far apart" in described(run.election_failures)
