"""The table of the scenarios that come with decmesh."""

from decmesh.scenario.load import load
from decmesh.scenario.reading import available
from decmesh.scenario.summaries import summary_of
from deploy.codegen.markdown import table


def scenarios() -> str:
    """Return the table of scenario names and summaries."""
    rows = [(f"`{name}`", summary_of(load(name))) for name in available(emulated=True)]
    return table(("scenario", "description"), rows)
