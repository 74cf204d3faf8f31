"""Imperfect board clocks: age of readings, late ticks and start-up time."""

from itertools import pairwise

import pytest

from protocol.robot.clocks import Clock
from protocol.robot.hardware import STEADY, ClockSpec

TICK_S = 1e-3
SEEDS = range(20)


def clock(seed: int = 1, board: int = 0, **spec: object) -> Clock:
    return Clock(ClockSpec(**spec), seed=seed, board=board, tick_s=TICK_S)  # type: ignore[arg-type]


def late_ticks(board_clock: Clock, ticks: int) -> list[int]:
    return [tick for tick in range(-50, ticks) if board_clock.late(tick)]


def test_steady_clock_matches_the_plant() -> None:
    steady = clock()
    assert ClockSpec() == STEADY
    assert late_ticks(steady, 5000) == []
    assert {steady.age_ticks(tick) for tick in range(-10, 1000)} == {0.0}
    assert steady.start_up_ticks(7) == 0


@pytest.mark.parametrize("ppm", [-500.0, -1000.0, -10_000.0])
def test_slow_clock_loses_ticks_at_its_skew_rate(ppm: float) -> None:
    """Late ticks are evenly spaced, with a seeded phase, and never in the warm-up."""
    interval = round(-1e6 / ppm)
    firsts = set()
    for seed in SEEDS:
        lost = late_ticks(clock(seed, skew_ppm=ppm), 10 * interval)
        assert all(abs(b - a - interval) <= 1 for a, b in pairwise(lost))
        assert len(lost) in {9, 10, 11}
        assert lost[0] >= 0
        firsts.add(lost[0])
    assert len(firsts) > len(SEEDS) // 2


def test_a_fast_clock_is_never_late() -> None:
    for seed in SEEDS:
        assert late_ticks(clock(seed, skew_ppm=10_000.0), 2000) == []


@pytest.mark.parametrize("ppm", [-5000.0, 5000.0])
def test_readings_drift_through_a_whole_tick(ppm: float) -> None:
    ages = [clock(skew_ppm=ppm).age_ticks(tick) for tick in range(1000)]
    assert all(0.0 <= age < 1.0 for age in ages)
    steps = [b - a for a, b in pairwise(ages)]
    slow = [step for step in steps if abs(step) < 0.5]
    assert all(abs(step - ppm * 1e-6) < 1e-9 for step in slow)
    assert len(steps) - len(slow) in {4, 5, 6}, "the age wraps around"
    assert max(ages) - min(ages) > 0.99


def test_jitter_is_uniform_and_bounded() -> None:
    ages = [clock(jitter_s=0.3 * TICK_S).age_ticks(tick) for tick in range(4000)]
    assert all(0.0 <= age < 0.3 for age in ages)
    assert abs(sum(ages) / len(ages) - 0.15) < 0.005
    assert len(set(ages)) == len(ages)


def test_board_is_late_in_its_overrun_ticks() -> None:
    assert late_ticks(clock(overrun_ticks=(3, 100)), 200) == [3, 100]


def test_start_up_time_covers_its_jitter_range() -> None:
    board = clock(start_up_ticks=100, start_up_jitter_ticks=10)
    durations = {board.start_up_ticks(tick) for tick in range(1000)}
    assert durations == set(range(100, 111))


def test_clock_is_determined_by_seed_and_board() -> None:
    def ages(seed: int, board: int) -> list[float]:
        board_clock = clock(seed, board, skew_ppm=-700.0, jitter_s=1e-4)
        return [board_clock.age_ticks(tick) for tick in range(50)]

    assert ages(1, 0) == ages(1, 0)
    assert ages(1, 0) != ages(2, 0)
    assert ages(1, 0) != ages(1, 1)
