"""Deadline misses are reported with their number and cause, at a limited rate."""

from module_agent.firmware.realtime.deadline_reporter import DeadlineReporter, IterationTiming

PERIOD_NS = 2_000_000
SECOND_NS = 1_000_000_000
SILENT_NS = 50_000_000


def warnings_for(
    seconds: int, missed: int, *, computing_ns: int = 200_000, silent_ns: int = SILENT_NS
) -> list[tuple[int, str]]:
    """Return (second, warning) pairs of a board with `missed` misses in each 10 ms iteration."""
    reporter, lines = DeadlineReporter(period_ns=PERIOD_NS, silent_ns_max=SILENT_NS), []
    for n in range(seconds * 100):
        now_ns = n * SECOND_NS // 100
        line = reporter.add_iteration(
            IterationTiming(now_ns, missed, 4_100_000, computing_ns, silent_ns)
        )
        if line is not None:
            lines.append((now_ns // SECOND_NS, line))
    return lines


def test_no_warning_without_misses() -> None:
    assert warnings_for(60, 0) == []


def test_interval_between_warnings_doubles() -> None:
    assert [second for second, _ in warnings_for(30, 1)] == [1, 3, 7, 15, 23]


def test_warning_gives_count_lateness_and_cause() -> None:
    (_, line), *_ = warnings_for(2, 1)
    assert line == (
        "101 deadlines missed in the last 1 s, worst 4.1 ms late:"
        " the loop started late or was interrupted"
    )


def test_long_computation_is_named_as_the_cause() -> None:
    (_, line), *_ = warnings_for(2, 1, computing_ns=2_300_000)
    assert line.endswith(
        "a loop iteration takes up to 2.3 ms, but the period is 2 ms;"
        " choose a lower --rate or rate_hz"
    )


def test_missing_observations_are_reported() -> None:
    (_, line), *_ = warnings_for(2, 0, silent_ns=SILENT_NS + 30_000_000)
    assert line == (
        "no observation for up to 80 ms, and no torque meanwhile:"
        " the plant is stalled or unreachable"
    )
    (_, both), *_ = warnings_for(2, 1, silent_ns=SILENT_NS + 1)
    assert "deadlines missed" in both
    assert "no observation" in both


def test_interval_is_reset_after_a_time_without_misses() -> None:
    reporter, lines = DeadlineReporter(period_ns=PERIOD_NS, silent_ns_max=SILENT_NS), []
    for n in range(6000):
        bad = n < 1500 or n >= 4500
        line = reporter.add_iteration(
            IterationTiming(n * SECOND_NS // 100, int(bad), 3_000_000, 100_000, 0)
        )
        if line is not None:
            lines.append(n // 100)
    assert lines[:4] == [1, 3, 7, 15]
    assert 45 <= lines[4] <= 46


def test_periods_skipped_by_a_punctual_loop_are_not_called_late() -> None:
    reporter = DeadlineReporter(period_ns=PERIOD_NS, silent_ns_max=SILENT_NS)
    reporter.add_iteration(IterationTiming(0, 3, -1_500_000, 200_000, 0))
    assert reporter.add_iteration(IterationTiming(SECOND_NS, 0, 0, 200_000, 0)) == (
        "3 deadlines missed in the last 1 s:"
        " the loop was on time, but skipped periods while the plant caught up"
    )
