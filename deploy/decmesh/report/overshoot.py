"""The rule by which every part of a report shows or withholds a run's overshoot."""

from decmesh.metrics.analysis import RunAnalysis
from plant_server.session.record import DIVERGED

OVERSHOOT = "overshoot_deg"
NOT_MEANINGFUL = "not meaningful"


def is_meaningless(run: RunAnalysis, measure: str) -> bool:
    """Return whether a measure is an overshoot that only shows how far the robot fell."""
    return measure == OVERSHOOT and (run.fell or run.ending == DIVERGED)
