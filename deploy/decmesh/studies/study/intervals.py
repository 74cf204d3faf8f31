"""Confidence intervals over seeds: of a measure's mean, and of its difference between two points.

Seeds are independent, so both follow `mean_bounds`. That interval is too narrow for a rare outcome
of elections or runs, and empty if no seed had one. A rate therefore gets at least the exact bounds
of as many independent trials.
"""

from collections.abc import Sequence
from math import hypot, inf, isfinite
from statistics import fmean

from decmesh.metrics.measures.names import measure_of, with_side
from decmesh.metrics.measures.record import Kind
from decmesh.metrics.measures.signals import is_signal_measure
from decmesh.metrics.measures.table import SIGNED
from decmesh.metrics.posture.indices import split_side
from decmesh.scenario.requirements import FRACTIONS
from decmesh.studies.study.repeats import counted_once
from decmesh.studies.study.task import Row
from decmesh.tabular.confidence import clopper_pearson, mean_bounds

PASSED = "passed"
"""1 for a run whose verdict is PASS, otherwise 0. Unlike a measure, every run has it."""
Pairs = Sequence[tuple[Row, Row]]
"""For each seed, the run of the baseline and that of the other point."""


def mean_interval(runs: Sequence[Row], name: str) -> tuple[float, float] | None:
    """Return the interval from runs that all have a value; None for a single distinct run."""
    runs = counted_once(runs)
    values = [float(run[name]) for run in runs]
    if len(values) <= 1 or not all(map(isfinite, values)):
        return None
    low, high = mean_bounds(values)
    if measure_of(name).kind is Kind.ELECTION_FRACTION:
        elections = sum(_elections(run, name) for run in runs)
        exact_low, exact_high = clopper_pearson(round(fmean(values) * elections), elections)
        low, high = min(low, exact_low), max(high, exact_high)
    is_signed = name in SIGNED or is_signal_measure(name) or ".mean_torque_nm" in name
    is_fraction = split_side(name)[1] in FRACTIONS
    return max(low, -inf if is_signed else 0.0), min(high, 1.0 if is_fraction else inf)


def difference_interval(pairs: Pairs, name: str, confidence: float) -> tuple[float, float] | None:
    """Return the interval from two or more pairs of finite values; None if they have no spread."""
    changes = [float(run[name] - base[name]) for base, run in pairs]
    # Both runs of a seed often have the same outlier, so the changes understate an unseen one.
    sides = ([run[name] for run in runs] for runs in zip(*pairs, strict=True))
    spread = max(max(side) - min(side) for side in sides)
    low, high = mean_bounds(changes, spread, confidence)
    kind = Kind.FALL if name == PASSED else measure_of(name).kind
    if kind not in (Kind.FALL, Kind.ELECTION_FRACTION, Kind.FAILURES):
        return (low, high) if spread else None
    elections = sum(min(_elections(run, name) for run in pair) for pair in pairs)
    trials = len(pairs) if kind is Kind.FALL else max(elections, len(pairs))
    # Failed elections are a count per run, and the others are rates already.
    scale, limit = (trials / len(pairs), inf) if kind is Kind.FAILURES else (1.0, 1.0)
    exact_low, exact_high = _rate_change([each / scale for each in changes], trials, confidence)
    return max(min(low, scale * exact_low), -limit), min(max(high, scale * exact_high), limit)


def _rate_change(changes: Sequence[float], trials: int, confidence: float) -> tuple[float, float]:
    """Combine the exact intervals of the gains and of the losses by Newcombe's method."""
    gain, loss = (fmean(max(sign * each, 0.0) for each in changes) for sign in (1, -1))
    (gain_low, gain_high), (loss_low, loss_high) = (
        clopper_pearson(min(round(rate * trials), trials), trials, confidence)
        for rate in (gain, loss)
    )
    below = hypot(gain - gain_low, loss_high - loss)
    above = hypot(gain_high - gain, loss - loss_low)
    return gain - loss - below, gain - loss + above


def _elections(run: Row, name: str) -> int:
    """Count the elections of the leg that a measure names, or of the robot."""
    return run.get(with_side(split_side(name)[0], "epochs")) or 0
