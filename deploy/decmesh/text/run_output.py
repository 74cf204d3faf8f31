"""The closing output of `decmesh run` and `decmesh paper`."""

from rich.console import Group

from decmesh.metrics.summary import Summary
from decmesh.text.overview import overview
from decmesh.text.realtime_table import realtime_table
from decmesh.text.table_ii import report


def run_output(run: Summary, title: str = "Result") -> Group:
    """Render the result of a run, followed by its timing table in realtime mode."""
    if run["realtime"] is None:
        return Group(overview(run, title))
    return Group(overview(run, title), "", realtime_table(run["realtime"]))


def paper_output(original: Summary, distributed: Summary) -> Group:
    """Render the results of both controllers, followed by Table II."""
    return Group(
        run_output(original, "Original"),
        "",
        run_output(distributed, "Distributed"),
        "",
        report(original, distributed),
    )
