"""The stretches of a trace with heavy loss or delay that are faults of their own.

As for `long_outages`, a stretch counts only if it is materially worse than any whose outcome the
run has shown. The first window always counts as shown, because a constant condition is no fault.
The margins exceed the scatter of a stationary log, including its single spikes.
"""

from collections.abc import Iterator

import numpy as np

from decmesh.metrics.injected.fault_log import traced_links
from decmesh.metrics.injected.faults import Fault, FaultKind
from decmesh.recording.event_range import EventRange
from decmesh.scenario.traces.unused_part import WINDOW_S
from decmesh.tabular.columns import Floats
from decmesh.verdict.rules.durations import timed_end

FACTOR, LOSS_MARGIN, DELAY_MARGIN_S = 2.0, 0.15, 0.005


def bad_stretches(run: EventRange, tick: int) -> Iterator[Fault]:
    """Yield each stretch before a tick that is worse than all whose outcome is known then."""
    window = max(round(WINDOW_S / run.tick_s), 1)
    known_tick = max(tick - timed_end(run.scenario, 0), window)
    for target, states in traced_links(run) if known_tick < tick else ():
        starts, losses, delays_ticks = zip(*states, strict=True)
        lengths = np.diff(np.minimum([*starts, tick], tick))
        for name, values, margin in (
            ("loss", np.array(losses), LOSS_MARGIN),
            ("delay", run.tick_s * np.array(delays_ticks), DELAY_MARGIN_S),
        ):
            if span := worse_span(np.repeat(values, lengths), window, known_tick, margin):
                yield Fault(*span, target, f"heavy {name} in the trace", FaultKind.LINK)


def worse_span(values: Floats, window: int, known: int, margin: float) -> tuple[int, int] | None:
    """Return the span of the windows whose mean is materially above all in the `known` start."""
    sums = np.concatenate([[0.0], np.cumsum(values)])
    means = (sums[window:] - sums[:-window]) / window
    limit = FACTOR * means[: known - window + 1].max() + margin
    if not len(worse := np.flatnonzero(means > limit)):
        return None
    above = worse[0] + np.flatnonzero(values[worse[0] : worse[-1] + window] > limit)
    return int(above[0]), int(above[-1]) + 1
