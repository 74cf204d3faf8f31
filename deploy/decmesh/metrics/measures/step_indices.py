"""The indices of the controlled variables as measures, with the reason for an undefined one.

`decmesh.metrics.posture.indices` decides whether an index has a value. This module only explains.
"""

from math import degrees

from decmesh.metrics.measures.record import Outcome, Undefined
from decmesh.metrics.posture.indices import (
    BAND,
    NEAR,
    Step,
    indices,
    largest_overshoot_deg,
    stays_short,
    steps_of,
)
from decmesh.metrics.run_metrics import RunMetrics
from plant_server.session.record import DIVERGED

DIVERGENCE = Undefined("the run diverged")


def index_outcome(run: RunMetrics, variable: str, index: str) -> Outcome:
    """Return a field of the `Indices` of a controlled variable."""
    value: float | None = getattr(run.indices[variable], index)
    if value is not None:
        return value
    if index in ("rise_s", "rise_90_s"):
        return Undefined(_shortfall(_steps(run, variable)[-1]))
    if failure := _failure(run):
        return failure
    if index == "overshoot_deg":
        return _short_step(run, variable) or Undefined(
            f"{variable} starts at its reference, so it makes no step"
        )
    return Undefined(f"the error of {variable} ends above {100 * BAND:g} % of its peak")


def overshoot_deg(run: RunMetrics) -> Outcome:
    """Return the largest overshoot of all controlled variables."""
    if (value := largest_overshoot_deg(run.indices.values())) is not None:
        return value
    short_steps = filter(None, (_short_step(run, variable) for variable in run.indices))
    no_step = Undefined("all controlled variables start at their references, so none makes a step")
    return _failure(run) or next(short_steps, no_step)


def longest_s(index: str, run: RunMetrics) -> Outcome:
    """Return the longest time of all controlled variables; undefined if it is for any of them."""
    times_s = []
    for variable in run.indices:
        if isinstance(time_s := index_outcome(run, variable, index), Undefined):
            return time_s
        times_s.append(time_s)
    return max(times_s) if times_s else Undefined("the robot has no controlled variable")


def _failure(run: RunMetrics) -> Undefined | None:
    if run.ending == DIVERGED:
        return DIVERGENCE
    return Undefined("the body fell") if run.fell else None


def _steps(run: RunMetrics, name: str) -> list[Step]:
    variable = next(each for each in run.variables if each.name == name)
    board = [*reversed(run.indices)].index(name)  # The variables are listed from the top down.
    return [*steps_of(run.samples.times_s, variable, run.reference_changes[board])]


def _short_step(run: RunMetrics, variable: str) -> Undefined | None:
    """Describe the first step in which a variable stays short, if there is one."""
    for step in _steps(run, variable):
        if stays_short(indices(step.times_s, step.variable)):
            return Undefined(f"{_shortfall(step)}; an overshoot of 0 allows {100 * NEAR:g} %")
    return None


def _shortfall(step: Step) -> str:
    """Describe the end of a step that never reached its reference."""
    name, reference_rad, values_rad = step.variable
    size_deg, short_deg = (abs(degrees(values_rad[row] - reference_rad)) for row in (0, -1))
    since = f" at {step.start_s:g} s" if step.start_s else ""
    return (
        f"{name} ended {short_deg:.3g}° short of its reference, which is"
        f" {100 * short_deg / size_deg:.1f} % of its step of {size_deg:.3g}°{since}"
    )
