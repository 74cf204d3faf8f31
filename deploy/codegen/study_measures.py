"""The table of study measures, generated from their definitions."""

from decmesh.metrics.measures import MEASURES
from deploy.codegen.markdown import table
from deploy.codegen.scenario_keys import unit


def study_measures() -> str:
    """Return the table with one row per measure."""
    rows = [(f"`{name}`", unit(name), measure.meaning) for name, measure in MEASURES.items()]
    return table(("measure", "unit", "meaning"), rows)
