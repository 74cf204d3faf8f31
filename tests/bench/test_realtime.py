"""Tests of the figures that the benchmark extracts from a realtime summary."""

import time
from typing import Any

import pytest

from tests.bench.children import ChildFailedError
from tests.bench.measure import measure
from tests.bench.paced_cpu import SAMPLE_EVERY_S, CpuSample, busy_cores
from tests.bench.paced_job import periods_in_time
from tests.bench.realtime import BARE, QUIET, counting_failure, figures, group, shares
from tests.bench.registry import BASELINE, FULL, KINDS, QUICK, Contender, Figures


def _board(p50: float | None, p99: float | None) -> dict[str, dict[str, float | None]]:
    names = ("observation_age_ms", "torque_age_ms", "decision_ms")
    return {name: {"p50": p50, "p99": p99} for name in names}


def test_times_are_those_of_the_worst_board() -> None:
    boards = {"ankle": _board(1.0, 9.0), "knee": _board(2.0, 3.0), "hip": _board(None, None)}
    result = figures({"missed_share": 0.25, "boards": boards})
    assert result["missed_share"] == 0.25
    assert result["decision_ms_p50"] == 2.0
    assert result["decision_ms_p99"] == 9.0
    assert next(iter(result)) == "missed_share", "the main figure must come first"
    assert set(result) <= set(KINDS)


def test_untraced_periods_and_unfinished_elections_count_as_failed() -> None:
    boards = {"knee": {"periods": 400, "in_time": 400}, "hip": {"periods": 1000, "in_time": 900}}
    summary: dict[str, Any] = {"ending": "fell", "deaths": [], "realtime": {"boards": boards}}
    summary["consensus"] = {"epochs": 4, "enabled_1": 4}
    assert shares(summary, periods=1000, elections=10) == pytest.approx(
        {"missed_share": 0.35, "single_winner_share": 0.4, "failed_runs": 1.0}
    )


def test_a_failed_run_has_missed_every_deadline() -> None:
    def fail() -> Figures:
        raise ChildFailedError("no summary")

    assert counting_failure(fail, {}) == {"missed_share": 1.0, "failed_runs": 1.0}


def test_ratios_name_their_goals() -> None:
    values = {BARE: (0.0, 800.0), QUIET: (0.02, 1000.0), QUIET + BASELINE: (0.5, 2000.0)}
    quick = group(QUICK._replace(baseline="old"))
    assert [contender.name for contender in quick.contenders] == list(values)
    assert len(group(FULL).contenders) == 7
    contenders = [
        Contender(name, {"missed_share": missed, "cpu_us": cpu_us}.copy)
        for name, (missed, cpu_us) in values.items()
    ]
    ratios = measure(quick._replace(contenders=contenders), 1, lambda _line: None).ratios
    assert {name: ratio.values for name, ratio in ratios.items()} == {
        "misses, of baseline": [0.04],
        "misses, points above bare Zenoh (aim: at most 1)": [2.0],
        "CPU time, of bare Zenoh (goal: at most 1.5)": [1.25],
        "CPU time of baseline, of bare Zenoh": [2.5],
    }


@pytest.mark.parametrize("start_s", [2.0, 2.1, 2.45])
def test_cpu_time_excludes_start_up_and_conversion(start_s: float) -> None:
    """Each process uses a whole core, except during the paced 5 s. The robot exits 0.2 s later."""

    def used_s(at_s: float, share: float) -> float:
        return at_s - (1.0 - share) * min(max(at_s - start_s, 0.0), 5.0)

    samples = []
    for at_s in (number * SAMPLE_EVERY_S for number in range(24)):
        robot = {2: used_s(at_s, 0.5)} if at_s < start_s + 5.2 else {}
        samples.append(CpuSample(at_s, {1: used_s(at_s, 0.1), **robot}))
    assert busy_cores(samples, 5.0) == pytest.approx(0.6)
    assert busy_cores(samples, 0.5) is None


def test_late_and_skipped_periods_are_missed(monkeypatch: pytest.MonkeyPatch) -> None:
    now_ns, durations_ns = 0, iter([100, 3500, 100, *[100] * 5])

    def advance(by_ns: float) -> None:
        nonlocal now_ns
        now_ns += round(by_ns)

    monkeypatch.setattr(time, "monotonic_ns", lambda: now_ns)
    monkeypatch.setattr(time, "sleep", lambda seconds: advance(seconds * 1e9))
    assert periods_in_time(lambda: advance(next(durations_ns)), 0, 1000, 10) == 7
