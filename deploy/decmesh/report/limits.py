"""The requirements whose limits belong in each plot of a report."""

from collections.abc import Iterable

from decmesh.metrics.measures.names import measure_of
from decmesh.metrics.measures.record import Percentile, Series
from decmesh.metrics.measures.signals import is_signal_measure
from decmesh.metrics.posture.indices import split_side
from decmesh.scenario.requirements import Requirement


def on_signal(requirements: Iterable[Requirement], signal: str) -> list[Requirement]:
    """Select the requirements on a signal, such as `integral_nm`, of any board."""
    return [
        each
        for each in requirements
        if is_signal_measure(each.measure) and ".".join(each.measure.split(".")[1:-1]) == signal
    ]


def on_series(requirements: Iterable[Requirement], series: Series) -> list[Requirement]:
    """Select the requirements on any percentile of a quantity of the elections."""
    return [
        each
        for each in requirements
        if isinstance(kind := measure_of(each.measure).kind, Percentile) and kind.series is series
    ]


def on_leg(requirements: Iterable[Requirement], side: str) -> list[Requirement]:
    """Select the requirements that do not name the other leg."""
    return [each for each in requirements if split_side(each.measure)[0] in (None, side)]
