"""The answer of `check` for a ping log, compared with long runs."""

import json
import shlex
from math import sqrt

import numpy as np
import pytest

from decmesh.prediction.network.rounds import election_remedy
from decmesh.prediction.network.trace_rounds import EACH_SIDE, link_remedy, trace_rounds
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.prepare import prepare
from decmesh.scenario.traces.loops import link_loops
from decmesh.scenario.uses import INSPECT
from protocol.process.exit_codes import ExitCode
from tests.decmesh.prediction.network.ping_logs import KINDS, check, round_trips, write_log
from tests.decmesh.studies.without_figures import without_figures

pytestmark = pytest.mark.slow


@pytest.fixture
def pulled_cable(tmp_path):
    return write_log(tmp_path / "cable.txt", [0.4] * 500 + [None] * 400 + [0.4] * 300)


def replayed(name, *settings):
    prepared = prepare(name, settings, INSPECT)
    return trace_rounds(prepared.scenario, link_loops(prepared.written.tree, prepared.scenario))


def failures_in_a_long_run(*settings):
    scenario = load("paper", [*settings, "run.duration_s=150"])
    return epochs(simulated(scenario)).failed(scenario.election)


@pytest.mark.parametrize(("seed", "kind"), [*enumerate(KINDS * 2)])
def test_long_runs_confirm_the_advice_for_random_logs(seed, kind, tmp_path):
    # The log's length is no multiple of the period, so each pass meets other elections.
    log = write_log(tmp_path / "log.txt", round_trips(kind, 701, seed), interval_s=0.011)
    settings = log, f"election.protocol={'quorum' if seed >= len(KINDS) else 'max-consensus'}"
    found, figures = replayed("paper", *settings, "election.rounds=4")
    failed = failures_in_a_long_run(*settings, *found.overrides)
    expected = figures.failed_recommended * len(failed)
    assert failed.sum() <= expected + 3 * sqrt(expected)
    assert failed.sum() >= figures.in_outages * len(failed) / 2
    assert bool(figures.long_outages) == (kind == "outages")
    if found.rounds > 4:
        fewer = f"election.rounds={max(found.rounds // 2, 4)}"
        assert failures_in_a_long_run(*settings, fewer).sum() > failed.sum()


def test_a_long_outage_is_named_and_does_not_drive_the_rounds(pulled_cable):
    lines = check("paper", pulled_cable).stdout.splitlines()
    assert lines[1].startswith("recommended: 4 rounds, but up to 33.4 % of elections fail")
    assert lines[2].endswith("rest of the trace, p50 4 rounds (4 ms), p99 4 rounds (4 ms)")
    assert lines[3].endswith("33.4 % that fail in an outage of 4 s")
    assert "a trace of 12 s can miss" in lines[4]
    result = check("paper", pulled_cable, "election.rounds=4", options=["--json"])
    agreement = json.loads(result.stdout)["loop"]["agreement"]
    figures = agreement["on_trace"]
    assert (result.exit_code, agreement["fix"], agreement["recommended"]["rounds"]) == (0, [], 4)
    assert (figures["long_outages"], figures["rest"]["latency_p99_ms"]) == (1, 4)
    assert np.allclose([figures["in_outages"], figures["longest_outage_s"]], [1 / 3, 4], atol=0.002)


def test_an_outage_with_a_detour_fails_no_election(pulled_cable):
    found, figures = replayed("ring", pulled_cable.replace("link.", "link.ankle-hip.", 1))
    assert (figures.long_outages, figures.failed_recommended) == (0, 0.0)
    assert found.rounds < 10


def test_rounds_that_fail_every_winner_give_an_error_code_despite_an_outage(tmp_path):
    log = write_log(tmp_path / "log.txt", [7.0] * 100 + [None] * 2 + [7.0] * 100)
    result = check("paper", log, "run.duration_s=2")
    assert result.exit_code == ExitCode.VIOLATED
    assert "use --set election.rounds=" in result.stdout.splitlines()[1]
    rounds = result.stdout.splitlines()[1].rpartition(" ")[2]
    assert check("paper", log, "run.duration_s=2", rounds).exit_code == ExitCode.OK


@pytest.mark.parametrize(("interval_s", "observations"), [(1.0, 45), (0.05, 22)])
def test_a_sample_is_one_observation_at_most(interval_s, observations, tmp_path):
    _, figures = replayed("paper", write_log(tmp_path / "log.txt", [2.5] * 45, interval_s))
    assert figures.unseen_bound == pytest.approx(1 - 0.05 ** (1 / observations))
    assert figures.needed_s == pytest.approx(3000 * max(interval_s, 0.1))


@pytest.mark.parametrize(
    ("times_ms", "remedy"),
    [
        ([78.0] * 50, "reduce the delay"),
        ([78.0] * 40 + [None] * 5 + [78.0] * 5, "reduce the delay"),
        ([2.5] * 25 + [None] * 5 + [78.0] + [2.5] * 19, "reduce the loss"),
        ([50.0] * 50, "reduce the delay"),
    ],
    ids=["above the limit", "with some loss", "mostly loss", "below the limit"],
)
def test_the_remedy_names_what_the_log_has(times_ms, remedy, tmp_path):
    prepared = prepare("paper", [write_log(tmp_path / "log.txt", times_ms)], INSPECT)
    loops = link_loops(prepared.written.tree, prepared.scenario)
    assert link_remedy(prepared.scenario, loops).startswith(remedy)


def test_a_slow_link_without_loss_is_answered_with_its_delay(tmp_path):
    found, _ = replayed("paper", write_log(tmp_path / "log.txt", [78.0] * 50))
    assert "31 ms" in found.obstacle
    assert "loss" not in found.obstacle


def test_an_omitted_part_is_named_once(pulled_cable):
    printed = check("paper", pulled_cable, "run.duration_s=2").stdout
    assert printed.count("was not tested") == 1
    assert "not confirmed: the trial run omits" in printed


def test_keep_last_gets_the_rounds_of_each_side(pulled_cable):
    found, _ = replayed("paper", pulled_cable, "election.incomplete=keep-last")
    assert found.overrides == ("election.rounds=4", EACH_SIDE)


@pytest.mark.parametrize("side", ["left", "right"])
def test_the_leg_with_the_trace_sets_the_rounds(side, tmp_path):
    log = write_log(tmp_path / "cable.txt", [0.4] * 500 + [None] * 15 + [0.4] * 300)
    log = log.replace("link.", f"link.{side}_ankle-{side}_knee.", 1)
    found, figures = replayed("biped", log)
    assert (found.rounds, figures.long_outages) == (3, 1)


@pytest.mark.parametrize("setting", ["election.timer=gossip", "bus.kind=can-fd"])
def test_the_study_for_an_uncovered_setting_runs(setting, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    log = write_log(tmp_path / "log.txt", round_trips("wifi", 100, seed=1))
    printed = check("paper", log, setting, "run.link_frame=compact", "run.duration_s=1").stdout
    _, *arguments = shlex.split(printed.splitlines()[2])
    arguments[arguments.index("--seeds") + 1] = "1"
    result = without_figures(*arguments, "--json", "--no-follow-up")
    assert result.exit_code == ExitCode.OK, result.output
    assert "latency_p99_ms" in result.stdout


def test_a_longer_period_is_named_only_if_it_removes_most_failures(tmp_path):
    log = write_log(tmp_path / "cable.txt", [0.4] * 470 + [None] * 30)
    found, figures = replayed("paper", log, "failsafe.mode=fail-operational")
    assert (found.rounds, figures.longer_period) == (4, ())


def test_a_run_leaves_the_advice_on_a_trace_to_check(pulled_cable):
    remedy = election_remedy(load("paper", [pulled_cable]))
    assert "decmesh check" in remedy
    assert "election.rounds" not in remedy
