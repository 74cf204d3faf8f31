"""The index of overlapping intervals, against a search of all of them."""

from random import Random

import pytest

from decmesh.metrics.injected.intervals import NEVER, IntervalIndex
from tests.work import lines_run


@pytest.mark.parametrize("seed", range(5))
def test_the_index_finds_the_overlapping_entries_in_their_order(seed):
    rng = Random(seed)
    starts = (rng.randrange(-5, 100) for _ in range(60))
    entries = [(first, first + rng.choice([*range(10), 31, 32, 33, NEVER])) for first in starts]
    index = IntervalIndex(entries, lambda entry: entry)
    for first in range(-10, 140):
        for end in (first + 1, first + 17):
            assert index.during(first, end) == [e for e in entries if e[0] < end and e[1] > first]


def test_a_lasting_entry_does_not_slow_a_search():
    def work(count):
        entries = [(0, NEVER), *((10 * i, 10 * i + 5) for i in range(count))]
        index = IntervalIndex(entries, lambda entry: entry)
        return lines_run(lambda: index.during(10 * count - 8, 10 * count - 7))

    assert work(1000) == work(10)
