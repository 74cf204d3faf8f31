"""Failed elections must not make a candidate look fast."""

import csv
import json
from math import inf

import pytest

from decmesh.studies.study.optimise import NEVER, cost, rank
from decmesh.studies.study.requirements import (
    CAVEAT_NAMES,
    EVIDENCE,
    RANKED_VALUES,
    REQUIREMENTS,
    row_results,
)
from tests.decmesh.studies.study.test_outages import row
from tests.decmesh.studies.without_figures import without_figures


@pytest.mark.parametrize("measure", ["latency_p50_ms", "leader_p99_ms"])
def test_candidates_rank_by_required_value_and_then_by_failures(measure):
    def run(value, required, failed, ending="complete"):
        counts = {"epochs": 30, "latency_elections": 30 - failed}
        shares = {"none_enabled": 0.0, "several_enabled": failed / 30}
        ranked = {RANKED_VALUES: {measure: required}}
        value = value if measure == "leader_p99_ms" else required
        return row(value, ending=ending, measure=measure) | counts | shares | ranked

    best_first = [
        [run(5, 5, 0)],
        [run(4, 6, 10)],
        [run(1, 1, 0), run(3, inf, 20)],
        [run(3, inf, 16)],
        [run(2, inf, 23)],
        [run(1, 1, 0), run(1, 1, 0, "fell")],
    ]
    ranks = [rank(runs, measure) for runs in best_first]
    assert ranks == sorted(set(ranks))


@pytest.mark.parametrize("measure", ["failover_ms", "recovery_ms"])
def test_an_outage_without_an_end_ranks_behind_a_long_one(measure):
    unfinished = row(10.0, measure=measure) | {RANKED_VALUES: {measure: None}}
    assert rank([row(900.0, measure=measure)], measure) < rank([unfinished], measure)


@pytest.mark.slow
def test_a_new_and_a_resumed_search_choose_rounds_that_always_agree(tmp_path):
    options = "--set=run.duration_s=3", "--set=link.loss=0.3", "--vary=election.rounds=2:8:3"
    search = "--optimise=latency_p99_ms", "--measure=agreed", "--samples=5", "--workers=1"
    for _ in range(2):
        result = without_figures("study", "paper", *options, *search, "--json", f"--out={tmp_path}")
        facts = json.loads(result.stdout)
        assert (facts["least"], facts["groups"][0]["spreads"]["agreed"]["mean"]) == (5, 1)
        assert RANKED_VALUES not in (tmp_path / "runs.csv").read_text()


@pytest.mark.slow
@pytest.mark.parametrize(
    "links",
    [["--set=link.delay_ms=2"], ["--set=link.loss=0.2", "--strict"]],
    ids=["delay", "strict"],
)
def test_a_candidate_whose_run_fails_is_never_chosen(links, tmp_path):
    options = "--set=run.duration_s=2", "--vary=election.rounds=2:12:10", "--optimise=agreed"
    search = "--samples=5", "--workers=1", "--json", f"--out={tmp_path}"
    result = without_figures("study", "paper", *links, *options, *search)
    facts = json.loads(result.stdout)
    assert (result.exit_code, facts["status"], facts["least"]) == (0, "pass", 1)


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--optimise=agreed",)])
def test_a_range_of_whole_numbers_has_the_default_step_1(options, tmp_path):
    study = "study", "paper", "--set=run.duration_s=0.2", "--samples=5", "--workers=1", *options
    sampled = []
    for name, values in {"default": "2:12", "stated": "2:12:1"}.items():
        out = tmp_path / name
        assert (
            without_figures(*study, f"--vary=election.rounds={values}", "--out", out).exit_code == 0
        )
        rows = csv.DictReader((out / "runs.csv").read_text().splitlines())
        sampled.append([int(row["election.rounds"]) for row in rows])
    assert sampled[0] == sampled[1]
    assert len(set(sampled[0])) > 1


def test_a_later_fall_costs_as_much_as_any_other_later_failure():
    reasons = [["later-failure", "late-fault", "the body fell 1 s after the end of the run", ""]]
    evidence = {"reasons": reasons, CAVEAT_NAMES: ["later-fall"]}
    fallen = row(5.0, measure="energy_j") | {"fell": 0, EVIDENCE: evidence}
    fallen[REQUIREMENTS] = row_results(["fell == 0"], fallen)
    assert fallen[REQUIREMENTS][0].fails_gate
    assert cost(fallen, "energy_j") == NEVER
