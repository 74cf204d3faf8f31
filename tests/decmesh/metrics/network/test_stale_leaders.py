"""With `keep-last`, an election that agrees on one board and leaves another enabled has failed."""

import numpy as np
import pytest

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.rules.election_verdict import open_series
from tests.commands import decmesh as command
from tests.decmesh.metrics.network.failure_text import described
from tests.decmesh.studies.without_figures import without_figures

pytestmark = pytest.mark.slow

KEEP_LAST = ["election.incomplete=keep-last", "election.rounds=6", "run.duration_s=1"]
DELAY = "event=[{at_s=0.15, do='delay', link='all', delay_ms=1}]"


def metrics(*settings, robot="paper"):
    return RunMetrics(simulated(load(robot, [*KEEP_LAST, *settings])))


def keeps_less_urgent_board(epochs):
    """Find stale elections from the initial urgencies, without the boards' candidates."""
    urgency = np.where(epochs.enabled, epochs.w_rad, 0.0).sum(axis=1)
    return epochs.agreed() & (epochs.enabled_boards == 1) & (urgency < epochs.w_rad.max(axis=1))


@pytest.mark.parametrize("seed", range(4))
def test_the_time_to_leader_lasts_until_the_most_urgent_board_is_the_only_one_enabled(seed):
    run = metrics("link.loss=0.1", "election.period_s=0.02", "run.duration_s=2", f"run.seed={seed}")
    epochs, stale = run.epochs, keeps_less_urgent_board(run.epochs)
    assert stale.any()
    np.testing.assert_array_equal(epochs.stale, stale)
    correct = epochs.latch_tick[epochs.agreed() & (epochs.enabled_boards == 1) & ~stale]
    expected = [min(correct[correct >= tick], default=2000) - tick for tick in epochs.first_tick]
    assert run.time_to_leader.time_ms.tolist() == expected
    assert not run.has_unprovoked_election_failures


def test_each_leg_has_its_own_stale_leaders():
    run = metrics(DELAY.replace("all", "right_knee-right_hip"), robot="biped")
    assert not run.legs["left"].failed_elections
    for leg in metrics(DELAY, robot="biped").legs.values():
        assert 0 < leg.failed_elections == keeps_less_urgent_board(leg.epochs).sum() < 9


def test_a_slow_clock_that_only_leaves_stale_leaders_does_not_make_elections_faulty():
    """The knee is late when every second epoch opens, while its two neighbours take turns."""
    clock = "board.knee.clock.skew_ppm=-10000", "run.seed=28", "election.period_s=0.05"
    run = metrics(*clock, "board.*.initial_deg=3", "board.knee.initial_deg=0")
    assert 0 < run.failed_elections == run.epochs.stale.sum()
    assert "skew_ppm" in described(run.election_failures)
    assert not run.has_unprovoked_election_failures


def test_stale_leaders_are_no_series_of_failures_of_a_custom_rule():
    run = metrics(DELAY, "election.protocol=tests.decmesh.metrics.network.test_lost_votes:Correct")
    assert 0 < run.failed_elections == run.epochs.stale.sum()
    assert not run.has_unprovoked_election_failures
    assert not list(open_series(run))


def test_a_stale_leader_confirms_no_recovery():
    events = (
        "event=[{at_s=0.12, do='delay', link='all', delay_ms=1},"
        " {at_s=0.15, do='delay', link='all', delay_ms=2},"
        " {at_s=0.55, do='delay', link='all', delay_ms=1},"
        " {at_s=0.85, do='delay', link='all', delay_ms=0}]"
    )
    assert [heal.correct_election_s for heal in metrics(events).heals] == [0.356, 0.056]


@pytest.mark.parametrize("name", ["run", "study"])
def test_stale_leaders_fail_only_with_strict(name, tmp_path):
    settings = [*KEEP_LAST, DELAY.replace("}", ", duration_s=0.5}"), "run.duration_s=2"]
    options = [part for setting in settings for part in ("--set", setting)]

    def exit_code(*more):
        if name == "run":
            return command(name, "paper", "--twin", "--no-mcap", *options, *more).returncode
        return without_figures(name, "paper", "--seeds=1", "--workers=1", *options, *more).exit_code

    assert exit_code("--out", tmp_path / "default") == 0
    assert exit_code("--strict", "--out", tmp_path / "strict") == 23
