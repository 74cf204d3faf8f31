"""Tuning: the cost orders all candidates, the search is bounded, and the verdict is verified."""

import re
from functools import partial
from math import inf, log2

import pytest

from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.tuning import cost, parts_verdicts
from decmesh.tuning.cost import FELL, UNSTABLE, Evaluation, evaluate, run_cost, simulate
from decmesh.tuning.gains import KINDS, scenario_with, tree_with, tunable_gains
from decmesh.tuning.search import Search
from decmesh.tuning.standing import Verification
from decmesh.tuning.tune import _fault_notes, tune_gains
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.standing import verify_standing

DRIFTING = [
    "board.*.servo.gravity_weight=0.3",
    "election.period_s=0.02",
    "board.*.initial_deg=0.1",
]
"""Settings that are stable without elections, but not with them."""


@pytest.fixture(autouse=True)
def _no_free_foot(monkeypatch):
    """The free foot does not affect the search, and `test_parts_verdicts` covers it."""
    monkeypatch.setattr(parts_verdicts, "find_spec", lambda _name: None)


def test_the_cost_ranks_standing_then_falling_then_unstable():
    def pushed(force_n):
        push = (
            f'event=[{{at_s=0.1, do="push", segment="trunk", force_n={force_n}, duration_s=0.5}}]'
        )
        return run_cost(simulate(load("paper", [push]), 2.0))

    def damped(kd_nm_s_rad):
        return evaluate(load("paper", [f"board.knee.servo.kd_nm_s_rad={kd_nm_s_rad}"])).cost

    assert 0 < pushed(1) < pushed(100) < FELL < pushed(2000) < pushed(4000) < UNSTABLE
    assert UNSTABLE < damped(200) < damped(400)


@pytest.mark.parametrize(("name", "is_exceeded"), [("one-way", False), ("short-foot", True)])
def test_the_sole_penalty_agrees_with_the_verdict(name, is_exceeded, monkeypatch):
    """Single ticks of the motor's torque would give 97 % and 99 % of the sole."""
    run = simulate(load(name), 5.0)
    assert ("sole-exceeded" in {each.kind for each in RunAnalysis(run).verdicts}) == is_exceeded
    monkeypatch.setattr(cost, "SOLE_SHARE", inf)
    without_penalty = run_cost(run)
    monkeypatch.setattr(cost, "SOLE_SHARE", 1.0 if is_exceeded else 0.9)
    assert (run_cost(run) > without_penalty) == is_exceeded


def test_the_cost_follows_a_changed_reference():
    changed = load("paper", ['event=[{at_s=0.0, do="reference", joint="hip", reference_deg=10}]'])
    written_in = load("paper", ["board.hip.reference_deg=10"])
    costs = [run_cost(simulate(scenario, 2.0)) for scenario in (changed, written_in)]
    assert costs[0] == pytest.approx(costs[1], rel=0.1)


def test_penalties_are_omitted_only_if_the_candidate_loses_without_them():
    without_margin = load("paper", ["board.knee.servo.kd_nm_s_rad=35"])
    full, least = evaluate(without_margin), evaluate(without_margin, 0.0)
    assert (least.work, least.cost < full.cost < FELL) == (full.work, True)
    assert evaluate(without_margin, 1.01 * least.cost) == full


@pytest.mark.slow
def test_a_failure_due_to_the_scenarios_faults_is_explained():
    (note,) = _fault_notes(load("bad-sensors"), Verification(max_s=0.2))
    assert "--set failsafe.mode=fail-operational," in note
    assert _fault_notes(load("paper"), Verification(max_s=0.2)) == []
    assert _fault_notes(load("bad-sensors", DRIFTING), Verification(max_s=0.2)) == []


@pytest.mark.slow
def test_a_drift_with_elections_names_a_joint():
    problem, later = verify_standing(load("paper", DRIFTING), 0.1).problems
    assert "off-reference" in later  # The follow-up confirms the drift.
    assert re.search(r"do not decay \(.*\): (ankle|knee|hip) deviates most$", problem)


def bowl(gains, values):
    """Evaluate a cost whose minimum is at a quarter of each initial value."""
    offsets = [log2(4.0 * value / gain.start) for gain, value in zip(gains, values, strict=True)]
    return Evaluation(1.0 + sum(offset**2 for offset in offsets), 1)


def test_the_search_finds_a_minimum():
    gains = tunable_gains(tree_of("paper"), ["damping"])
    search = Search(gains, partial(bowl, gains), budget=1000)
    search.run()
    assert search.accepted[-1] == pytest.approx([gain.start / 4 for gain in gains], rel=0.02)
    assert search.work < 1000


@pytest.mark.parametrize("budget", [1, 4])
def test_the_search_stops_at_its_budget(budget):
    gains = tunable_gains(tree_of("paper"), KINDS)
    search = Search(gains, partial(bowl, gains), budget)
    search.run()
    assert len(search.costs) == budget


def test_boards_that_share_a_servo_table_are_tuned_separately():
    tree = tree_of("paper", ["board.*.servo={kd_s=0.1}"])
    gains = tunable_gains(tree, ["damping"])
    boards = tree_with(tree, gains, (0.2, 0.1, 0.3))["board"]
    assert [board["servo"]["kd_s"] for board in boards] == [0.2, 0.1, 0.3]


def test_unchanged_gains_give_the_same_scenario():
    source = read_scenario("paper")
    gains = tunable_gains(source.tree, KINDS)
    same = scenario_with(source, gains, tuple(gain.start for gain in gains))
    assert same.digest == load("paper").digest


@pytest.mark.slow
def test_a_robot_that_drifts_with_elections_stands_after_tuning():
    source = read_scenario("paper")
    before = verify_standing(resolved(source, DRIFTING), 1.0)
    assert (before.stands, before.stable_with_elections) == (False, False)
    result = tune_gains(source, ["gravity"], budget=60_000)
    assert (result.standing.stands, result.standing.stable_with_elections) == (True, True)
    assert result.cost < result.initial_cost


@pytest.mark.slow
def test_the_result_does_not_depend_on_the_number_of_processes():
    tune = partial(tune_gains, read_scenario("paper"), ["damping"], budget=100_000)
    assert tune(processes=3) == tune(processes=1)
