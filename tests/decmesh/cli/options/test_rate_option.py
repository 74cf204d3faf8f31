"""`--rate` sets the rate or lists the valid ones, and `doctor` finds a rate that holds."""

import pytest

from decmesh.cli.doctor_rate import RATES_HZ, Trial, realtime_rate
from decmesh.cli.options.rate_option import load_at_rate
from decmesh.prediction.quick_stability import is_stable_at
from decmesh.scenario.load import load
from protocol.process.miss_causes import Diagnosis
from protocol.robot.loop_rates import lowest_rate_hz
from protocol.robot.scenario import ScenarioError


def periods(scenario):
    return [board.ticks_per_period for board in scenario.boards]


def test_the_default_rate_gives_the_same_digest_as_realtime():
    assert (
        load_at_rate("paper", [], 500.0).scenario.digest
        == load("paper", ["run.mode=realtime"]).digest
    )


def test_only_a_setting_of_the_command_line_overrides_the_rate():
    assert periods(load_at_rate("paper", ["board.hip.rate_hz=100"], 333.3).scenario) == [3, 3, 10]
    assert periods(load_at_rate("paper", ["run.tick_ms=0.5"], 2000.0).scenario) == [1, 1, 1]


@pytest.mark.slow
@pytest.mark.parametrize("rate_hz", [300.0, 2000.0, 50.0, 0.0, -1.0, float("nan"), float("inf")])
def test_an_invalid_rate_lists_the_valid_ones(rate_hz):
    with pytest.raises(ScenarioError, match=r"^--rate .*valid rates: 1000, 500, 333.3, .* 62.5$"):
        load_at_rate("paper", [], rate_hz)


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["election.period_s=0.05", "election.enabled=false"])
def test_the_lowest_suggested_rate_is_the_lowest_that_loads(setting):
    lowest_hz = lowest_rate_hz(load_at_rate("paper", [setting], 500.0).scenario)
    longest = max(periods(load_at_rate("paper", [setting], lowest_hz).scenario))
    with pytest.raises(ScenarioError, match="valid rates"):
        load_at_rate("paper", [setting], 1000.0 / (longest + 1))


def test_another_error_is_not_attributed_to_the_rate():
    with pytest.raises(ScenarioError, match=r"^can-fd with .*: bus: not supported in realtime"):
        load_at_rate("can-fd", [], 1000.0)


@pytest.mark.parametrize(
    ("limit_hz", "verdict", "found"),
    [
        (1000.0, "ok", "paper holds 1000 Hz"),
        (600.0, "ok", "paper holds 500 Hz"),
        (200.0, "mind", "paper holds 125 Hz"),
        (10.0, "mind", "paper does not hold 125 Hz"),
    ],
)
def test_doctor_reports_only_a_rate_that_was_held(limit_hz, verdict, found):
    diagnosis = Diagnosis("robot", 200.0, "the robot itself", "try --rate 200")
    check = realtime_rate(lambda rate_hz: Trial(0.0 if rate_hz <= limit_hz else 0.5, diagnosis))
    assert check.verdict == verdict
    assert check.found.startswith(found)


def test_doctor_reports_why_the_plant_of_a_trial_did_not_start(monkeypatch):
    def failing_run(*_, watch, **__):
        watch.on_line("plant: port 17700 is in use")
        return 4

    monkeypatch.setattr("decmesh.cli.doctor_rate.run", failing_run)
    found = realtime_rate().found
    assert found == "not measured: the plant ended with code 4: plant: port 17700 is in use"


@pytest.mark.slow
def test_doctor_tries_only_rates_at_which_paper_is_stable():
    paper = load_at_rate("paper", [], 500.0).scenario
    assert all(is_stable_at(paper, rate_hz) for rate_hz in RATES_HZ)
    assert is_stable_at(paper, 100.0) is False
    assert is_stable_at(load_at_rate("hysteresis", [], 500.0).scenario, 250.0) is None
