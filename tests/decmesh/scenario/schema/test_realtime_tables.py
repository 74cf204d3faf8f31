"""The realtime settings of a scenario: resolved values, conflicts, and no effect in lockstep."""

import pytest

from decmesh.scenario.load import load
from protocol.robot.cadence import Cadence, cadence_of
from protocol.robot.scenario import ScenarioError

REALTIME = "run.mode=realtime"


def test_a_lockstep_scenario_has_no_realtime_settings() -> None:
    """Realtime keys change neither its digest nor its frames."""
    plain = load("paper")
    assert load("paper", ["realtime.rate_hz=100", "board.0.rate_hz=250"]).digest == plain.digest
    assert cadence_of(plain) is None
    assert plain.run.pace is None


def test_rates_become_whole_ticks() -> None:
    cadence = cadence_of(load("paper", [REALTIME, "board.2.rate_hz=250"]))
    assert cadence == Cadence(
        ticks_per_period=(2, 2, 4),
        ticks_per_round=8,
        settle_ticks=500,
        ahead_ticks_max=250,
        age_ticks_max=50,
        catches_up=False,
    )
    fine = [REALTIME, "run.tick_ms=0.5", "realtime.missed=catch-up"]
    fast = cadence_of(load("paper", fine))
    assert fast is not None
    assert fast.ticks_per_period == (4, 4, 4)
    assert fast.catches_up


def test_a_pace_is_kept() -> None:
    assert load("paper", ["run.pace=0.25"]).run.pace == 0.25


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        (["realtime.rate_hz=300"], "realtime.rate_hz: a period of 3.333 ms at 300 Hz is not"),
        (["realtime.rate_hz=2000"], "realtime.rate_hz: a period of 0.5 ms at 2000 Hz is not"),
        (["board.1.rate_hz=300"], "board.1.rate_hz: a period of 3.333 ms at 300 Hz is not"),
        (["board.1.rate_hz=-1"], "board.1.rate_hz: -1 is too small; use more than 0"),
        (["board.1.rate_hz=20"], "realtime.age_max_ms: 50 ms is less than 2 periods"),
        (["board.1.rate_hz=50"], "election.rounds: in realtime a round takes 40 ms"),
        (["election.rounds=25"], "election.rounds: in realtime a round takes 4 ms"),
        (["realtime.missed=maybe"], "realtime.missed: 'maybe' is not a valid choice"),
        (["realtime.rat_hz=5"], "realtime.rat_hz: unknown key; did you mean 'realtime.rate_hz'?"),
        (["run.pace=1"], "run.pace: realtime"),
    ],
)
def test_conflicting_realtime_settings_are_rejected(settings: list[str], message: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        load("paper", [REALTIME, *settings])
    assert message in str(caught.value)


def test_all_errors_are_reported_together() -> None:
    with pytest.raises(ScenarioError) as caught:
        load("paper", [REALTIME, "board.0.rate_hz=300", "board.2.rate_hz=700", "run.pace=2"])
    assert len(str(caught.value).splitlines()) == 3


def test_rates_are_ignored_in_lockstep() -> None:
    assert load("paper", ["realtime.rate_hz=300"]) == load("paper")


@pytest.mark.parametrize(("rate", "ticks"), [("111.1", 9), ("333.3", 3), ("76.92", 13)])
def test_a_rate_may_be_rounded_as_the_advice_prints_it(rate, ticks):
    scenario = load("paper", [REALTIME, f"realtime.rate_hz={rate}"])
    assert [board.ticks_per_period for board in scenario.boards] == [ticks] * 3


@pytest.mark.parametrize(("rate", "nearest"), [("300", "250 or 333.3"), ("1500", "1000")])
def test_an_invalid_rate_gets_the_nearest_valid_ones(rate, nearest):
    with pytest.raises(ScenarioError, match=f"; use {nearest}$"):
        load("paper", [REALTIME, f"realtime.rate_hz={rate}"])
