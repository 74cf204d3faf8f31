"""The measures of a named signal, such as `hip.integral_nm.max`.

A scenario declares no signals, so only a run shows whether one exists. Gaps are skipped. One
non-finite value makes all three measures undefined, because leaving it out could meet a limit.
"""

from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

import numpy as np

from decmesh.metrics.measures.record import Kind, Legs, Measure, Needs, Outcome, Undefined
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.signal_columns import Signal
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.settings import hint
from decmesh.tabular.columns import blocks
from protocol.robot.scenario import Scenario
from protocol.wire.signals import NAME_RULE, SIGNALS_MAX, is_signal_name


class SignalStatistics(NamedTuple):
    """The extremes of a signal, and its value in the last tick in which it has one."""

    max: float
    min: float
    last: float


def is_signal_measure(name: str) -> bool:
    """Return whether a name has the form `JOINT.SIGNAL.STATISTIC`."""
    _, *rest = name.split(".")
    return len(rest) > 1 and rest[-1] in SignalStatistics._fields


def signal_measure(name: str) -> Measure:
    """Return the definition of a measure for which `is_signal_measure` holds."""
    kind = Kind.FINAL if name.endswith(".last") else Kind.PLAIN
    formula = partial(_value, name)
    label, meaning = ", ".join(name.rsplit(".", 1)), "A statistic of a signal."
    return Measure(label, meaning, formula, "", kind, Needs.NOTHING, Legs.WHOLE, None)


def recorded_measures(run: Trajectory) -> Iterator[str]:
    """Yield the names of the measures of a run's signals."""
    return (f"{signal}.{each}" for signal in run.signals for each in SignalStatistics._fields)


def signal_name_error(name: str, scenario: Scenario) -> str | None:
    """Return why no run of a scenario can have a measure with a dot, and the fix; else None."""
    joint, _, rest = name.partition(".")
    unknown = f"unknown measure {name!r}"
    if joint not in scenario.joints:
        return f"{unknown}: a name with a dot begins with a joint; {hint(joint, scenario.joints)}"
    if scenario.joints.index(joint) not in scenario.signal_boards:
        return (
            f"{unknown}: {joint} has no custom code that could record a signal; give it a"
            " controller or an election rule"
        )
    if not is_signal_measure(name):
        return f"{unknown}; write {joint}.{rest.partition('.')[0]}.max, .min or .last"
    if not is_signal_name(signal := rest.rpartition(".")[0]):
        return f"{unknown}: invalid signal name {signal!r}; use {NAME_RULE}"
    return None


def undefined_reason(run: Trajectory, name: str) -> str:
    """Return why a signal's measure has no value in a run."""
    signal_name, joint = name.rpartition(".")[0], name.partition(".")[0]
    if (signal := run.signals.get(signal_name)) is not None:
        row = _first_non_finite(signal) or 0
        time_s = (run.start_tick + row) * run.tick_s
        return f"{signal_name} is {signal.values[row]} at {time_s:g} s"
    names = sorted(run.signals, key=lambda other: not other.startswith(f"{joint}."))
    listed = ", ".join(names[:SIGNALS_MAX]) + (", …" if len(names) > SIGNALS_MAX else "")
    is_on_chip = joint in (run.joints[board] for board in run.scenario.emulated)
    chip = " (code on a chip records nothing)" if is_on_chip else ""
    return f"{signal_name} was never recorded{chip}; recorded signals: {listed or 'none'}"


def signal_statistics(signal: Signal) -> SignalStatistics | None:
    """Return the statistics of a signal; None if it has no value, or a non-finite one."""
    found = None
    for block in blocks(len(signal.values)):
        values = signal.values[block][signal.is_set[block]]
        if not np.isfinite(values).all():
            return None
        if len(values):
            extremes = float(values.max()), float(values.min()), *(found or ())
            found = SignalStatistics(max(extremes), min(extremes), float(values[-1]))
    return found


def _first_non_finite(signal: Signal) -> int | None:
    for block in blocks(len(signal.values)):
        if (invalid := signal.is_set[block] & ~np.isfinite(signal.values[block])).any():
            return int(block.start + invalid.argmax())
    return None


def _value(name: str, run: RunMetrics) -> Outcome:
    signal_name, _, statistic = name.rpartition(".")
    signal = run.trajectory.signals.get(signal_name)
    found = None if signal is None else signal_statistics(signal)
    if found is None:
        return Undefined(undefined_reason(run.trajectory, name))
    return float(getattr(found, statistic))
