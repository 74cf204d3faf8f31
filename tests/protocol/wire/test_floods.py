"""Flood detection: thresholds and the rate of reports."""

from protocol.wire.floods import (
    CHECK_EVERY_S,
    PER_S_MAX,
    PER_TICK_MAX,
    REPORT_EVERY_S,
    FloodDetector,
)
from protocol.wire.frames import Reason

KNEE = "frames of knee"


def detector_after(seconds: float, ticks: int, **rejected: int) -> FloodDetector:
    """Return a detector after two checks, with these rejection counts in between."""
    detector = FloodDetector()
    assert detector.check(100.0, 5000, {KNEE: {}}) == []
    counts = {Reason(name): count for name, count in rejected.items()}
    detector.check(100.0 + seconds, 5000 + ticks, {KNEE: counts})
    return detector


def test_flood_reports_its_origin_and_main_reason() -> None:
    (flood,) = detector_after(2.0, 100, corrupt=9000, size=200, tick=1000).active
    assert flood == (KNEE, 5100.0, Reason.CORRUPT)
    assert str(flood) == ("flood: rejecting 5,100 frames of knee per second, mostly as corrupt")


def test_rejections_at_the_tick_rate_are_not_a_flood() -> None:
    """A link carries one frame per tick, and at 8,000 ticks a second all may be corrupt."""
    ticks = 8000
    assert detector_after(1.0, ticks, corrupt=ticks).active == []
    assert detector_after(1.0, ticks, corrupt=int(PER_TICK_MAX * ticks)).active == []
    assert detector_after(1.0, ticks, corrupt=int(PER_TICK_MAX * ticks) + 1).active


def test_few_rejections_during_slow_ticks_are_not_a_flood() -> None:
    """With slow ticks, as under a debugger, the rate per second decides."""
    assert detector_after(1.0, 0, tick=int(PER_S_MAX)).active == []
    assert detector_after(1.0, 0, tick=int(PER_S_MAX) + 1).active
    assert detector_after(60.0, 1, tick=int(PER_S_MAX) * 60).active == []


def test_rejections_before_the_first_check_are_ignored() -> None:
    detector = FloodDetector()
    assert detector.check(7.0, 0, {KNEE: {Reason.SIZE: 10**9}}) == []
    assert detector.active == []


def test_ongoing_flood_is_reported_at_a_limited_rate() -> None:
    detector, reported = FloodDetector(), []
    for second in range(25):
        now_s = 10.0 + second
        assert now_s >= detector.due_s
        reported += [now_s] * len(
            detector.check(now_s, second, {KNEE: {Reason.RANGE: 5000 * second}})
        )
        assert detector.due_s == now_s + CHECK_EVERY_S
        assert bool(detector.active) == (second > 0)
    assert reported == [11.0, 11.0 + REPORT_EVERY_S, 11.0 + 2 * REPORT_EVERY_S]
    assert detector.check(40.0, 25, {KNEE: {Reason.RANGE: 5000 * 24}}) == []
    assert detector.active == [], "the flood has ended"


def test_origins_are_counted_separately() -> None:
    detector = FloodDetector()
    detector.check(0.0, 0, {KNEE: {}, "observations": {}})
    rejected = {KNEE: {Reason.SIZE: 10}, "observations": {Reason.RUN: 5000}}
    assert [flood.origin for flood in detector.check(1.0, 0, rejected)] == ["observations"]


def test_counter_reset_is_not_a_flood() -> None:
    detector = FloodDetector()
    detector.check(0.0, 0, {KNEE: {Reason.SIZE: 10**6}})
    assert detector.check(1.0, 0, {KNEE: {Reason.SIZE: 3}}) == []
