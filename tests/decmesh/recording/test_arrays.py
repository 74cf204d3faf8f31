"""The arrays of a recording hold each value at the row of its tick."""

from functools import cache

import numpy as np
import pytest

from decmesh.recording.arrays import NOT_CONSUMED, Recording
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.trajectory import trajectory
from protocol.robot.structure import in_line
from protocol.wire.timing import TickTiming, Timing
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import FACTS, bad_link, opened_ns, spool, timed


@cache
def faulty_recording() -> Recording:
    return read_back(timed(spool("storm")))


@pytest.mark.slow
def test_the_trajectory_is_that_of_the_records() -> None:
    records = spool("storm")
    assert records.outcome is not None
    expected = trajectory(records.scenario, records.ticks, records.outcome)
    assert faulty_recording().trajectory.state_sha256 == expected.state_sha256
    assert faulty_recording().trajectory.ticks == 500


@pytest.mark.slow
def test_wall_times_are_stored_at_their_ticks() -> None:
    """`timed` places each timestamp at a fixed offset from the opening of its tick."""
    recording, records = faulty_recording(), spool("storm")
    opened = np.array([opened_ns(tick) for tick in range(500)])
    assert np.array_equal(recording.opened_ns, opened)
    assert np.array_equal(recording.closed_ns, opened + 600_000)
    answered = np.array([[bool(answer) for answer in r.answers] for r in records.ticks[10:]])
    assert np.array_equal(recording.answered_ns > 0, answered)
    assert np.array_equal(recording.taken_up_ns, opened[:, None] + [100_000] * 3)
    assert np.array_equal(recording.decided_ns, opened[:, None] + [200_000] * 3)
    assert np.array_equal(recording.all_sent_ns, opened[:, None] + [300_000] * 3)


def test_arrival_times_are_indexed_by_the_sending_tick() -> None:
    """The first neighbour's frame arrives 10 us after the start of the next tick."""
    recording = faulty_recording()
    for sender, receiver in [(1, 0), (0, 1), (1, 2)]:
        frames = recording.links[sender, receiver]
        assert np.array_equal(frames.sent_ns, recording.decided_ns[:, sender])
        assert np.array_equal(frames.arrived_ns[:-1], recording.opened_ns[1:] + 10_000)
        assert frames.arrived_ns[-1] == 0
    assert not recording.links[2, 1].arrived_ns.any(), (
        "only the first neighbour's arrivals are reported"
    )


@pytest.mark.slow
def test_times_without_a_report_are_zero() -> None:
    records = timed(spool())
    recording = read_back(
        records._replace(reports=[t for t in records.timings if t[0] != 1 or t[1].tick < 50])
    )
    reported = (recording.all_sent_ns[:, 1] > 0).tolist()
    last = reported.index(False)
    assert 40 < last < 70
    assert not any(reported[last:])
    assert recording.all_sent_ns[:, [0, 2]].all()


@pytest.mark.slow
def test_times_of_ticks_outside_the_run_are_ignored() -> None:
    """An external board may report any tick."""
    timings = [
        Timing(1, 1, tick, 2**62, 7, 0, 0, (TickTiming(0, 2**62, 5, (-1, 2**62)),) * 40)
        for tick in (-(2**31), -5, 280, 2**31 - 1)
    ]
    records = timed(spool())
    recording = read_back(records._replace(reports=[(0, timing) for timing in timings]))
    assert np.flatnonzero(recording.taken_up_ns[:, 0]).tolist() == [*range(35), *range(280, 300)]


@pytest.mark.slow
def test_in_process_run_has_delivery_statuses_but_no_wall_times() -> None:
    recording = read_back(spool("storm"))
    for times in (
        recording.opened_ns,
        recording.answered_ns,
        recording.closed_ns,
        recording.all_sent_ns,
    ):
        assert not times.any()
    assert not recording.clocks_shared
    assert recording.processes == {}
    for link, frames in recording.links.items():
        assert np.array_equal(frames.delivery, faulty_recording().links[link].delivery)


@pytest.mark.slow
def test_link_history_has_statuses_sizes_and_rejections() -> None:
    recording = read_back(bad_link(corrupt=0.5))
    frames = recording.links[1, 2]
    assert set(frames.delivery.tolist()) == {
        DeliveryStatus.HEARD,
        DeliveryStatus.CORRUPT,
        DeliveryStatus.PENDING,
    }
    consumed = frames.delivery == DeliveryStatus.HEARD
    assert np.array_equal(
        frames.consumed_tick, np.where(consumed, np.arange(300) + 1, NOT_CONSUMED)
    )
    assert frames.rejected == {"corrupt": int((frames.delivery == DeliveryStatus.CORRUPT).sum())}
    assert frames.sent.all()
    assert 140 * 300 < frames.bytes_sent < 160 * 300
    assert set(recording.links) == {(a, b) for a in range(3) for b in in_line(3).adjacency[a]}


@pytest.mark.slow
def test_a_joint_without_a_board_sends_nothing() -> None:
    frames = read_back(spool("hotplug")).links[2, 1]
    assert np.flatnonzero(~frames.sent).tolist() == list(range(100, 200))
    assert not frames.frame_bytes[100:200].any()
    assert frames.frame_bytes[200:].all()


@pytest.mark.slow
def test_resource_usage_is_reported_per_process() -> None:
    """A joint with two successive boards has their total time and the larger peak memory."""
    records = timed(spool())
    recording = read_back(records)
    assert recording.clocks_shared
    assert recording.processes["plant"] == (FACTS["cpu_s"], 2.0)
    assert recording.processes["hip"] == (0.314, 30_722 / 1024)
    second = records.timings[-1][1]._replace(incarnation=2, cpu_us=1_000_000, memory_kb=1024)
    again = read_back(records._replace(reports=[*records.timings, (2, second)]))
    assert again.processes["hip"] == (1.314, 30_722 / 1024)
    twin = read_back(spool()._replace(facts={"mode": "twin", "cpu_s": 2.0, "memory_kb": 1024}))
    assert twin.processes == {"twin": (2.0, 1.0)}


@pytest.mark.slow
def test_clocks_are_shared_only_if_all_are_known_and_equal() -> None:
    records = timed(spool())
    board, last = records.timings[-1]
    for clock in (0, 8):
        other = (board, last._replace(clock=clock))
        assert not read_back(records._replace(reports=[*records.timings[:-1], other])).clocks_shared
    assert not read_back(records._replace(facts={**FACTS, "clock": 0})).clocks_shared
