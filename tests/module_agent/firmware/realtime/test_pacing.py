"""Pacing: drift-free deadlines, missed periods, and slots on drifting clocks."""

from itertools import pairwise
from random import Random

import pytest

from module_agent.firmware.realtime.pacing import (
    CATCH_UP_MAX,
    Deadlines,
    DuePeriods,
    LoopIteration,
    PeriodicLoop,
    Slots,
)

TICK_NS = 1_000_000
PERIOD_NS = 2_000_000
START_NS = 7_000_000_123


@pytest.mark.slow
def test_a_million_jittery_wake_ups_do_not_drift() -> None:
    random, deadlines = Random(1), Deadlines(start_ns=START_NS, period_ns=PERIOD_NS)
    periods = 0
    for _ in range(1_000_000):
        now_ns = deadlines.next_ns + random.randrange(1_500_000)
        due = deadlines.wake(now_ns)
        assert due is not None
        periods += due.periods
    assert periods == 1_000_000
    assert deadlines.next_ns == START_NS + 1_000_000 * PERIOD_NS


def test_nothing_is_due_early() -> None:
    deadlines = Deadlines(start_ns=START_NS, period_ns=PERIOD_NS)
    assert deadlines.wake(START_NS - 1) is None
    assert deadlines.wake(START_NS) == DuePeriods(1, 0)
    assert deadlines.wake(START_NS + PERIOD_NS - 1) is None
    assert deadlines.wake(START_NS + PERIOD_NS + 5) == DuePeriods(1, 5)


def test_late_wake_up_returns_the_due_periods_and_the_lateness() -> None:
    deadlines = Deadlines(start_ns=START_NS, period_ns=PERIOD_NS)
    assert deadlines.wake(START_NS + 3 * PERIOD_NS + 7) == DuePeriods(4, 3 * PERIOD_NS + 7)
    assert deadlines.next_ns == START_NS + 4 * PERIOD_NS, "the grid stays where it is"


def loop(*, catches_up: bool = False, phase: float = 0.25) -> PeriodicLoop:
    periodic = PeriodicLoop(tick_ns=TICK_NS, ticks_per_period=2, phase=phase, catches_up=catches_up)
    periodic.observe(0, START_NS)
    return periodic


def wake(periodic: PeriodicLoop, late_ns: int = 0) -> LoopIteration:
    assert periodic.next_ns is not None
    iteration = periodic.wake(periodic.next_ns + late_ns)
    assert iteration is not None
    return iteration


def test_the_first_observation_starts_the_loop_at_its_phase() -> None:
    periodic = PeriodicLoop(tick_ns=TICK_NS, ticks_per_period=2, phase=0.75, catches_up=False)
    assert periodic.next_ns is None
    assert periodic.wake(START_NS) is None
    periodic.observe(-9, START_NS)
    assert periodic.next_ns == START_NS - TICK_NS + 1_500_000, (
        "tick -9 is the second one of slot -5"
    )
    assert wake(periodic) == LoopIteration((-5,), 0, 0, 1_500_000)
    assert wake(periodic, 100).slots == (-4,)


def test_missed_periods_are_skipped() -> None:
    periodic = loop()
    wake(periodic)
    assert wake(periodic, 3 * PERIOD_NS + 1) == LoopIteration((4,), 3, 3 * PERIOD_NS + 1, 500_001)
    assert wake(periodic) == LoopIteration((5,), 0, 0, 500_000), "back on the grid at once"


def test_missed_periods_are_caught_up() -> None:
    periodic = loop(catches_up=True)
    wake(periodic)
    assert wake(periodic, 3 * PERIOD_NS + 1) == LoopIteration(
        (1, 2, 3, 4), 0, 3 * PERIOD_NS + 1, 500_001
    )
    assert wake(periodic) == LoopIteration((5,), 0, 0, 500_000)


def test_catching_up_is_limited() -> None:
    periodic = loop(catches_up=True)
    wake(periodic)
    periodic.observe(2000, START_NS + 2000 * TICK_NS)
    iteration = wake(periodic, 1000 * PERIOD_NS)
    assert iteration.slots == tuple(range(1002 - CATCH_UP_MAX, 1002))
    assert iteration.skipped == 1001 - CATCH_UP_MAX


@pytest.mark.parametrize("catches_up", [False, True])
def test_every_period_is_run_or_skipped(catches_up: bool) -> None:
    """For any wake-up delays, every period is accounted for and slots only increase."""
    random, periodic = Random(3), loop(catches_up=catches_up)
    slots: list[int] = []
    skipped, woken_ns = 0, START_NS
    for _ in range(20_000):
        late_ns = round(random.paretovariate(1.2) * 20_000)
        assert periodic.next_ns is not None
        woken_ns = max(periodic.next_ns, woken_ns) + late_ns
        iteration = periodic.wake(woken_ns)
        assert iteration is not None
        assert iteration.slots, "without drift there is nothing to wait for"
        slots += iteration.slots
        skipped += iteration.skipped
        tick = int((woken_ns - START_NS) // TICK_NS)
        periodic.observe(tick, START_NS + tick * TICK_NS)
    assert all(b > a for a, b in pairwise(slots))
    assert periodic.next_ns == START_NS + 500_000 + (len(slots) + skipped) * PERIOD_NS
    assert slots[-1] + 1 == len(slots) + skipped


@pytest.mark.slow
@pytest.mark.parametrize("ppm", [500, -500, 0])
def test_drifting_clock_slips_by_whole_slots(ppm: int) -> None:
    """60 s at 500 ppm is 30 ms, so the loop waits for or skips at most 15 slots of 2 ms."""
    periodic, slots, idle, skipped = loop(phase=0.5), [], 0, 0
    for n in range(30_000):
        local_ns = START_NS + 1_000_000 + n * PERIOD_NS
        plant_ns = round((local_ns - START_NS) / (1 + ppm * 1e-6))
        tick = plant_ns // TICK_NS
        periodic.observe(tick, START_NS + round(tick * TICK_NS * (1 + ppm * 1e-6)))
        iteration = periodic.wake(local_ns)
        assert iteration is not None
        skipped += iteration.skipped
        idle += not iteration.slots
        for slot in iteration.slots:
            assert -0.6 < plant_ns / PERIOD_NS - slot < 1.6
            slots.append(slot)
    gaps = sum(b - a - 1 for a, b in pairwise(slots))
    assert (idle > 0, gaps > 0) == (ppm > 0, ppm < 0)
    assert skipped == gaps
    assert idle + gaps in ({14, 15} if ppm else {0})


def test_slots_follow_a_plant_that_stalls_or_jumps_ahead() -> None:
    slots = Slots()
    assert slots.after(1, 10.3) == 10
    assert slots.after(1, 11.3) == 11
    assert slots.after(1, 11.4) is None, "the plant has not advanced"
    assert slots.after(1, 12.3) == 12
    assert slots.after(1, 40.3) == 40, "the plant has jumped ahead"
    assert slots.after(3, 43.2) == 43


@pytest.mark.parametrize(("periods", "slots"), [(48, (49,)), (51, ()), (500, ())])
def test_only_a_long_jump_needs_a_recent_observation(periods, slots) -> None:
    periodic = loop()
    wake(periodic)
    assert wake(periodic, periods * PERIOD_NS).slots == slots
