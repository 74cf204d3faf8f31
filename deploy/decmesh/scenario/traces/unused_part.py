"""Detect a trace whose worst part lies after the end of the run.

The extremes of a random trace grow with its length. Each comparison therefore has a factor and a
margin, which a stationary trace rarely exceeds.
"""

from bisect import bisect
from collections.abc import Sequence
from functools import lru_cache
from itertools import accumulate, groupby, pairwise
from typing import NamedTuple

from decmesh.scenario.traces.files import FILES_CACHED
from decmesh.scenario.traces.gaps import INTERVALS_MIN
from decmesh.scenario.traces.samples import Sample, Trace
from decmesh.scenario.traces.steps import sample_state, whole_ticks_s

WINDOW_S, WINDOW_SAMPLES = 1.0, 20
OUTAGE_FACTOR, OUTAGE_MARGIN_S = 2.0, 0.025
LOSS_FACTOR, LOSS_MARGIN = 1.5, 0.05
DELAY_FACTOR, DELAY_MARGIN_TICKS = 1.5, 0.5


class _Peak(NamedTuple):
    value: float
    start_s: float


@lru_cache(maxsize=FILES_CACHED)
def untested_part(trace: Trace, ticks: int, tick_ms: float) -> str | None:
    """Describe the part after the run and give the fix, if it is materially worse than the run."""
    run_s, samples = round(ticks * tick_ms / 1e3, 9), trace.samples
    if samples[-1].time_s < run_s:
        return None
    end_s = trace.duration_s or samples[-1].time_s + WINDOW_S
    used = [sample for sample in samples if sample.time_s < run_s]
    # Sparse samples need a longer window. A few rows list changes, and are not random.
    sampled_s = run_s * WINDOW_SAMPLES / len(used) if len(used) >= INTERVALS_MIN else 0.0
    window_s = min(max(WINDOW_S, sampled_s), run_s)
    used_outage, used_loss, used_delay = _peaks(used, run_s, window_s, tick_ms)
    outage, loss, delay = _peaks(samples, end_s, window_s, tick_ms)
    if outage.value > OUTAGE_FACTOR * used_outage.value + OUTAGE_MARGIN_S:
        part = f"outage of {outage.value:.4g} s from {outage.start_s:.6g} s"
    elif loss.value > LOSS_FACTOR * used_loss.value + LOSS_MARGIN:
        part = f"loss of {100 * loss.value:.3g} % from {loss.start_s:.6g} s"
    elif delay.value > DELAY_FACTOR * used_delay.value + DELAY_MARGIN_TICKS:
        part = f"mean delay of {delay.value * tick_ms:.3g} ms from {delay.start_s:.6g} s"
    else:
        return None
    return (
        f"its {part} was not tested, because the run ends at {run_s:.9g} s; set"
        f" run.duration_s={whole_ticks_s(end_s, tick_ms):.9g}, or trim the trace"
    )


def _peaks(
    samples: Sequence[Sample], end_s: float, window_s: float, tick_ms: float
) -> tuple[_Peak, _Peak, _Peak]:
    """Return the longest outage, and the highest mean loss and mean delay of a window."""
    times_s = [*(sample.time_s for sample in samples), end_s]
    states = [sample_state(sample, tick_ms) for sample in samples]
    outage, first = _Peak(0.0, 0.0), 0
    for is_down, alike in groupby(state.loss == 1.0 for state in states):
        end = first + len(list(alike))
        if is_down:
            outage = max(outage, _Peak(times_s[end] - times_s[first], times_s[first]))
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

    def window(time_s: float) -> _Peak:
        start_s = min(time_s, times_s[-1] - window_s)
        area = integral(start_s + window_s) - integral(start_s)
        return _Peak(round(area / window_s, 6), start_s)

    return max(map(window, times_s), key=lambda peak: peak.value)
