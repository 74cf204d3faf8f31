"""Runs in which the robot rests exactly confirm nothing."""

import pytest

import decmesh
from decmesh.tolerance.views import result_text
from decmesh.tolerance.views.junit import junit_cases
from decmesh.verdict.rules import durations

pytestmark = [pytest.mark.slow, pytest.mark.processes]
UPRIGHT = {"run.duration_s": 0.2, "run.tick_ms": 5.0, "board.*.initial_deg": 0.0}
PUSH = {"at_s": 0.15, "do": "push", "segment": "trunk", "force_n": 5.0, "duration_s": 0.02}


@pytest.fixture(autouse=True)
def short_runs(monkeypatch):
    monkeypatch.setattr(durations, "TAIL_S", 0.1)
    monkeypatch.setattr(durations, "FOLLOW_UP_S", 0.1)


def stress(folder, changes=None, **options):
    return decmesh.stress("paper", set=UPRIGHT | (changes or {}), out=folder, workers=1, **options)


@pytest.mark.usefixtures("_forked_workers")
def test_no_claim_is_confirmed_at_rest(tmp_path):
    result = stress(tmp_path, tolerate=["loss=99%", "cut-all=10ms"])
    for claim in result.claims:
        assert (claim.status, claim.runs) == ("unconfirmed", 0)
        assert claim.rested == claim.runs_to_confirm
    assert any("board.ankle.initial_deg=0.5" in note for note in result.notes)


def test_a_late_disturbance_confirms_only_the_faults_that_last_until_then(tmp_path):
    """A forked worker would get the short follow-up, which cannot confirm the loss."""
    loss, cut = stress(tmp_path, {"event": [PUSH]}, tolerate=["loss=1%", "cut-all=10ms"]).claims
    assert (loss.status, cut.status) == ("holds", "unconfirmed")
    assert cut.runs > 0
    assert cut.rested > 0


@pytest.mark.usefixtures("_forked_workers")
def test_a_fault_that_disturbs_the_robot_counts(tmp_path):
    (claim,) = stress(tmp_path, tolerate="push=1N", runs=12).claims
    assert (claim.runs, claim.rested) == (10, 0)


@pytest.mark.usefixtures("_forked_workers")
def test_rows_and_rates_at_rest_are_untested(tmp_path):
    result = stress(tmp_path, runs=60, longest_s=0.05)
    cuts = [row for row in result.tolerance if row.fault == "cut"]
    assert {(row.runs, row.coverage, len(row.outages)) for row in cuts} == {(0, 0.0, 0)}
    assert result_text.row_result(cuts[0], 0.05) == "not tested: the robot rests exactly"
    assert (result.loss.tolerated, result.loss.curve) == (None, [])
    cases = {case.name: case.outcome for case in junit_cases(result, strict=True)}
    assert cases["cut ankle-knee"] == cases["loss on every link"] == "skipped"
    assert "holder" not in result.as_json()["tolerance"][0]
    assert ("links", ["cut", "one-way", "loss"], "at-rest") in result.untested


@pytest.mark.usefixtures("_forked_workers")
def test_only_bursts_is_not_advised_if_it_is_given(tmp_path):
    result = stress(tmp_path, {"board.*.initial_deg": 0.5}, only="bursts", runs=14)
    (note,) = (note for note in result.notes if "rate was confirmed" in note)
    assert note.endswith("Increase --runs.")
