"""The table of study measures, generated from the types that hold them."""

from decmesh.studies.study.measures import (
    BusMeasures,
    FurtherMeasures,
    LatencyMeasures,
    McuMeasures,
    OutcomeMeasures,
    RunMeasures,
)
from deploy.codegen.markdown import attribute_docs, table
from deploy.codegen.scenario_keys import unit


def study_measures() -> str:
    """Return the table with one row per measure."""
    docs = (
        attribute_docs(OutcomeMeasures)
        | attribute_docs(RunMeasures)
        | attribute_docs(LatencyMeasures)
        | attribute_docs(McuMeasures)
        | attribute_docs(BusMeasures)
        | attribute_docs(FurtherMeasures)
    )
    names = (
        *OutcomeMeasures._fields,
        *RunMeasures._fields,
        *LatencyMeasures._fields,
        *McuMeasures._fields,
        *BusMeasures._fields,
        *FurtherMeasures._fields,
    )
    assert docs.keys() == set(names), "a measure has no docstring"
    return table(("measure", "unit", "meaning"), [(f"`{n}`", unit(n), docs[n]) for n in names])
