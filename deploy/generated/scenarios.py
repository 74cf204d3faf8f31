"""The table of the scenarios that come with decmesh."""

from deploy.generated.markdown import table
from deploy.scenario_file.load import load
from deploy.scenario_file.reading import available
from deploy.scenario_file.summaries import summary_of


def scenarios() -> str:
    """Return the table of scenario names and summaries."""
    rows = [(f"`{name}`", summary_of(load(name))) for name in available(emulated=True)]
    return table(("scenario", "description"), rows)
