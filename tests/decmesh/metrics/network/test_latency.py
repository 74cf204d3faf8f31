from dataclasses import replace

import numpy as np
import pytest

from decmesh.metrics.network.latency import (
    between_ns,
    decisions_ns,
    gaps_ns,
    spread,
    ticks_ns,
    transit_times_ns,
    waits,
)
from decmesh.metrics.network.plugs import plug_timings
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import Trajectory
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh import recordings
from tests.decmesh.recordings import recording, run


@pytest.fixture(scope="module")
def hotplug() -> Trajectory:
    return run("hotplug")


@pytest.mark.parametrize("size", [2, 3, 10, 101, 5000])
def test_percentiles_use_the_nearest_rank(size: int) -> None:
    values = np.random.default_rng(size).integers(0, 60, size).astype(np.float64)
    distribution = spread(np.concatenate([values, [np.nan, np.nan]]))
    assert distribution is not None
    assert (distribution.samples, distribution.maximum) == (size, max(values))
    for percent, value in zip((50, 90, 99), distribution[1:4], strict=True):
        assert value in values
        assert 100 * (values <= value).sum() >= percent * size
        assert 100 * (values < value).sum() < percent * size


def test_nan_values_are_excluded() -> None:
    assert spread(np.array([np.nan, np.nan])) is None
    assert spread(np.array([])) is None
    assert spread(np.array([3.0, np.nan])) == (1, 3.0, 3.0, 3.0, 3.0)


@pytest.mark.slow
def test_decision_time_runs_from_epoch_start_until_the_latch_is_computed(
    hotplug: Trajectory,
) -> None:
    recorded, elections = recording(hotplug), epochs(hotplug)
    assert elections is not None
    elapsed_ns = decisions_ns(recorded, elections)
    for row, (first, latch) in enumerate(
        zip(elections.first_tick, elections.latch_tick, strict=True)
    ):
        for board in range(3):
            if elections.members[row, board]:
                expected = recorded.decided_ns[latch, board] - recorded.opened_ns[first]
                assert elapsed_ns[row, board] == expected
            else:
                assert np.isnan(elapsed_ns[row, board])
    assert not elections.members.all()


@pytest.mark.slow
def test_timestamps_of_different_clocks_are_not_subtracted(hotplug: Trajectory) -> None:
    shared, elections = recording(hotplug), epochs(hotplug)
    assert elections is not None
    separate = replace(
        shared,
        clocks_shared=False,
        decided_ns=shared.decided_ns + 10**15,
        all_sent_ns=shared.all_sent_ns,
    )
    elapsed_ns = decisions_ns(separate, elections)
    expected_ns = (
        shared.answered_ns[elections.latch_tick] - shared.opened_ns[elections.first_tick, None]
    )
    assert np.array_equal(elapsed_ns[elections.members], expected_ns[elections.members])


@pytest.mark.slow
def test_an_in_process_run_has_no_wall_times(hotplug: Trajectory) -> None:
    recorded, elections = recording(hotplug, timed=False), epochs(hotplug)
    assert elections is not None
    for values in (decisions_ns(recorded, elections), ticks_ns(recorded), gaps_ns(recorded)):
        assert spread(values) is None
    assert all(spread(transit_times_ns(link)) is None for link in recorded.links.values())
    assert waits(recorded).ticks == 0


@pytest.mark.slow
def test_waits_identify_the_last_board_and_its_lag(hotplug: Trajectory) -> None:
    recorded = recording(hotplug)
    counts = waits(recorded)
    assert counts.ticks == hotplug.ticks == counts.last.sum()
    for tick in (0, 1, 3500, 9999):
        answered = sorted(recorded.answered_ns[tick][recorded.answered_ns[tick] > 0])
        assert recorded.answered_ns[tick, counts.last_board[tick]] == answered[-1]
        assert counts.lag_ns[tick] == answered[-1] - answered[-2]
    assert 2 not in counts.last_board[3000:5000]  # The hip's board is unplugged.


@pytest.mark.slow
def test_tick_duration_and_gap_add_up_to_the_tick_interval(hotplug: Trajectory) -> None:
    recorded = recording(hotplug)
    assert np.array_equal(ticks_ns(recorded)[:-1] + gaps_ns(recorded), np.diff(recorded.opened_ns))


def test_one_unknown_timestamp_gives_no_latency() -> None:
    times_ns = between_ns(np.array([0, 5, 5]), np.array([9, 0, 9]))
    np.testing.assert_array_equal(times_ns, [np.nan, np.nan, 4])


def test_a_single_board_is_always_last_and_has_no_lag() -> None:
    run = recordings.run("chain", "body.modules=1", "socket=[]", "run.duration_s=0.01")
    counts = waits(recordings.recording(run))
    assert (counts.last.tolist(), np.isnan(counts.lag_ns).all()) == ([10], True)


def test_failed_elections_give_an_in_process_run_no_wall_latency() -> None:
    run = RunAnalysis(recordings.run("lossy", "run.duration_s=1"))
    assert run.failed_elections
    assert run.required_value("wall_latency_p99_ms") is None


def test_a_board_that_never_drove_does_not_get_the_time_of_its_successor() -> None:
    outages = (f"{{at_s={t}, do='unplug', joint='hip', duration_s=0.01}}" for t in (0.1, 0.115))
    run = recordings.run("paper", "run.duration_s=0.2", f"event=[{', '.join(outages)}]")
    for part in (run, run.rows(slice(50, 200))):
        assert [plug.first_torque_s is None for plug in plug_timings(part, None)] == [True, False]
