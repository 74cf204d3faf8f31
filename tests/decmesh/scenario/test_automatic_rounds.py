"""`election.rounds = "auto"` suffices for the medium and fits into an epoch."""

import pytest

import decmesh
from decmesh.metrics.analysis import RunAnalysis
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError

AUTO = "election.rounds=auto"
WIRELESS = "election.medium=wireless"


@pytest.mark.quick_cases(0, 1, 2, 5, 6)
@pytest.mark.parametrize(
    ("name", "settings"),
    [
        ("wireless", []),
        ("wireless", ["election.range=1"]),
        ("two-arms", [WIRELESS]),
        ("two-arms", [WIRELESS, "election.range=2"]),
        ("two-arms", [WIRELESS, "election.range=9"]),
        ("paper", ["election.protocol=event-triggered"]),
        ("can-fd", ["bus.every_ticks=3"]),
    ],
)
def test_no_election_fails(name, settings):
    run = RunAnalysis(simulated(load(name, [AUTO, "run.duration_s=3", *settings])))
    assert (run.elections.epochs, run.failed_elections, run.fell) == (30, 0, False)


def test_three_boards_in_range_get_the_rounds_of_the_wireless_scenario():
    assert load("wireless", [AUTO]).digest == load("wireless").digest
    assert decmesh.Scenario("wireless", {"election.rounds": "auto"})["election.rounds"] == 3


@pytest.mark.parametrize(
    ("settings", "rounds"),
    [
        ([], 18),
        (["election.period_s=0.01"], 9),
        (["run.mode=realtime", "realtime.rate_hz=200"], 9),
    ],
)
def test_wireless_rounds_fit_into_an_epoch(settings, rounds):
    assert load("paper", [AUTO, WIRELESS, *settings]).election.rounds == rounds


@pytest.mark.parametrize("key", ["election.rounds", "run.substeps"])
@pytest.mark.parametrize(
    ("value", "words"),
    [("autoo", '"auto"'), ("Auto", '"auto"'), ("'3'", "without quotes"), ("0", "at least 1")],
)
def test_an_invalid_value_gets_its_fix(key, value, words):
    with pytest.raises(ScenarioError, match=f"^--set {key}: .*{words}"):
        load("paper", [f"{key}={value}"])


@pytest.mark.parametrize("rounds", [[], [AUTO]])
@pytest.mark.parametrize(
    ("name", "setting", "message", "fixes"),
    [
        (
            "can-fd",
            "bus.every_ticks=32",
            "32 ticks per hop.* 128 rounds.* at most 24, or increase election.period_s to 0.129$",
            ["bus.every_ticks=24", "election.period_s=0.129"],
        ),
        (
            "paper",
            "election.period_s=0.004",
            "0.004 s is too short.* 4 rounds.*; use at least 0.005$",
            ["election.period_s=0.005", "election.enabled=false"],
        ),
    ],
)
def test_a_quorum_that_does_not_fit_gets_fixes_that_load(name, setting, message, fixes, rounds):
    settings = ["election.protocol=quorum", *rounds, setting]
    with pytest.raises(ScenarioError, match=f"^--set {setting.partition('=')[0]}: .*{message}"):
        load(name, settings)
    for fix in fixes:
        load(name, [*settings, fix])
