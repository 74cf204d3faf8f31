"""`election.rounds = "auto"` suffices for the medium and fits into an epoch."""

import pytest

import decmesh
from decmesh.recording.trajectory import simulated
from decmesh.scenario.bus_forecast import bus_forecast
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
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


GOSSIP_QUORUM = ["election.protocol=quorum", "election.timer=gossip"]


@pytest.mark.parametrize(("name", "settings"), [("paper", [AUTO]), ("paper", []), ("chain", [])])
def test_disabled_elections_get_the_rounds_of_enabled_ones(name, settings):
    enabled, disabled = (
        load(name, [*GOSSIP_QUORUM, *settings, f"election.enabled={value}"]).election.rounds
        for value in ("true", "false")
    )
    assert disabled == enabled


def test_disabled_elections_need_not_have_enough_rounds():
    settings = ["election.rounds=16", "election.enabled=false", "run.duration_s=0.05"]
    assert not RunAnalysis(simulated(load("paper", [*GOSSIP_QUORUM, *settings]))).summary["papers"]


def test_a_chain_counts_the_bus_and_rejects_a_period_that_is_too_short():
    chain = ["body.modules=6", "bus.kind=can-fd", "bus.every_ticks=3", "run.link_frame=compact"]
    with pytest.raises(ScenarioError, match=r"18 rounds.*0\.019"):
        load("chain", [*chain, "election.period_s=0.01"])
    assert load("chain", [*chain, "election.period_s=0.019"]).election.rounds == 18


@pytest.mark.parametrize(
    ("protocol", "exceeds_interval"), [("max-consensus", False), ("quorum", True)]
)
def test_gossip_allows_for_the_delay_of_the_bus(protocol, exceeds_interval):
    gossip = [
        AUTO,
        "election.timer=gossip",
        f"election.protocol={protocol}",
        "election.period_s=0.2",
    ]
    scenario = load("can-fd", [*gossip, "bus.every_ticks=3"])
    hop_ticks = max(each.late_ticks for each in bus_forecast(scenario).links) + 1
    assert (hop_ticks > 3) == exceeds_interval
    assert scenario.election.rounds == scenario.election.active_protocol.rounds_needed(
        2 * hop_ticks
    )
