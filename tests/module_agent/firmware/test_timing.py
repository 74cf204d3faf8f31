"""Every tick's timestamps are reported once, to the microsecond, in frames that always fit."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.timing import ARRIVALS_MAX, NEVER, BoardTiming
from protocol.process.machine import ResourceUsage
from protocol.wire.frames import FRAME_BYTES_MAX, NO_TICK, decode
from protocol.wire.timing import TickTiming, Timing

PROPERTY = settings(max_examples=150, deadline=None, derandomize=True)
RUN, INCARNATION, CLOCK = 2**32 - 1, 70_000, 2**32 - 1
EFFORT = ResourceUsage(cpu_us=2**40, memory_kb=2**31)
START_NS = 2**62
FIRST_TICK = -10

STEPS = st.one_of(st.integers(0, 10**6), st.sampled_from([10**8, 65 * 10**6, 10**13]))
"""Intervals in nanoseconds. Most are short; the long ones are those of a frozen board."""
WAITED = st.lists(st.none() | STEPS, min_size=5, max_size=5)
TICK = st.tuples(STEPS, STEPS, STEPS, WAITED)
"""A tick's wait, compute and send times, and how long before its start each frame arrived."""


def new_timing(links: int = 2) -> BoardTiming:
    timing = BoardTiming(clock=CLOCK, links=links)
    timing.begin(RUN, INCARNATION)
    return timing


def flat(entry: TickTiming) -> tuple[int, ...]:
    """Return all timestamps of a tick."""
    return (*entry[:3], *entry.arrived_us)


def drain(timing: BoardTiming) -> list[Timing]:
    """Encode and decode all remaining ticks."""
    frames = []
    while timing.ticks:
        payload = timing.frame(EFFORT)
        assert len(payload) <= FRAME_BYTES_MAX
        frames.append(decode(Timing, payload))
    return frames


@PROPERTY
@given(st.lists(TICK, min_size=1, max_size=40), st.integers(-10, 10**6), st.integers(0, 5))
def test_every_tick_is_reported_once_in_order_to_the_microsecond(
    steps: list[tuple[int, int, int, list[int | None]]], first_tick: int, links: int
) -> None:
    timing, stamps, frames, now_ns = new_timing(links), [], [], START_NS
    for tick, (wait, compute, send, leads) in enumerate(steps, start=first_tick):
        started = now_ns + wait
        decided = started + compute
        now_ns = decided + send
        arrivals = [NEVER if ns is None else started - ns for ns in leads[:links]]
        for link, arrived in enumerate(arrivals):
            if arrived != NEVER:
                timing.arrived(link, tick - 1, arrived)
        stamps.append((started, decided, now_ns, *arrivals))
        if timing.ticked(tick, started, decided, now_ns):
            frames.append(decode(Timing, timing.frame(EFFORT)))
            assert len(timing.ticks) < timing.ticks_max
    frames += drain(timing)
    tick = first_tick
    for frame in frames:
        assert frame[:2] == (RUN, INCARNATION)
        assert frame[4:7] == (CLOCK, *EFFORT)
        assert frame.tick == tick, "without gaps"
        assert min(us for entry in frame.ticks for us in flat(entry) if us != NEVER) == 0
        for entry in frame.ticks:
            for us, ns in zip(flat(entry), stamps[tick - first_tick], strict=True):
                assert us == (NEVER if ns == NEVER else (ns - frame.base_ns) // 1000)
            tick += 1
    assert tick == first_tick + len(steps)


def test_closely_spaced_ticks_share_a_frame() -> None:
    """A frame costs as much as many ticks, so a normal run must need few frames."""
    timing = new_timing()
    for n in range(timing.ticks_max):
        start_ns = START_NS + n * 5_000_000
        timing.arrived(0, n - 1, start_ns - 100_000)
        due = timing.ticked(n, start_ns, start_ns + 60_000, start_ns + 90_000)
        assert due == (n == timing.ticks_max - 1)
    (frame,) = drain(timing)
    assert frame.base_ns == START_NS - 100_000
    assert frame.ticks[1] == TickTiming(5100, 5160, 5190, (5000, NEVER))


def test_arrival_time_is_that_of_the_first_copy() -> None:
    timing = new_timing()
    timing.arrived(1, 6, START_NS)
    timing.arrived(1, 7, START_NS + 2000)  # Early; it belongs to the next tick.
    timing.arrived(1, 6, START_NS + 4000)
    timing.ticked(7, START_NS + 5000, START_NS + 6000, START_NS + 7000)
    timing.ticked(8, START_NS + 8000, START_NS + 9000, START_NS + 10_000)
    (frame,) = drain(timing)
    assert [entry.arrived_us for entry in frame.ticks] == [(NEVER, 0), (NEVER, 2)]


@pytest.mark.parametrize("junk", [NO_TICK, FIRST_TICK])
def test_arrivals_of_unused_frames_are_dropped(junk: int) -> None:
    """These are rejected, repeated or pre-admission frames. The newest is never dropped."""
    timing = new_timing()
    for n in range(100):
        timing.arrived(0, junk, START_NS)
        timing.arrived(0, junk + n, START_NS)
        assert len(timing.arrivals[0]) <= ARRIVALS_MAX
    timing.arrived(0, 200, START_NS)
    timing.ticked(201, START_NS, START_NS, START_NS)
    assert timing.ticks[-1][3] == START_NS


def test_readmission_clears_the_timestamps() -> None:
    timing = new_timing()
    timing.arrived(0, 4, START_NS)
    timing.ticked(4, START_NS, START_NS, START_NS)
    timing.begin(RUN, INCARNATION + 1)
    assert drain(timing) == []
    timing.ticked(5, START_NS, START_NS, START_NS)
    (frame,) = drain(timing)
    assert (frame.incarnation, frame.tick) == (INCARNATION + 1, 5)
    assert frame.ticks[0].arrived_us == (NEVER, NEVER)
