"""The 95 % confidence interval of a measure's mean over the seeds of one point.

Seeds are independent, so it is Student's interval, cut to the values that the measure can have.
That interval is too narrow for a rare outcome of elections, and empty if no seed had one. A
fraction of elections therefore gets at least the exact interval of as many independent elections.
"""

from collections.abc import Sequence
from math import inf, isfinite, sqrt
from statistics import fmean, stdev

from scipy.special import stdtrit

from decmesh.metrics.measures.names import measure_of, with_side
from decmesh.metrics.measures.record import Kind
from decmesh.metrics.measures.signals import is_signal_measure
from decmesh.metrics.measures.table import SIGNED
from decmesh.metrics.posture.indices import split_side
from decmesh.scenario.requirements import FRACTIONS
from decmesh.studies.study.repeats import counted_once
from decmesh.studies.study.task import Row
from decmesh.tabular.confidence import CONFIDENCE, clopper_pearson


def mean_interval(runs: Sequence[Row], name: str) -> tuple[float, float] | None:
    """Return the interval from runs that all have a value; None for a single distinct run."""
    runs = counted_once(runs)
    values = [float(run[name]) for run in runs]
    if len(values) <= 1 or not all(map(isfinite, values)):
        return None
    quantile = float(stdtrit(len(values) - 1, (1.0 + CONFIDENCE) / 2.0))
    mean, half_width = fmean(values), quantile * stdev(values) / sqrt(len(values))
    low, high = mean - half_width, mean + half_width
    side, planar = split_side(name)
    if measure_of(name).kind is Kind.ELECTION_FRACTION:
        elections = sum(run.get(with_side(side, "epochs")) or 0 for run in runs)
        exact_low, exact_high = clopper_pearson(round(mean * elections), elections)
        low, high = min(low, exact_low), max(high, exact_high)
    is_signed = name in SIGNED or is_signal_measure(name) or ".mean_torque_nm" in name
    return max(low, -inf if is_signed else 0.0), min(high, 1.0 if planar in FRACTIONS else inf)
