"""The outages of a trace, as a link with a tick of 1 ms replays them."""

from itertools import groupby

from decmesh.scenario.traces.samples import Trace
from protocol.robot.events import DELAY_TICKS_MAX


def outages_s(trace: Trace) -> list[float]:
    """Return the length of each outage."""
    times_s = [*(sample.time_s for sample in trace.samples), trace.duration_s or 0.0]
    down = (each.loss == 1.0 or each.delay_ms > DELAY_TICKS_MAX for each in trace.samples)
    lengths_s, first = [], 0
    for is_down, alike in groupby(down):
        end = first + len(list(alike))
        lengths_s += [times_s[end] - times_s[first]] * is_down
        first = end
    return lengths_s
