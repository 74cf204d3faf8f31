"""The outages of a trace that are faults of their own.

A trace is a condition of its links, like a constant loss, and it repeats. A run therefore always
ends shortly after one of its outages. That leaves nothing open if the run has already shown the
outcome of a similar one. An outage is a fault only if it is materially longer than all of those, by
the rule that also applies to the part of a trace that the run omits (`unused_part`).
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
