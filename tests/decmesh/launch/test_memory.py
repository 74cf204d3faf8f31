"""Tests that board and plant state does not grow over time. `tests/soak.py` runs longer."""

from collections import deque

import pytest

from module_agent.firmware.sensing import body_view
from module_agent.firmware.sensing.body_view import CLEANUP_INTERVAL_TICKS
from tests import soak


@pytest.mark.slow
@pytest.mark.parametrize("scenario", ["paper", "lossy", "hysteresis"])
def test_containers_are_bounded(scenario: str) -> None:
    assert soak.growing_containers(scenario, 400, 400 + 63 * CLEANUP_INTERVAL_TICKS) == {}


@pytest.mark.slow
def test_growing_container_is_detected(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """This shows that `test_containers_are_bounded` can fail."""
    monkeypatch.setattr(body_view, "CLEANUP_INTERVAL_TICKS", 10**9)
    grown = soak.growing_containers("paper", 400, 2400)
    assert any(path.startswith("Twin.boards[].view.") for path in grown)


def test_elements_of_nested_containers_are_counted() -> None:
    class Kept:
        __slots__ = ("deep", "line")

        def __init__(self) -> None:
            # A cycle, which must not cause a loop.
            self.line: deque[object] = deque([1, 2, 3, self])
            self.deep = {"a": [4, 5], "b": (b"six", {7})}

    assert soak.count_elements(Kept()) == {
        "Kept.line": 4,
        "Kept.deep": 2,
        "Kept.deep[]": 1 + 1 + 2 + 2,
        "Kept.deep[][]": 3 + 1,
    }


def fit_trend(*resident_kb: int, ticks_per_s: int = 2000) -> soak.MemoryTrend:
    samples = [
        soak.Sample(5.0 * i, 5 * i * ticks_per_s, {"knee": kb}) for i, kb in enumerate(resident_kb)
    ]
    return soak.memory_trend(samples, "knee")


def test_memory_trend_is_fitted_after_the_warm_up() -> None:
    assert fit_trend(*[30_000, 33_000, 34_000], *[34_000] * 7).flat
    steady = fit_trend(*(34_000 + 50 * i for i in range(20)))
    assert steady.kb_per_min == pytest.approx(600.0)
    assert steady.bytes_per_tick == pytest.approx(50 * 1024 / 10_000)
    assert not steady.flat
