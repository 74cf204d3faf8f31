"""Quorum elections in whole runs."""

from dataclasses import replace

import numpy as np
import pytest
from msgspec import structs

import decmesh
from decmesh.launch.twin import Twin
from decmesh.prediction.agreement import agreement
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from module_agent.assembly import assemble, build_board
from protocol.robot.quorum import VOTERS_MAX
from protocol.robot.scenario import ConflictError, LinkFaults, ScenarioError
from protocol.wire.frames import TorqueFrame, decode
from tests.decmesh.reference_runs import run_twin
from tests.sim.exhaustive import Case, scenario_of

QUORUM = "election.protocol=quorum"
CUT = {"do": "cut", "at_s": 0.15, "link": "ankle-knee"}


def run(scenario="paper", **changes):
    settings = {key.replace("__", "."): value for key, value in changes.items()}
    return decmesh.run(scenario, set={"election.protocol": "quorum", **settings})


def enabled(result):
    return result.ticks.enabled > 0


def kinds(result):
    return {verdict.kind for verdict in result.verdicts}


def test_without_faults_the_most_urgent_board_wins_and_none_is_enabled_before():
    result = run(run__duration_s=1.0)
    assert result.epochs.enabled.argmax(axis=1).tolist() == result.epochs.w_rad.argmax(1).tolist()
    assert not enabled(result)[:8].any()
    assert enabled(result).sum(axis=1).max() == 1
    consensus = result.summary["consensus"]
    assert (consensus["latency_ms"]["max"], consensus["decision_ms"]["max"]) == (2.0, 8.0)


def test_after_a_cut_only_the_majority_elects_and_no_election_has_failed():
    result = run(run__duration_s=0.6, event=[CUT])
    assert not enabled(result)[207:, 0].any()
    assert result.epochs.enabled_boards.tolist() == [1] * 6
    assert "failed-elections" not in kinds(result)


def test_without_a_majority_no_board_is_enabled_and_the_run_warns():
    result = run(run__duration_s=0.5, event=[CUT, CUT | {"link": "knee-hip"}])
    assert not enabled(result)[207:].any()
    assert "failed-elections" in kinds(result)


def test_the_default_rounds_suffice_on_a_bus_that_sends_every_fifth_tick():
    result = run("can-fd", run__duration_s=0.5, bus__every_ticks=5)
    assert result.scenario.election.rounds == 40
    assert result.epochs.enabled_boards.tolist() == [1] * 5
    assert result.epochs.enabled.argmax(axis=1).tolist() == result.epochs.w_rad.argmax(1).tolist()


def test_a_winner_that_stays_late_is_not_enabled_beside_its_successor():
    winner = int(run(run__duration_s=0.05).epochs.enabled[0].argmax())
    late = {f"board__{winner}__clock__overrun_at_s": [tick / 1e3 for tick in range(95, 130)]}
    result = run(run__duration_s=0.2, **late)
    assert enabled(result)[:, winner].nonzero()[0].tolist() == list(range(8, 108))
    assert enabled(result)[108:].sum(axis=1).tolist() == [1] * 92


def test_a_board_that_restarts_during_the_vote_first_takes_part_in_the_next_election():
    hip = {"joint": "hip"}
    events = [hip | {"do": "unplug", "at_s": 0.104}, hip | {"do": "plug", "at_s": 0.105}]
    result = run(run__duration_s=0.25, event=events)
    assert enabled(result).sum(axis=1).max() == 1
    (plug,) = result.summary["plugs"]
    assert plug["first_election_s"] == plug["correct_election_s"] == 0.103


def test_overlapping_leases_are_reported():
    result = run(run__duration_s=0.1)
    overlapping = result.ticks.enabled.copy()
    overlapping[50:53] = 1
    reported = RunAnalysis(replace(result.ticks, enabled=overlapping)).verdicts
    message = next(verdict.message for verdict in reported if verdict.kind == "overlapping-leases")
    assert "3 ticks" in message
    assert "tick 50" in message


def test_a_module_takes_part_but_does_not_count_towards_the_majority():
    """Ankle and knee are 2 of 3 voters. Hip and module are as many boards, but one voter."""
    settings = [QUORUM, "election.rounds=6", "run.duration_s=0.4", "event.0.at_s=0.01"]
    scenario = load("add-module", [*settings, "event.1.at_s=0.39", "event.2.at_s=0.395"])
    cut = LinkFaults(1, 2, {"cut": 1.0}), LinkFaults(2, 1, {"cut": 1.0})
    records, _ = run_twin(structs.replace(scenario, link_faults=cut))
    latch = next(record for record in records if record.tick == 306)
    ankle, knee, hip, module = (decode(TorqueFrame, answer) for answer in latch.answers)
    assert module.epoch == 3
    assert (ankle.enabled + knee.enabled, hip.enabled, module.enabled) == (1, 0, 0)


@pytest.mark.slow
def test_the_largest_robot_elects_alike_in_python_and_c():
    scenario = scenario_of(Case(tuple(index // 2 for index in range(VOTERS_MAX - 1)), rounds=22))
    scenario = structs.replace(scenario, run=structs.replace(scenario.run, ticks=23))
    python, c = (list(Twin(scenario, build).run())[-1].answers for build in (assemble, build_board))
    assert python == c
    assert sum(decode(TorqueFrame, answer).enabled for answer in c) == 1
    with pytest.raises(ConflictError, match=r"election\.protocol.*at most 64"):
        scenario_of(Case(tuple(range(VOTERS_MAX)), rounds=200))


@pytest.mark.parametrize(
    ("settings", "rounds"),
    [([], 8), (["election.period_s=0.006"], 5), (["election.rounds=4"], 4)],
)
def test_the_default_is_four_diameters_if_that_fits(settings, rounds):
    assert load("paper", [QUORUM, *settings]).election.rounds == rounds


@pytest.mark.parametrize(
    ("scenario", "setting", "facts"),
    [
        ("paper", "election.incomplete=keep-last", "election.incomplete.*each-side"),
        ("paper", "election.rounds=3", "election.rounds: 3 .*at least 4"),
        ("paper", "election.period_s=0.004", "election.period_s: .*4 rounds.*at least 0.005"),
        ("paper", "election.medium=wireless", "election.protocol.*wired"),
        ("add-module", "election.rounds=5", "election.rounds: 5 .*at least 6"),
    ],
)
def test_unsafe_or_useless_settings_are_rejected_by_name(scenario, setting, facts):
    with pytest.raises(ScenarioError, match=facts):
        load(scenario, [QUORUM, setting])


def test_check_asks_for_a_round_trip_to_a_majority_and_its_fix_works():
    slow = [QUORUM, "election.rounds=4", "link=[{link='all', delay_ms=2.0}]"]
    forecast = agreement(load("paper", slow))
    assert (forecast.rounds_needed, forecast.fix) == (6, ("election.rounds=6",))
    assert agreement(load("paper", [*slow, *forecast.fix])).no_winner == 0.0
    for rounds in (5, 6):
        result = run(link=[{"link": "all", "delay_ms": 2.0}], election__rounds=rounds)
        assert (result.epochs.enabled_boards == 1).all() == (rounds == 6)


@pytest.mark.sampling
def test_check_predicts_the_share_of_epochs_without_a_winner():
    lossy = {"election__rounds": 4, "election__period_s": 0.01, "run__duration_s": 5.0}
    result = run(link=[{"link": "all", "loss": 0.4}], **lossy)
    forecast = agreement(result.ticks.scenario)
    assert forecast.several_winners == 0.0
    assert forecast.no_winner == pytest.approx(np.mean(result.epochs.enabled_boards == 0), abs=0.06)
