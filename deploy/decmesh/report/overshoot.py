"""The rule by which every part of a report withholds an overshoot or a settling time.

1. The overshoot of a body that fell only shows how far it fell. It has no settling time anyway.
2. A time range has neither. Only its own ticks are read, so it can lie within a fall unnoticed.
"""

from decmesh.metrics.analysis import RunAnalysis
from decmesh.text.table_ii import OVERSHOOT, has_fallen, needs_standing_body


def is_meaningless(run: RunAnalysis, measure: str) -> bool:
    """Return whether a measure's value would mislead."""
    if run.trajectory.is_excerpt:
        return needs_standing_body(measure)
    return measure == OVERSHOOT and has_fallen(run.summary)
