"""The figure of a comparison that shows the rounds and latency of all its runs."""

from collections.abc import Sequence
from functools import partial

from decmesh.metrics.election_samples import election_samples
from decmesh.report.charts.cumulative import cumulative
from decmesh.report.page import Figure, Remark
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, by_leg

READING = (
    "Each curve is the share of a run's elections that succeeded within that many rounds or "
    "milliseconds, so further left and higher is better. Failed elections are the share that is "
    "missing to 100 %."
)
ALWAYS_AGREED = "Rounds and latency are not drawn, because every epoch began in agreement."


def distributions(runs: Sequence[ReportedRun], pictures: Pictures) -> Figure | Remark | None:
    """Build the figure, with one curve per run or leg; None if no run completed an election."""
    found = [(leg.label, election_samples(leg.analysis)) for leg in by_leg(runs)]
    drawn = [(label, samples) for label, samples in found if samples]
    if not drawn:
        return None
    if not any(samples.rounds.total for _, samples in drawn):
        return Remark(ALWAYS_AGREED)
    limits = [limit for run in runs for limit in run.limits]
    absent = ", ".join(label for label, samples in found if samples is None)
    return Figure(
        "Rounds and latency of all runs",
        READING + (f" Without a completed election: {absent}." if absent else ""),
        [pictures.add("distributions", partial(cumulative, drawn, limits))],
        wide=True,
    )
