"""The stretches of a link trace whose loss or delay is so heavy that they count as faults.

A trace describes the normal condition of its links, so most of it is no fault. A stretch is one
only if it is much worse than anything whose outcome the run has already shown. `long_outages` has
the same rule for outages.

The run has shown the outcome of all but its last `TAIL_S`. Its first `WINDOW_S` always counts as
shown, because a constant condition is no fault. The trace is averaged over a sliding window of that
length. A later window is too bad if its mean exceeds `FACTOR` times the worst mean of the shown
part, plus a margin. The margins exceed the scatter of a steady link, including its single spikes.

Example: a run lasts 10 s, and the worst second of its first 6 s loses 10 % of the frames. The limit
is 2 * 10 % + 15 % = 35 %. A second with 50 % loss at 8 s is a fault, but one with 30 % is not.
"""

from collections.abc import Iterator

import numpy as np

from decmesh.metrics.injected.faults import Fault, FaultKind, links_text
from decmesh.metrics.injected.history import fault_history
from decmesh.recording.event_range import EventRange
from decmesh.scenario.traces.unused_part import WINDOW_S
from decmesh.tabular.columns import Floats
from decmesh.verdict.rules.durations import timed_end

FACTOR, LOSS_MARGIN, DELAY_MARGIN_S = 2.0, 0.15, 0.005


def bad_stretches(run: EventRange, tick: int) -> Iterator[Fault]:
    """Yield each stretch before a tick that is worse than all whose outcome is known then."""
    links, window = fault_history(run).links, max(round(WINDOW_S / run.tick_s), 1)
    known_tick = max(tick - timed_end(run.scenario, 0), window)
    for pairs, states in links.traced_states.items() if known_tick < tick else ():
        starts, _, losses, delays_ticks = zip(*states, strict=True)
        lengths = np.diff(np.minimum([*starts, tick], tick))
        for name, values, margin in (
            ("loss", np.array(losses), LOSS_MARGIN),
            ("delay", run.tick_s * np.array(delays_ticks), DELAY_MARGIN_S),
        ):
            if span := worse_span(np.repeat(values, lengths), window, known_tick, margin):
                effect = f"heavy {name} in the trace"
                yield Fault(*span, links_text(run, pairs), effect, FaultKind.LINK)


def worse_span(values: Floats, window: int, known: int, margin: float) -> tuple[int, int] | None:
    """Return the first and the end index of the values that are much worse than the first `known`.

    The span covers all windows whose mean exceeds the limit. It is trimmed to begin and end with a
    value that exceeds the limit itself. Return None if no window exceeds it.
    """
    sums = np.concatenate([[0.0], np.cumsum(values)])
    means = (sums[window:] - sums[:-window]) / window
    limit = FACTOR * means[: known - window + 1].max() + margin
    if not len(worse := np.flatnonzero(means > limit)):
        return None
    above = worse[0] + np.flatnonzero(values[worse[0] : worse[-1] + window] > limit)
    return int(above[0]), int(above[-1]) + 1
