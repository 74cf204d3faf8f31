"""The outages of a link trace that are so long that they count as faults.

A trace describes the normal condition of its links, like a constant loss, and it repeats. A run
therefore always ends shortly after one of its outages. That leaves nothing open if the run has
already shown the outcome of a similar outage, which it has `TAIL_S` after that outage's end. So an
outage is a fault only if it exceeds `OUTAGE_FACTOR` times the longest of those, plus
`OUTAGE_MARGIN_S`. `unused_part` applies the same limit to the part of a trace that a run omits.

Example: a run lasts 10 s, and the longest outage that ended in its first 6 s took 100 ms. The limit
is 2 * 100 ms + 25 ms = 225 ms. An outage of 300 ms at 9 s is a fault, but one of 200 ms is not.
"""

from decmesh.metrics.injected.fault_log import trace_outages
from decmesh.metrics.injected.faults import Fault
from decmesh.recording.event_range import EventRange
from decmesh.scenario.traces.unused_part import OUTAGE_FACTOR, OUTAGE_MARGIN_S
from decmesh.verdict.rules.durations import timed_end


def long_outages(run: EventRange, tick: int) -> list[Fault]:
    """Return the outages that are materially longer than any whose outcome is known at a tick."""
    ticks = {each: each.end_tick - each.first_tick for each in trace_outages(run)}
    known = (ticks[each] for each in ticks if timed_end(run.scenario, each.end_tick) <= tick)
    limit_ticks = OUTAGE_FACTOR * max(known, default=0) + OUTAGE_MARGIN_S / run.tick_s
    return [each for each in ticks if ticks[each] > limit_ticks]
