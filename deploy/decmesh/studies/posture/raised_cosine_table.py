"""The terminal tables of the raised-cosine measurement, at most 80 columns wide."""

from collections.abc import Iterator, Sequence

from rich.table import Table

from decmesh.studies.labels import scenario_labels
from decmesh.studies.posture.excitation import TILT
from decmesh.studies.posture.raised_cosine import StepResult
from decmesh.studies.posture.table import NO_VALUE, UNIT_SUFFIXES
from decmesh.studies.tables import titled_table

LEGEND = """\
The response is tilt minus body sway (tilt) or the position of the centre of
mass in space (translation). Settling (2 % band), 90 %, 50 % and overshoot
refer to the final value. max: peak value. min: lowest value after the peak.
-: the body fell or follows the support, or the run failed.
"""
HEADINGS = (
    "settling\ns", "90 %\ns", "50 %\ns", "peak\ns", "over-\nshoot", "max", "min", "final",
)  # fmt: skip


def raised_cosine_tables(results: Sequence[StepResult]) -> Iterator[Table | str]:
    """Yield a table and a blank line for each scenario."""
    for scenario, name in scenario_labels(result.case.scenario for result in results).items():
        runs = [result for result in results if result.case.scenario == scenario]
        table = titled_table(describe(runs[0], name))
        table.add_column("")
        for heading in HEADINGS:
            table.add_column(heading, justify="right", no_wrap=True)
        for run in runs:
            table.add_row(run.case.body, *_cells(run))
        yield table
        yield ""


def describe(result: StepResult, name: str) -> str:
    """Describe the stimulus, such as `tilt: raised-cosine tilt of 1°`."""
    motion = result.motion
    kind = "tilt" if motion.axis == TILT else "translation"
    size = f"{motion.size:.12g}{UNIT_SUFFIXES[motion.axis]}"
    return f"{name}: raised-cosine {kind} of {size}"


def _cells(result: StepResult) -> Iterator[str]:
    response = result.response
    if response is None:
        yield from [NO_VALUE] * len(HEADINGS)
        return
    for time_s in (response.settling_s, response.rise_s, response.delay_s, response.peak_s):
        yield f"{time_s:.2f}"
    yield f"{response.overshoot_percent:.1f} %"
    for value in (response.most, response.least, response.end):
        yield f"{value:.3f}"
