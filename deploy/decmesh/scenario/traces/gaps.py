"""Times without samples. Many loggers write a row only when a reply arrives."""

from collections.abc import Iterator, Sequence
from itertools import pairwise

from decmesh.scenario.traces.samples import Sample, median_low
from protocol.counts import counted

INTERVALS_MIN = 10
"""A shorter table lists changes, and has no sampling rate."""
TOLERANCE = 0.25
"""The timing error of a regular row, in intervals."""
REGULAR_SHARE = 0.9
LONG_INTERVALS = 20


def with_missing_rows(samples: Sequence[Sample], notes: list[str]) -> list[Sample]:
    """Add an outage for each gap in a regularly sampled table, and a note on them."""
    lengths_s = _lengths_s(samples)
    if len(lengths_s) < INTERVALS_MIN or not (interval_s := round(median_low(lengths_s), 9)):
        return list(samples)
    multiples = [length_s / interval_s for length_s in lengths_s]
    regular = sum(abs(each - max(round(each), 1)) <= TOLERANCE for each in multiples)
    if regular < REGULAR_SHARE * len(multiples):
        return list(samples)
    outages, missing = [], 0
    for (earlier, later), multiple in zip(pairwise(samples), multiples, strict=True):
        # A slow reply postpones its row, or the next request.
        waited_s = 0.0 if later.loss == 1.0 else 2e-3 * abs(later.delay_ms - earlier.delay_ms)
        if earlier.loss < 1.0 and multiple - waited_s / interval_s >= 2 - TOLERANCE:
            outages.append(Sample(earlier.time_s + interval_s, 0.0, 1.0))
            missing += round(multiple) - 1
    if outages:
        notes.append(
            f"rows are {1e3 * interval_s:.4g} ms apart, so a missing row counts as a loss"
            f" ({counted(missing, 'row')}, the first at {outages[0].time_s:.6g} s); add the rows"
            " if the link was up"
        )
    return sorted([*samples, *outages])


def gap_notes(samples: Sequence[Sample]) -> Iterator[str]:
    """Yield a note if a sample that is no outage lasts much longer than the others."""
    if len(lengths_s := _lengths_s(samples)) < INTERVALS_MIN:
        return
    length_s, start_s = max(
        (length_s * (sample.loss < 1.0), sample.time_s)
        for sample, length_s in zip(samples, lengths_s, strict=False)
    )
    if length_s > LONG_INTERVALS * median_low(lengths_s):
        yield (
            f"there is no sample from {start_s:.6g} s to {start_s + length_s:.6g} s, so the link"
            " keeps its state; add a cut if it was down"
        )


def _lengths_s(samples: Sequence[Sample]) -> list[float]:
    return [later.time_s - earlier.time_s for earlier, later in pairwise(samples)]
