from dataclasses import replace

import numpy as np
import pytest

import decmesh
from decmesh.metrics.measures.table import MEASURES
from decmesh.metrics.measures.values import lower_bounds
from decmesh.metrics.network.election_columns import election_columns
from decmesh.metrics.network.election_latency import decision_ticks, election_latency, plant_waiting
from decmesh.recording.epochs import epochs
from decmesh.recording.export import tables
from decmesh.recording.reading import read_recording
from decmesh.recording.time_range import TimeRange
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh import recordings

SHORT = "run.duration_s=0.5"


def consensus(*settings, name="paper"):
    return RunAnalysis(recordings.run(name, SHORT, *settings)).summary["consensus"]


def run_with_rounds(rounds):
    return decmesh.run("paper", set={"run.duration_s": 0.5, "election.rounds": rounds})


def constant_percentiles(value):
    return {"p50": value, "p99": value, "max": value}


def with_events(tmp_path, events):
    path = tmp_path / "events.toml"
    path.write_text(f'extends = "paper"\nevent = [{events}]\n[run]\nduration_s = 0.6\n')
    return simulated(load(str(path)))


def test_two_hops_take_two_ticks_and_eight_messages():
    stats = consensus()
    assert stats["latency_ms"] == stats["decision_ms"] == constant_percentiles(2.0)
    assert stats["messages_per_election"] == constant_percentiles(8)
    assert stats["wall_latency_ms"] is stats["wall_decision_ms"] is None


def test_latency_follows_the_length_of_a_tick():
    stats = consensus("run.tick_ms=2", "election.rounds=5")
    assert stats["latency_ms"] == constant_percentiles(4.0)
    assert stats["decision_ms"] == stats["time_to_leader_ms"] == constant_percentiles(10.0)


def test_delay_postpones_agreement_and_rounds_postpone_the_decision():
    stats = consensus("link.delay_ms=2", "election.rounds=9")
    assert (stats["latency_ms"], stats["decision_ms"]) == (
        constant_percentiles(6.0),
        constant_percentiles(9.0),
    )
    assert stats["messages_per_election"] == constant_percentiles(36)


def test_without_agreement_there_is_only_a_time_to_decision():
    stats = consensus("link.loss=1")
    assert (stats["latency_ms"], stats["decision_ms"]) == (None, constant_percentiles(2.0))


@pytest.mark.slow
def test_bytes_are_those_of_the_recorded_link_frames(tmp_path):
    result = run_with_rounds(2)
    links = read_recording(result.save(tmp_path / "run")).links.values()
    sizes = sum(link.frame_bytes for link in links)
    expected = [sizes[first : first + 2].sum() for first in result.epochs.first_tick]
    assert result.latency.bytes.tolist() == expected
    part = read_recording(tmp_path / "run", TimeRange(0.15, 0.45))
    assert election_latency(part.trajectory, part.epochs).bytes.tolist() == expected[2:]


@pytest.mark.slow
@pytest.mark.parametrize("frame", ["full", "compact"])
@pytest.mark.parametrize("protocol", ["event-triggered", "quorum"])
def test_bytes_follow_the_protocol_and_the_frame(tmp_path, protocol, frame):
    changes = {"election.protocol": protocol, "election.rounds": 4, "run.link_frame": frame}
    result = decmesh.run("paper", set={"run.duration_s": 0.15, **changes})
    links, silent = read_recording(result.save(tmp_path / "run")).links, result.ticks.silent
    sizes = np.array([link.frame_bytes * (1 - silent[:, ends[0]]) for ends, link in links.items()])
    sent = [sizes[:, first : first + 4] for first in result.epochs.first_tick]
    assert result.latency.bytes.tolist() == [part.sum() for part in sent]
    assert result.latency.messages.tolist() == [np.count_nonzero(part) for part in sent]


def test_a_wireless_election_counts_broadcasts():
    """All three boards send in round 0; at least the winner sends in rounds 1 and 2."""
    stats = consensus(name="wireless")
    assert 5 <= stats["messages_per_election"]["p50"] <= stats["messages_per_election"]["max"] <= 7
    assert stats["bytes_per_election"] is None


def test_wall_times_end_when_the_last_member_has_answered():
    result = run_with_rounds(4)
    opened_ns = 10**9 + 10**6 * np.arange(500)
    answered_ns = opened_ns[:, None] + [100_000, 300_000, 200_000]
    timed = replace(result._recording, opened_ns=opened_ns, answered_ns=answered_ns)
    latency = election_latency(result.ticks, result.epochs, timed)
    assert set(latency.wall_agreement_ms) == {2.3}
    assert set(latency.wall_decision_ms) == {4.3}


def test_an_overrun_at_the_latch_delays_the_decision():
    stats = consensus("board.knee.clock.overrun_at_s=[0.102, 0.103]")
    assert stats["decision_ms"] == {"p50": 2.0, "p99": 4.0, "max": 4.0}


def test_an_overrun_at_the_latch_does_not_fail_the_election():
    """All boards are enabled before the first decision, and the ankle learns the maximum last."""
    stats = consensus("board.ankle.clock.overrun_at_s=[0.002]")
    assert stats["enabled_1"] == stats["rounds_to_agreement"]["2"] == 5


def test_a_board_that_is_late_when_the_epoch_opens_is_a_member():
    run = recordings.run("paper", SHORT, "election.rounds=4", "board.hip.clock.overrun_at_s=[0.1]")
    elections = epochs(run)
    assert elections.members.all()
    assert (elections.enabled_boards == 1).all()
    assert elections.rounds_to_agreement.tolist() == [2, 3, 2, 2, 2]


def test_a_board_that_is_always_late_prevents_agreement():
    late_s = [tick / 1000 for tick in range(250)]
    run = recordings.run("paper", "run.duration_s=0.25", f"board.ankle.clock.overrun_at_s={late_s}")
    assert RunAnalysis(run).measure("agreed") == 0.0
    assert RunAnalysis(run).measure("decision_max_ms") == float("inf")


def test_the_decision_does_not_wait_for_a_board_that_never_decides():
    late_s = [tick / 1000 for tick in range(100, 250)]
    overruns = f"board.ankle.clock.overrun_at_s={late_s}", "board.hip.clock.overrun_at_s=[0.102]"
    run = recordings.run("paper", "run.duration_s=0.25", *overruns)
    assert decision_ticks(run, epochs(run)).tolist() == [2, 103, 202]


def test_recovery_lasts_until_the_next_correct_decision(tmp_path):
    cut = '{at_s = 0.05, do = "cut", link = "ankle-knee", duration_s = 0.2}'
    run = with_events(tmp_path, cut)
    (heal,) = RunAnalysis(run).summary["heals"]
    assert heal == {
        "links": ["ankle-knee"],
        "tick": 250,
        "correct_election_s": 0.052,
        "recovery_parts_ms": {"wait": 50.0, "agreeing_election": 2.0},
    }
    assert RunAnalysis(run).measure("recovery_ms") == 52.0


def test_recovery_counts_an_election_that_is_open_at_the_heal(tmp_path):
    cut = '{at_s = 0.05, do = "cut", link = "ankle-knee", duration_s = 0.051}'
    assert RunAnalysis(with_events(tmp_path, cut)).measure("recovery_ms") == 1.0


def test_a_plug_does_not_count_the_elections_of_its_successor(tmp_path):
    unplug = '{{at_s = {}, do = "unplug", joint = "knee", duration_s = 0.1}}'.format
    run = with_events(tmp_path, f"{unplug(0.02)}, {unplug(0.15)}")
    plugs = RunAnalysis(run).summary["plugs"]
    assert [plug["first_election_s"] for plug in plugs] == [None, 0.052]


def test_contested_latency_includes_elections_of_one_round(tmp_path):
    run = with_events(tmp_path, '{at_s = 0.05, do = "unplug", joint = "hip"}')
    stats = RunAnalysis(run).summary["consensus"]
    assert stats["contested_latency_ms"] == {"p50": 1.0, "p99": 2.0, "max": 2.0}


def test_a_heal_that_leaves_another_cut_has_no_recovery(tmp_path):
    cut = '{at_s = 0.05, do = "cut", link = "all"}, {at_s = 0.2, do = "heal", link = "knee-hip"}'
    run = with_events(tmp_path, cut)
    assert [heal["correct_election_s"] for heal in RunAnalysis(run).summary["heals"]] == [None]
    assert RunAnalysis(run).measure("recovery_ms") is None


@pytest.mark.parametrize("plug_s", [0.15, 0.289, 0.29, 0.291])
def test_a_plugged_board_counts_from_the_end_of_its_start_up(tmp_path, plug_s):
    events = '{at_s = 0.05, do = "unplug", joint = "knee"}, '
    events += f'{{at_s = {plug_s}, do = "plug", joint = "knee"}}'
    run = with_events(tmp_path, events)
    elections = epochs(run)
    assert (
        elections.members == (run.epoch[elections.first_tick] == elections.number[:, None])
    ).all()
    (plug,) = RunAnalysis(run).summary["plugs"]
    assert plug["correct_election_s"] == plug["first_election_s"] > 0.0


def test_without_elections_no_latency_is_measured():
    analysis = RunAnalysis(recordings.run("paper", SHORT, "election.enabled=false"))
    names = list(MEASURES)
    names = names[names.index("leader_p50_ms") : names.index("failover_ms") + 1]
    assert {analysis.measure(name) for name in names} == {None}
    assert lower_bounds(analysis) is None


def test_only_a_halt_within_its_interval_omits_a_wall_time():
    """Elections begin every 100 ticks, agree after 2 and decide after 4."""
    result = run_with_rounds(4)
    opened_ns = 10**9 + 10**6 * np.arange(500)
    timed = replace(
        result._recording,
        opened_ns=opened_ns,
        answered_ns=opened_ns[:, None] + [1, 2, 3],
        facts=result._recording.facts | {"halts": [0, 102, 203, 304, 405], "paced": True},
    )
    latency = election_latency(result.ticks, result.epochs, timed)
    assert np.flatnonzero(np.isnan(latency.wall_agreement_ms)).tolist() == [1]
    assert np.flatnonzero(np.isnan(latency.wall_decision_ms)).tolist() == [1, 2, 3]
    assert np.isfinite(latency.agreement_ms).all()
    assert plant_waiting(result.ticks, result.epochs, timed) == (1, 3, True)


def test_exported_elections_end_with_their_measures():
    result = run_with_rounds(4)
    (table,) = tables(result._recording, measure_elections=election_columns)["epochs"]
    assert list(table)[-9:-7] == ["hip_enabled", "latency_ms"]
    assert table["latency_ms"].tolist() == [2.0] * 5
    assert table["time_to_leader_ms"].tolist() == [4.0] * 5
    assert table["wall_latency_ms"].tolist() == [None] * 5
    assert table["bytes"].tolist() == result.latency.bytes.tolist()
