"""Detect a trace whose worst part lies outside the run.

The extremes of a random trace grow with its length. Each comparison therefore has a factor and a
margin, which a stationary trace rarely exceeds.

A run must cover the peaks of outage, loss and delay together. If they are too far apart for that,
it must cover the one that leaves a board with the oldest data. Each advice thus leads to more
peaks, to a worse one, or to a verdict.

For a trace of up to a minute, the advice is a duration that covers all of it. For a longer one, it
is a start one second before the worse parts, and a longer run if they need it.
"""

from bisect import bisect
from collections.abc import Sequence
from functools import lru_cache
from itertools import accumulate, groupby, pairwise
from math import floor, inf
from typing import NamedTuple

from decmesh.scenario.link_delays import LinkTiming
from decmesh.scenario.traces.gaps import INTERVALS_MIN
from decmesh.scenario.traces.samples import Sample, Trace
from decmesh.scenario.traces.steps import RUNS_CACHED, SHORT_TRACE_S, sample_state, whole_ticks_s

WINDOW_S, WINDOW_SAMPLES = 1.0, 20
OUTAGE_FACTOR, OUTAGE_MARGIN_S = 2.0, 0.025
LOSS_FACTOR, LOSS_MARGIN = 1.5, 0.05
DELAY_FACTOR, DELAY_MARGIN_TICKS = 1.5, 0.5
LEAD_S, RECOVERY_S = 1.0, 1.0
"""The times that an advised run has before and after the part."""
STRETCH_S = 9.0


class _Peak(NamedTuple):
    value: float
    start_s: float
    onset_s: float
    """The first time in its window at which the link is that bad."""


class _Part(NamedTuple):
    """The peak of one measure. A worse part compares greater."""

    staleness: float
    start_s: float
    end_s: float
    name: str
    onset_s: float


class UnusedPart(NamedTuple):
    """A part outside the run that is materially worse than the run."""

    text: str
    is_decisive: bool
    """Whether it makes the run inconclusive."""


@lru_cache(maxsize=RUNS_CACHED)
def untested_part(
    trace: Trace,
    ticks: int,
    timing: LinkTiming,
    start_s: float | None = None,
    start_key: str = "link.trace_start_s",
) -> UnusedPart | None:
    """Describe the worst part that a run from `start_s` omits, with settings that include it."""
    tick_ms, replayed = timing.tick_ms, trace.from_time(start_s or 0.0).samples
    run_s = round(ticks * tick_ms / 1e3, 9)
    if replayed[-1].time_s < run_s and (trace.duration_s or not start_s):
        return None
    end_s = trace.duration_s or trace.samples[-1].time_s + WINDOW_S
    used = [sample for sample in replayed if sample.time_s < run_s]
    # Sparse samples need a longer window. A few rows list changes, and are not random.
    sampled_s = run_s * WINDOW_SAMPLES / len(used) if len(used) >= INTERVALS_MIN else 0.0
    window_s = min(max(WINDOW_S, sampled_s), run_s, end_s)
    outage, loss, delay = peaks = _peaks(trace.samples, end_s, window_s, timing)
    measures = (
        (OUTAGE_FACTOR, OUTAGE_MARGIN_S, outage.value, f"outage of {outage.value:.4g} s"),
        (LOSS_FACTOR, LOSS_MARGIN, window_s, f"loss of {100 * loss.value:.3g} %"),
        (
            DELAY_FACTOR,
            DELAY_MARGIN_TICKS,
            window_s,
            f"mean delay of {delay.value * tick_ms:.3g} ms",
        ),
    )
    omitted, covered = list[_Part](), list[_Part]()
    for peak, in_run, (factor, margin, length_s, name) in zip(
        peaks, _peaks(used, run_s, window_s, timing), measures, strict=True
    ):
        span_s = peak.start_s, peak.start_s + max(window_s, outage.value)
        staleness = _staleness(trace.samples, end_s, span_s, timing)
        part = _Part(staleness, peak.start_s, peak.start_s + length_s, name, peak.onset_s)
        if peak.value > factor * in_run.value + margin:
            omitted.append(part)
        elif start_s is not None and peak.value > margin >= 10 * (peak.value - in_run.value):
            covered.append(part)
    if not omitted:
        return None
    worst, is_decisive = max(omitted), True
    if end_s <= SHORT_TRACE_S and (trace.duration_s or not start_s):
        fix = f"run.duration_s={whole_ticks_s(end_s, tick_ms):.9g}"
    else:
        first_s, needed_s = _run_around([*omitted, *covered], run_s)
        if needed_s > SHORT_TRACE_S:
            first_s, needed_s = _run_around([worst], run_s)
            is_decisive = worst == max([worst, *covered])
        longer = f" and run.duration_s={whole_ticks_s(needed_s, tick_ms):.9g}"
        fix = f"{start_key}={first_s:.9g}{longer * (needed_s > run_s)}"
    from_s = start_s or 0.0
    has_begun = round(worst.onset_s - from_s, 9) % (trace.duration_s or inf) < run_s
    text = (
        f"its {worst.name} from {worst.onset_s:.6g} s was not tested{' to its end' * has_begun},"
        f" because the run covers {from_s:.9g} s to {from_s + run_s:.9g} s; set {fix}"
    )
    return UnusedPart(text, is_decisive)


def _run_around(parts: Sequence[_Part], run_s: float) -> tuple[float, float]:
    """Return the start and the duration of a run that has all the parts."""
    start_s = max(floor(10 * (min(part.start_s for part in parts) - LEAD_S)) / 10, 0.0)
    needed_s = round(max(part.end_s for part in parts) - start_s + RECOVERY_S, 1)
    if needed_s > run_s:  # The last peak may be only the start of a bad stretch.
        needed_s = max(needed_s, round(max(part.start_s for part in parts) - start_s + STRETCH_S))
    return start_s, needed_s


def _staleness(
    samples: Sequence[Sample], end_s: float, span_s: tuple[float, float], timing: LinkTiming
) -> float:
    """Return the integral over a span of the age of the newest frame, in s²."""
    total = down_s = 0.0
    for sample, next_s in zip(
        samples, [*(each.time_s for each in samples[1:]), end_s], strict=True
    ):
        length_s = min(next_s, span_s[1]) - max(sample.time_s, span_s[0])
        if length_s <= 0.0:
            continue
        state = sample_state(sample, timing)
        if state.loss == 1.0:
            total, down_s = total + (down_s + length_s / 2) * length_s, down_s + length_s
        else:
            age_ticks = state.delay_ticks + state.loss / (1.0 - state.loss)
            total, down_s = total + 1e-3 * timing.tick_ms * age_ticks * length_s, 0.0
    return total


def _peaks(
    samples: Sequence[Sample], end_s: float, window_s: float, timing: LinkTiming
) -> tuple[_Peak, _Peak, _Peak]:
    """Return the longest outage, and the highest mean loss and mean delay of a window."""
    times_s = [*(sample.time_s for sample in samples), end_s]
    states = [sample_state(sample, timing) for sample in samples]
    outage, first = _Peak(0.0, 0.0, 0.0), 0
    for is_down, alike in groupby(state.loss == 1.0 for state in states):
        end = first + len(list(alike))
        if is_down:
            start_s = times_s[first]
            outage = max(outage, _Peak(times_s[end] - start_s, start_s, start_s))
        first = end
    # An outage keeps the previous delay, so that it does not lower the mean.
    held = next((state.delay_ticks for state in states if state.loss < 1.0), 0.0)
    delays = [held := state.delay_ticks if state.loss < 1.0 else held for state in states]
    loss = _highest_mean(times_s, [state.loss for state in states], window_s)
    return outage, loss, _highest_mean(times_s, delays, window_s)


def _highest_mean(times_s: Sequence[float], values: Sequence[float], window_s: float) -> _Peak:
    """Return the first worst window of a step function, with one more time than values."""
    spans = zip(values, pairwise(times_s), strict=True)
    areas = [0.0, *accumulate(value * (end - start) for value, (start, end) in spans)]

    def integral(time_s: float) -> float:
        i = bisect(times_s, time_s, 1, len(values)) - 1
        return areas[i] + values[i] * (time_s - times_s[i])

    def mean(start_s: float) -> float:
        return round((integral(start_s + window_s) - integral(start_s)) / window_s, 6)

    start_s = max((min(time_s, times_s[-1] - window_s) for time_s in times_s), key=mean)
    peak, later = mean(start_s), range(bisect(times_s, start_s, 1, len(values)) - 1, len(values))
    onset_s = next((times_s[i] for i in later if round(values[i], 6) >= peak), start_s)
    return _Peak(peak, start_s, onset_s)
