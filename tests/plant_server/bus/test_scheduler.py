"""The scheduler against response-time analysis, and that analysis against pyCPA."""

import random
from itertools import pairwise

import pytest

from plant_server.bus.frame_times import fragment_times_ns, frame_time_ns
from plant_server.bus.response_times import Stream, response_times_ns
from plant_server.bus.scheduler import BusFrame, BusScheduler, schedule
from protocol.robot.bus import bus_settings

MS = 1_000_000


def worst_delays_ns(bus, sizes, periods_ns, offsets_ns, until_ns):
    links = {(i, 99): size for i, size in enumerate(sizes)}
    frames = [
        BusFrame(i, 99, size, ready_ns)
        for i, size in enumerate(sizes)
        for ready_ns in range(offsets_ns[i], until_ns, periods_ns[i])
    ]
    worst = [0] * len(sizes)
    for frame, arrived_ns in schedule(bus, links, frames, tick_ns=MS):
        worst[frame.sender] = max(worst[frame.sender], arrived_ns - frame.ready_ns)
    return worst


def test_the_second_instance_of_a_message_can_be_the_slowest():
    """Three 1 ms messages: examining only the first instance of the last would give 3 ms."""
    bus, periods_ns = bus_settings("can", bit_rate=125_000), [2_500_000, 3_500_000, 3_500_000]
    assert frame_time_ns(bus, 7) == MS
    streams = [Stream(period_ns, (MS,)) for period_ns in periods_ns]
    assert response_times_ns(streams) == [2 * MS, 3 * MS, 3_500_000]
    assert worst_delays_ns(bus, [7] * 3, periods_ns, [0] * 3, 35 * MS)[2] == 3_500_000


@pytest.mark.parametrize(
    ("periods", "costs", "expected"),
    [
        ([2500, 3500, 3500], [1000, 1000, 1000], [2000, 3000, 3500]),
        ([840, 420, 1390, 350, 1070], [55, 75, 85, 135, 65], [190, 265, 350, 415, 625]),
        ([450, 1150, 310, 1170, 1450], [125, 75, 125, 115, 135], [260, 335, 460, 950, 950]),
        ([300, 310, 1350, 1080, 540], [85, 55, 135, 65, 65], [220, 275, 340, 545, 545]),
    ],
)
def test_response_times_match_pycpa(periods, costs, expected):
    """Computed with `SPNPScheduler(cycle_time=1)` of pyCPA 1.2 (github.com/IDA-TUBS/pycpa)."""
    streams = [Stream(period, (cost,)) for period, cost in zip(periods, costs, strict=True)]
    assert response_times_ns(streams) == expected


@pytest.mark.parametrize("seed", range(30))
def test_delays_reach_the_analytic_bound_and_never_exceed_it(seed):
    rng = random.Random(seed)
    bus = bus_settings(rng.choice(["can", "can-fd"]), queue_frames=8)
    sizes = [rng.randint(1, 100) for _ in range(4)]
    periods_ns = [int(frame_time_ns(bus, size) * rng.uniform(4.1, 7)) for size in sizes]
    periods_ns = [max(period_ns, max(periods_ns) // 4) for period_ns in periods_ns]
    times_ns = [fragment_times_ns(bus, size) for size in sizes]
    bounds = response_times_ns(list(map(Stream, periods_ns, times_ns)))
    until_ns = 20 * max(periods_ns)
    offsets_ns = [rng.randrange(period_ns) for period_ns in periods_ns]
    delays = worst_delays_ns(bus, sizes, periods_ns, offsets_ns, until_ns)
    assert all(delay <= bound for delay, bound in zip(delays, bounds, strict=True))
    assert worst_delays_ns(bus, sizes, periods_ns, [0] * 4, until_ns)[-1] == bounds[-1]
    # The first stream's critical instant: the longest lower fragment started 1 ns earlier.
    offsets_ns = [1] * 4
    offsets_ns[max((1, 2, 3), key=lambda i: times_ns[i][0])] = 0
    assert worst_delays_ns(bus, sizes, periods_ns, offsets_ns, until_ns)[0] == bounds[0] - 1


def test_an_overloaded_level_has_no_bound():
    assert response_times_ns([Stream(10, (6,)), Stream(10, (4,))]) == [10, None]


def test_a_full_queue_drops_its_oldest_waiting_frame():
    frames = [BusFrame(0, 1, 64, ready_ns) for ready_ns in range(4)]
    arrivals = dict(schedule(bus_settings("can", queue_frames=2), {(0, 1): 64}, frames, tick_ns=MS))
    assert [arrivals[frame] is not None for frame in frames] == [True, False, True, True]


def test_uart_links_do_not_compete():
    bus, links = bus_settings("uart"), {(0, 1): 64, (1, 0): 64}
    deliveries = schedule(bus, links, [BusFrame(*link, 64, 0) for link in links], tick_ns=MS)
    assert [delivery.arrived_ns for delivery in deliveries] == [220_000] * 2


def test_an_unused_slot_stays_empty_and_an_oversized_frame_is_dropped():
    bus, links = bus_settings("rs485", bit_rate=1_000_000), {(0, 1): 64, (1, 0): 64}
    frames = [BusFrame(1, 0, 6, 0), BusFrame(1, 0, 6, MS), BusFrame(0, 1, 65, 2 * MS)]
    arrivals = dict(schedule(bus, links, frames, tick_ns=MS))
    assert [arrivals[frame] for frame in frames] == [780_000, 2 * MS + 780_000, None]


@pytest.mark.parametrize("kind", ["can", "can-fd", "rs485"])
def test_background_takes_its_share_and_transmissions_never_overlap(kind):
    links = {(0, 1): 60, (1, 0): 30}
    scheduler, sent = BusScheduler(bus_settings(kind, background_load=0.3), links, tick_ns=MS), []
    for tick in range(200):
        for link, size in links.items():
            scheduler.submit(BusFrame(*link, size, tick * MS))
        sent += scheduler.run_until((tick + 1) * MS).transmissions
    assert all(item.end_ns <= following.start_ns for item, following in pairwise(sorted(sent)))
    background_ns = sum(item.end_ns - item.start_ns for item in sent if item.frame is None)
    assert background_ns / (200 * MS) == pytest.approx(0.3, abs=0.005)


def test_discarding_frees_the_bus_after_the_current_fragment():
    scheduler = BusScheduler(bus_settings("can"), {(0, 1): 64, (1, 0): 8}, tick_ns=MS)
    long, short = BusFrame(0, 1, 64, 0), BusFrame(1, 0, 8, 0)
    scheduler.submit(long)
    scheduler.submit(short)
    scheduler.run_until(1)
    assert scheduler.discard((0, 1)) == [long]
    assert scheduler.run_until(MS).deliveries == [(short, 270_000)]
