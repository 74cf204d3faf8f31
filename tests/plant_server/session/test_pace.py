"""Pacing against a simulated wall clock."""

import math
from random import Random

import pytest

from plant_server.session.pace import SLIP_S, Pace

TICK_S = 0.001


class WallClock:
    """A simulated wall clock, with oversleeping and busy times set by the test."""

    def __init__(self) -> None:
        self.now_s = 1234.5

    def run_tick(
        self, pace: Pace, tick: int, *, oversleeps_s: float = 0.0, busy_s: float = 0.0
    ) -> float:
        """Wait for a tick and run it; return the time at which it was opened."""
        while (wait_s := pace.wait_s(tick, self.now_s)) > 0.0:
            self.now_s += wait_s + oversleeps_s
        opened_s = self.now_s
        self.now_s += busy_s
        return opened_s


@pytest.mark.slow
@pytest.mark.parametrize("pace", [1.0, 0.25, 3.0])
def test_lateness_does_not_accumulate(pace: float) -> None:
    """Even if every sleep overshoots, the last tick opens on schedule."""
    wall, rng, schedule = WallClock(), Random(1), Pace(tick_s=TICK_S, pace=pace)
    started_s = wall.run_tick(schedule, -10)
    for tick in range(-9, 100_000):
        opened_s = wall.run_tick(schedule, tick, oversleeps_s=rng.uniform(0.0, 2e-4), busy_s=1e-4)
    assert 0.0 <= opened_s - started_s - (tick + 10) * TICK_S / pace < 2.1e-4
    assert schedule.slipped_s == 0.0


def test_a_slightly_late_run_catches_up() -> None:
    wall, pace = WallClock(), Pace(tick_s=TICK_S)
    started_s = wall.run_tick(pace, 0, busy_s=0.05)
    late = [wall.run_tick(pace, tick) for tick in range(1, 51)]
    assert late[:49] == [started_s + 0.05] * 49, "no wait before it has caught up"
    assert wall.run_tick(pace, 60) == pytest.approx(started_s + 0.06, abs=1e-9)
    assert pace.slipped_s == 0.0
    assert pace.behind_s_max == pytest.approx(0.049)


def test_a_very_late_run_slips_and_reports_the_lost_time() -> None:
    wall, pace = WallClock(), Pace(tick_s=TICK_S)
    wall.run_tick(pace, 0, busy_s=30.0)
    resumed_s = wall.run_tick(pace, 1)
    assert wall.run_tick(pace, 2) == pytest.approx(resumed_s + TICK_S), "no catching up"
    assert pace.slipped_s == pace.behind_s_max == pytest.approx(30.0 - TICK_S)


def test_a_paused_run_resumes_without_catching_up() -> None:
    wall, pace = WallClock(), Pace(tick_s=TICK_S, held_at_tick=5)
    for tick in range(5):
        wall.run_tick(pace, tick)
    assert pace.wait_s(5, wall.now_s) == math.inf
    wall.now_s += 1000.0
    pace.held_at_tick = None
    resumed_s = wall.run_tick(pace, 5)
    assert resumed_s == wall.now_s
    assert wall.run_tick(pace, 6) == pytest.approx(resumed_s + TICK_S)
    assert pace.slipped_s == 0.0


def test_an_unpaced_run_can_be_given_a_pace() -> None:
    wall, pace = WallClock(), Pace(tick_s=TICK_S, pace=None)
    assert [wall.run_tick(pace, tick) for tick in range(9)] == [wall.now_s] * 9
    pace.change(0.1)
    began_s = wall.run_tick(pace, 9)
    assert wall.run_tick(pace, 12) == pytest.approx(began_s + 30 * TICK_S)


def test_a_host_at_half_speed_slips_by_half_the_wall_time() -> None:
    wall, pace = WallClock(), Pace(tick_s=TICK_S)
    for tick in range(10_000):
        wall.run_tick(pace, tick, busy_s=2 * TICK_S)
    assert pace.slipped_s == pytest.approx(10.0, abs=SLIP_S + TICK_S)
