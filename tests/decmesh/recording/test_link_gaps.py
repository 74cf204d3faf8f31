"""Gaps in received frames do not depend on how the iterations are divided into blocks."""

import numpy as np
import pytest

from decmesh.recording.link_gaps import Arrivals, Gap, gaps


@pytest.mark.parametrize("size", [1, 7, 1000])
def test_gaps_end_with_recovery_departure_or_the_run(size):
    tick = np.arange(0, 1000, 2)
    newest = tick.copy()
    for first, end in ((100, 200), (300, 340), (400, 600), (800, 1000)):
        newest[(tick > first) & (tick < end)] = first
    present = (tick < 500) | (tick >= 600)
    blocks = [
        Arrivals(tick[i : i + size], newest[i : i + size], present[i : i + size])
        for i in range(0, len(tick), size)
    ]
    assert list(gaps(blocks, 50)) == [
        Gap(100, 200, 50, recovered=True),
        Gap(400, 500, 50, recovered=False),
        Gap(800, 998, 99, recovered=False),
    ]
