"""A board's estimate of the plant's clock under lost and late observations and clock drift."""

from random import Random

import pytest

from module_agent.firmware.realtime.plant_clock import LATE_NS, PlantClock

TICK_NS = 1_000_000
EPOCH_TICKS = 100
LATENCY_NS = 200_000
BOOTED_NS = 5_000_000_000_000


class LocalClock:
    """A board's clock, with an offset and a rate error."""

    def __init__(self, ppm: float) -> None:
        self.ppm = ppm

    def at(self, plant_ns: int) -> int:
        return BOOTED_NS + plant_ns + round(plant_ns * self.ppm * 1e-6)


def estimate_errors(
    ppm: float, *, seconds: int = 30, loss: float = 0.0, seed: int = 1
) -> list[float]:
    """Return the estimate's error in each tick, in ticks. The latency is at least 0.2 ms."""
    random, local, clock = Random(seed), LocalClock(ppm), PlantClock(tick_ns=TICK_NS)
    errors, silent_until = [], 0
    clock.observe(0, local.at(LATENCY_NS))
    for tick in range(1, seconds * 1000):
        if random.random() < 0.0005:
            silent_until = tick + random.randrange(1000)  # An outage of the plant or the network.
        if tick >= silent_until and random.random() >= loss:
            late_ns = LATENCY_NS + round(random.expovariate(1 / 300_000))
            clock.observe(tick, local.at(tick * TICK_NS + late_ns))
        errors.append(clock.tick_at(local.at(tick * TICK_NS + 900_000)) - tick - 0.9)
    return errors


@pytest.mark.slow
@pytest.mark.parametrize("ppm", [0.0, 500.0, -500.0])
@pytest.mark.parametrize("loss", [0.0, 0.3, 0.9])
def test_error_stays_within_a_tick_under_loss_and_drift(ppm: float, loss: float) -> None:
    """The latency is ignored, and drift accumulates during an outage or for up to 0.5 s."""
    errors = estimate_errors(ppm, loss=loss)
    assert max(errors) < 0.8
    assert min(errors) > -1.1


@pytest.mark.parametrize("ppm", [500.0, -500.0])
def test_a_board_is_in_the_right_epoch(ppm: float) -> None:
    """Ticks next to an epoch boundary are excluded, because observations are not that precise."""
    random, local, clock = Random(2), LocalClock(ppm), PlantClock(tick_ns=TICK_NS)
    wrong = 0
    for tick in range(60_000):
        if random.random() >= 0.5 and not 20_000 < tick < 23_000:
            clock.observe(tick, local.at(tick * TICK_NS + LATENCY_NS))
        if 2 <= tick % EPOCH_TICKS < EPOCH_TICKS - 2:
            wrong += clock.tick_at(local.at(tick * TICK_NS)) // EPOCH_TICKS != tick // EPOCH_TICKS
    assert wrong == 0, "also during an outage of three seconds"


def test_slightly_late_observations_have_no_effect() -> None:
    clock = PlantClock(tick_ns=TICK_NS)
    clock.observe(0, LATENCY_NS)
    before = clock.tick_at(100 * TICK_NS)
    clock.observe(1, 5 * TICK_NS)
    clock.observe(2, LATE_NS)
    assert clock.tick_at(100 * TICK_NS) == before


def test_estimate_follows_a_plant_that_falls_behind_and_catches_up() -> None:
    clock = PlantClock(tick_ns=TICK_NS)
    for tick in range(1000):
        clock.observe(tick, tick * TICK_NS)
    clock.observe(1000, 1080 * TICK_NS)
    assert clock.tick_at(1080 * TICK_NS) == 1000 + LATE_NS // TICK_NS
    for tick in range(1001, 1101):
        clock.observe(tick, 1080 * TICK_NS + (tick - 1000) * TICK_NS // 5)
    assert clock.tick_at(1101 * TICK_NS) == 1101.0


@pytest.mark.parametrize("speed", [0.9, 0.5, 0.1])
def test_estimate_follows_a_slow_plant(speed: float) -> None:
    clock = PlantClock(tick_ns=TICK_NS)
    for tick in range(3000):
        now_ns = round(tick * TICK_NS / speed)
        clock.observe(tick, now_ns)
        assert 0.0 <= clock.tick_at(now_ns) - tick <= LATE_NS / TICK_NS + 1e-6
