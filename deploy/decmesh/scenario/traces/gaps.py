"""Times without samples. Many loggers write a row only when a reply arrives."""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from math import isclose

from decmesh.scenario.traces.samples import Sample, median_low
from decmesh.tabular.table_rows import TableError
from protocol.counts import counted

INTERVALS_MIN = 10
"""A shorter table lists changes, and has no sampling rate."""
TOLERANCE = 0.25
"""The timing error of a regular row, in intervals."""
REGULAR_SHARE = 0.9
LONG_INTERVALS = 20
ROUNDING_GAPS_MIN = 5
_NUMBER_THEM = "add a column seq that numbers the requests"


def with_missing_rows(
    samples: Sequence[Sample],
    notes: list[str],
    *,
    is_numbered: bool,
    is_marked: bool,
    is_whole: bool,
) -> list[Sample]:
    """Add an outage for each gap in a regularly sampled table, and a note on them.

    Sequence numbers show all losses, except in a long pause: a sender can stall during an outage.
    If each time `is_whole` in seconds, a gap of one second can be rounding. It is no loss in a
    table that `is_marked`, because that has rows for its failures.
    """
    lengths_s = _lengths_s(samples)
    if len(lengths_s) < INTERVALS_MIN or not (interval_s := round(median_low(lengths_s), 9)):
        return list(samples)
    multiples = [length_s / interval_s for length_s in lengths_s]
    regular = sum(abs(each - max(round(each), 1)) <= TOLERANCE for each in multiples)
    if regular < REGULAR_SHARE * len(multiples):
        return list(samples)
    gaps, shortest = dict[int, float](), LONG_INTERVALS if is_numbered else 2 - TOLERANCE
    doubtful = list[int]()
    for row, (earlier, later) in enumerate(pairwise(samples)):
        # A slow reply postpones its row, or the next request.
        waited_s = 0.0 if later.loss == 1.0 else 2e-3 * abs(later.delay_ms - earlier.delay_ms)
        if earlier.loss == 1.0 or multiples[row] - waited_s / interval_s < shortest:
            continue
        if is_whole and multiples[row] - (waited_s + 1.0) / interval_s < 2 - TOLERANCE:
            doubtful.append(row)
        else:
            gaps[row] = multiples[row]
    if doubtful and not (is_numbered or is_marked):
        raise TableError(
            f"the times have whole seconds, so the gap after {samples[doubtful[0]].time_s:.6g} s"
            f" can be rounding or loss; {_NUMBER_THEM}, or a column loss and a row for each failure"
        )
    if (slower := _slower_rows(gaps)) and not is_numbered:
        raise TableError(
            f"the rows are further apart from {samples[min(slower)].time_s:.6g} s, which can be a"
            f" lower rate or loss; {_NUMBER_THEM}"
        )
    if _can_be_rounding(gaps, interval_s):
        raise TableError(
            f"the times skip {1e3 * interval_s:.4g} ms at even distances, which can be rounding or"
            f" loss; save more decimals, or {_NUMBER_THEM}"
        )
    rows = sorted(gaps.keys() - slower)
    outages = [Sample(samples[row].time_s + interval_s, 0.0, 1.0) for row in rows]
    if outages:
        missing = sum(round(gaps[row]) - 1 for row in rows)
        notes.append(
            f"rows are {1e3 * interval_s:.4g} ms apart, so a missing row counts as a loss"
            f" ({counted(missing, 'row')}, the first at {outages[0].time_s:.6g} s); add the rows"
            " if the link was up"
        )
    return sorted([*samples, *outages])


def _slower_rows(gaps: dict[int, float]) -> set[int]:
    """Return the rows in a series of equal gaps, which random loss does not produce."""
    slower = set[int]()
    for first, multiple in gaps.items():
        rows = range(first, first + INTERVALS_MIN)
        if all(isclose(gaps.get(row, 0.0), multiple, rel_tol=TOLERANCE) for row in rows):
            slower.update(rows)
    return slower


def _can_be_rounding(gaps: dict[int, float], interval_s: float) -> bool:
    """Return whether the interval is one decimal digit, and single gaps recur evenly."""
    rows = [row for row, multiple in gaps.items() if round(multiple - 1, 2) == 1]
    if len(rows) < ROUNDING_GAPS_MIN or not f"{interval_s:.2e}".startswith("1.00e"):
        return False
    distances = [later - earlier for earlier, later in pairwise(rows)]
    usual = median_low(distances)
    return sum(abs(each - usual) <= 1 for each in distances) >= REGULAR_SHARE * len(distances)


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
