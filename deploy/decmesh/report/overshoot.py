"""The rule by which every part of a report withholds an index of the paper's Table II.

1. The overshoot of a body that fell only shows how far it fell. It has no settling time anyway.
2. A time range has neither. Only its own ticks are read, so it can lie within a fall unnoticed.
3. A range without the start has no rise time, which depends on the angle at which a step began.
"""

from decmesh.text.table_ii import OVERSHOOT, has_fallen, needs_standing_body
from decmesh.verdict.analysis import RunAnalysis


def is_meaningless(run: RunAnalysis, measure: str) -> bool:
    """Return whether a measure's value would mislead."""
    if run.trajectory.is_excerpt:
        lacks_start = run.trajectory.start_tick > 0
        return needs_standing_body(measure) or (lacks_start and measure.startswith("rise"))
    return measure == OVERSHOOT and has_fallen(run.summary)
