"""Rounds and wall-clock latency as measures."""

from math import ceil, inf

import pytest

import decmesh

SHORT = {"run.duration_s": 2.0}
SHARES = {"p50": 0.5, "p99": 0.99, "max": 1.0}


def nearest_rank(values, share):
    return sorted(values)[ceil(share * len(values)) - 1]


@pytest.mark.parametrize("loss", [0.0, 0.3, 0.9])
def test_a_requirement_ranks_an_election_without_agreement_as_infinite(loss):
    result = decmesh.run("paper", set=SHORT | {"link.loss": loss, "election.rounds": 4})
    rounds = [inf if count < 0 else count for count in result.epochs.rounds_to_agreement]
    for rank, share in SHARES.items():
        assert result.measures[f"rounds_{rank}"] == nearest_rank(rounds, share)


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_study_tabulates_and_limits_the_rounds():
    settings = SHORT | {"require": ["rounds_max <= 2"]}
    table = decmesh.study("paper", set=settings, vary={"link.loss": [0.0, 0.3]}, workers=1)
    assert [row["rounds_max"] for row in table] == [2, inf]
    assert [row["rounds_max <= 2"] for row in table] == [2, inf]


@pytest.mark.processes
def test_wall_clock_latency_is_a_measure_of_processes():
    result = decmesh.run("paper", set={"run.duration_s": 1.0, "link.loss": 0.2}, processes=True)
    pairs = zip(result.latency.wall_agreement_ms, result.epochs.agreed(), strict=True)
    times_ms = [time_ms if agreed else inf for time_ms, agreed in pairs]
    assert 0.0 < result.measures["wall_latency_p50_ms"] == nearest_rank(times_ms, 0.5) < inf
    with pytest.raises(AssertionError, match="infinite"):
        result.require("wall_latency_max_ms < 1e9")


def test_an_in_process_run_has_no_wall_clock_latency():
    result = decmesh.run("paper", set=SHORT)
    assert "wall_latency_p99_ms" not in result.measures
    with pytest.raises(AssertionError, match="processes"):
        result.require("wall_latency_p99_ms < 1e9")


@pytest.mark.parametrize("sweep", [decmesh.study, decmesh.stress])
def test_sweeps_reject_wall_clock_requirements_before_they_run(sweep):
    with pytest.raises(decmesh.ScenarioError, match="wall_latency_p99_ms needs boards"):
        sweep("paper", set={"require": ["wall_latency_p99_ms < 5"]})


@pytest.mark.parametrize("name", ["rounds_p50", "latency_p50_ms", "decision_p50_ms"])
def test_an_epoch_without_any_board_ranks_as_infinite(name):
    unplugs = [{"at_s": 0.55, "do": "unplug", "joint": joint} for joint in ("ankle", "knee", "hip")]
    result = decmesh.run("paper", set=SHORT | {"unattended.how": "braked", "event": unplugs})
    assert result.measures[name] == inf
