"""The table of study measures, generated from their definitions."""

from decmesh.metrics.measures.table import MEASURES
from deploy.codegen.markdown import table


def study_measures() -> str:
    """Return a heading and the table with one row per measure."""
    rows = [(f"`{name}`", measure.meaning) for name, measure in MEASURES.items()]
    return "## Measures\n\n" + table(("measure", "meaning"), rows)
