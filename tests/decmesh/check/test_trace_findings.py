"""The causes, verdicts and advice for a ping log name what the log has, and nothing else."""

import pytest

from decmesh.check.confirmed_check import slow_start_s
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.prepare import prepare
from decmesh.scenario.traces.loops import link_loops
from decmesh.scenario.uses import INSPECT
from protocol.process.exit_codes import ExitCode
from tests.decmesh.prediction.network.ping_logs import KINDS, check, round_trips, write_log

pytestmark = pytest.mark.slow
EVERY_FIFTH_LOST = [3.0, 3.0, 3.0, None, 3.0] * 40


def failures(*settings):
    return RunMetrics(simulated(load("paper", [*settings, "run.duration_s=3"]))).election_failures


@pytest.mark.parametrize(
    ("kind", "rounds", "link", "delay_ms"), [("lan", 4, "knee-hip", 5), ("wifi", 45, "all", 25)]
)
def test_a_delay_event_is_not_blamed_on_the_trace(kind, rounds, link, delay_ms, tmp_path):
    log = write_log(tmp_path / "log.txt", round_trips(kind, 300, seed=1))
    event = f'event=[{{at_s=1, do="delay", link="{link}", delay_ms={delay_ms}, duration_s=1}}]'
    found = failures(log, f"election.rounds={rounds}", event)
    (cause,) = found.causes
    assert f"delay {delay_ms} ms" in cause
    assert "--set election.rounds=" in found.advice


def test_the_outages_of_a_trace_are_one_cause(tmp_path):
    log = write_log(tmp_path / "log.txt", EVERY_FIFTH_LOST, interval_s=0.1)
    assert failures(log, "election.rounds=6").causes == ("caused by the trace's outages",)


def test_a_run_promises_no_rounds_for_a_link_that_is_too_slow(tmp_path):
    found = failures(write_log(tmp_path / "log.txt", [600.0] * 10, interval_s=1))
    assert found.links_fail_most
    assert "more election.rounds" not in found.advice
    assert "decmesh check" in found.advice


def test_single_lost_pings_are_counted_and_get_a_shorter_interval(tmp_path):
    log = write_log(tmp_path / "log.txt", EVERY_FIFTH_LOST, interval_s=0.1)
    printed = check("paper", log, "election.rounds=6").stdout
    assert "20.6 % of elections fail" in printed.splitlines()[1]
    assert "one lost ping counts as 0.1 s" in printed
    assert "the first 10 s of 20 s: " in printed
    assert not [each for each in ("suffice", "period_s", "record 300") if each in printed]


def test_a_fall_in_outages_is_not_blamed_on_a_short_delay(tmp_path):
    log = write_log(tmp_path / "log.txt", [3.0, None, None, None, 3.0, 3.0] * 2, interval_s=1)
    in_outage = "link.trace_start_s=1"  # The body still leans.
    last = check("paper", log, "election.rounds=6", in_outage).stdout.splitlines()[-1]
    assert last == "no stabilising change was found; reduce the loss"


def test_a_lasting_delay_is_tried_before_the_lean_has_decayed(tmp_path):
    log = write_log(tmp_path / "log.txt", [6.0] * 150 + [54.0] * 120 + [58.0] * 30, interval_s=0.1)
    settings = log, "election.rounds=60", "run.duration_s=30"
    result = check("paper", *settings)
    assert result.exit_code == ExitCode.VIOLATED
    assert "link.trace_start_s=15" in result.stdout
    assert "with 60 rounds: 0 %" in result.stdout
    advice = result.stdout.splitlines()[-1].partition("verified")[2].split(" --set ")[1:]
    assert check("paper", *settings, *advice, "run.seed=2").exit_code == ExitCode.OK


@pytest.mark.parametrize("kind", KINDS)
def test_spikes_and_outages_need_no_second_trial(kind, tmp_path):
    times = round_trips(kind, 3000, seed=1)
    times[700:800] = [56.0] * 100
    prepared = prepare("paper", [write_log(tmp_path / "log.txt", times)], INSPECT)
    (loop,) = {*link_loops(prepared.written.tree, prepared.scenario).values()}
    assert slow_start_s(loop, prepared.scenario.run.tick_s) == 0
