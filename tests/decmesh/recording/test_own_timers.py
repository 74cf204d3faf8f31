"""The elections of boards with their own timers, against a recount of the per-tick reports."""

from collections import defaultdict
from dataclasses import fields
from random import Random

import numpy as np
import pytest

from decmesh.metrics.network.election_columns import election_columns
from decmesh.metrics.network.latency import decisions_ns
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.epochs import epochs
from decmesh.recording.own_timers import epoch_starts
from tests.decmesh import recordings

ROUNDS, NEIGHBOURS = 6, (1, 2, 1)
LATE = "board.knee.clock.offset_ms=60", "board.hip.clock.offset_ms=60"
"""With gossip, the knee opens each epoch one tick after the ankle, and the hip two."""
REBOOT = 'event=[{at_s=0.25, do="unplug", joint="all", duration_s=0.1}]'


def run_of(*settings, timer="gossip"):
    common = "run.duration_s=0.75", f"election.rounds={ROUNDS}", "unattended.how=braked"
    return recordings.run("paper", *common, f"election.timer={timer}", *settings)


def recount(run):
    """Group the reports by their epoch number, which is unique while no board reboots."""
    reports = defaultdict(list)
    for tick, board in np.argwhere(run.epoch >= 0).tolist():
        vote = run.urgency[tick, board], run.candidate[tick, board]
        reports[run.epoch[tick, board]].append((tick, board, run.round[tick, board], vote))
    for own in reports.values():
        first, best = own[0][0], max(vote for *_, vote in own)
        latches = {board: tick for tick, board, round_, _ in own[::-1] if round_ == ROUNDS}
        knew = {board: (tick, round_) for tick, board, round_, vote in own[::-1] if vote == best}
        agreed = len(knew) == len(NEIGHBOURS)
        yield (
            first,
            max(latches.values()) - first,
            max(tick for tick, _ in knew.values()) - first if agreed else np.nan,
            max(round_ for _, round_ in knew.values()) if agreed else -1,
            sum(run.enabled[tick, board] for board, tick in latches.items()),
            sum(NEIGHBOURS[board] for _, board, round_, _ in own if round_ < ROUNDS),
        )


@pytest.mark.parametrize("timer", ["free", "gossip"])
@pytest.mark.parametrize("seed", range(4))
def test_the_figures_equal_a_recount(seed, timer):
    random = Random(seed)
    clocks = (
        f"board.{joint}.clock.{key}={random.randint(low, high)}"
        for joint in ("ankle", "knee", "hip")
        for key, low, high in (("offset_ms", 0, 6), ("skew_ppm", -10_000, 10_000))
    )
    run = run_of(*clocks, f"run.seed={seed}", f"link.loss={0.2 * seed:g}", timer=timer)
    metrics = RunMetrics(run)
    held, latency = metrics.epochs, metrics.latency
    times = held.first_tick, latency.decision_ms, latency.agreement_ms
    counts = held.agreed_after, held.enabled_boards, latency.messages
    assert len(held.number) == 8
    np.testing.assert_array_equal(np.transpose([*times, *counts]), list(recount(run)))


def test_repeated_numbers_keep_their_own_figures():
    run = run_of(*LATE, REBOOT)
    metrics, table = RunMetrics(run), election_columns(recordings.recording(run))
    assert metrics.epochs.number.tolist() == [0, 1, 2, 0, 1, 2]
    assert table["messages"].tolist() == [ROUNDS * sum(NEIGHBOURS)] * 6
    assert table["time_to_leader_ms"].tolist() == table["decision_ms"].tolist()
    assert metrics.time_to_leader.time_ms.max() == metrics.epochs.latch_tick[3] - 300


@pytest.mark.parametrize("rows", [100, 201, 450])
def test_the_size_of_the_blocks_changes_nothing(monkeypatch, rows):
    run = run_of(*LATE, REBOOT)
    whole = RunMetrics(run)
    expected = whole.epochs, whole.latency
    for module in ("tabular.columns", "recording.epochs", "metrics.network.election_latency"):
        monkeypatch.setattr(f"decmesh.{module}.BLOCK_ROWS", rows)
    parts = RunMetrics(run)
    for ours, theirs in zip((parts.epochs, parts.latency), expected, strict=True):
        for field in fields(ours):
            np.testing.assert_array_equal(getattr(ours, field.name), getattr(theirs, field.name))


@pytest.mark.parametrize(
    ("first", "end", "openings"),
    [(100, 309, [100, 200, 300]), (101, 308, [200]), (120, 180, []), (0, 0, [])],
)
def test_a_time_range_has_only_whole_elections(first, end, openings):
    assert epochs(run_of(*LATE).rows(slice(first, end))).first_tick.tolist() == openings


def test_a_recovery_ends_with_the_last_boards_decision():
    run = run_of(*LATE, 'event=[{at_s=0.206, do="cut", link="knee-hip", duration_s=0.001}]')
    assert [heal.correct_election_s for heal in RunMetrics(run).heals] == [0.001]


def test_the_first_of_two_winners_ends_no_fail_over():
    unplug = 'event=[{at_s=0.05, do="unplug", joint="knee"}]'
    run = run_of(*LATE, "board.knee.initial_deg=30", "run.duration_s=0.15", unplug)
    assert run.enabled[[106, 108]].tolist() == [[1, 0, 0], [1, 0, 1]]
    assert RunMetrics(run).failovers == [(1, 50, None)]


def test_the_wall_time_of_a_decision_ends_at_the_boards_own_latch():
    recording = recordings.recording(run_of(*LATE))
    times_ns = recording.decided_ns if recording.clocks_shared else recording.answered_ns
    expected_ns = times_ns[[106, 107, 108], [0, 1, 2]] - recording.opened_ns[100]
    assert decisions_ns(recording, recording.epochs)[1].tolist() == expected_ns.tolist()


@pytest.mark.parametrize(
    ("first", "openings", "starts"),
    [
        (0, [2, 103, 204, 305], [2, 103, 204, 305]),
        (120, [200, 300], [200, 300]),
        (0, [100, 301], [0, 100, 200, 301]),
    ],
    ids=["slow timers", "time range", "outages"],
)
def test_only_a_period_without_an_election_is_a_missed_epoch(first, openings, starts):
    run = run_of(*LATE).rows(slice(first, 350))
    assert epoch_starts(run, np.array(openings)).tolist() == starts
