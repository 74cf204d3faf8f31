"""Growing sway: a control error that increases although the inputs do not change.

The run is cut at each command and at each board that joins, leaves or fails, because the error may
rise after any of them. Each remaining stretch is divided into windows of one second, or of one
period while a periodic stimulus acts. Sway grows if the peak error per window

- reaches `LARGE_RAD` and `LARGE_RATIO` times the peak of two earlier consecutive windows,
- rises by `STEADY_RATIO` over each of `STEADY_PARTS` equal parts, and ends above `STEADY_RAD`, or
- rises by `FINAL_RATIO` in each of the last `FINAL_WINDOWS`, accelerates, and ends above
  `STEADY_RAD`. This finds a slow instability that a transient hides from the second rule.

A drifting sensor makes a stable robot lean at a constant rate. Such a straight line counts only
from `LARGE_RAD` on. Stretches with a changing non-periodic stimulus are not examined.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from math import degrees, inf, radians
from typing import NamedTuple

import numpy as np

from decmesh.metrics.injected.faults import sensor_faults
from decmesh.metrics.posture.indices import SAMPLES_PER_S, Variable
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats, blocks
from protocol.robot.events import (
    Admission,
    BoardFault,
    Command,
    Departure,
    MidwayDeparture,
    MotorFault,
    Push,
    ReferenceChange,
    SensorFault,
    SupportCommand,
    Wrench,
)
from protocol.robot.stimuli import Prts, Sines, Stimulus

WINDOW_S = 1.0
LARGE_RAD, LARGE_RATIO = radians(2.0), 4.0
STEADY_RAD, STEADY_RATIO, STEADY_PARTS = radians(0.1), 1.2, 5
FINAL_RATIO, FINAL_WINDOWS = 1.1, 8
"""Random peaks hardly ever rise this many times in a row."""
STRAIGHT_SHARE = 0.02
"""A line is straight if no sample is further from it than this share of its rise."""
Change = Command | Admission | Departure | MidwayDeparture | BoardFault


class SwayGrowth(NamedTuple):
    """The peak error of the controlled variables before and after it grew."""

    from_s: float
    from_deg: float
    until_s: float
    until_deg: float
    follows_drift: bool = False
    """Whether the error only rose in a straight line, while a sensor drifted."""


class SteadyStretch(NamedTuple):
    """A part of a run whose inputs are constant or periodic."""

    from_s: float
    until_s: float
    window_s: float


def growing_sway(run: Trajectory, variables: Sequence[Variable]) -> SwayGrowth | None:
    """Return the first growth in a run, or None."""
    values_rad = [variable.values_rad for variable in reversed(variables)]
    start_s = run.start_tick * run.tick_s
    for from_s, until_s, window_s in steady_stretches(run):
        first, size = round((from_s - start_s) * SAMPLES_PER_S), round(window_s * SAMPLES_PER_S)
        end = min(round((until_s - start_s) * SAMPLES_PER_S), len(values_rad[0]))
        if end - first <= 2 * size:
            continue
        columns = [column[first:end] for column in values_rad]
        peaks_rad = _peaks_rad(columns, _references_rad(run, from_s), size)
        whole_rad = peaks_rad[: (end - first) // size]  # A partial window rises too little.
        windows = large_growth(peaks_rad) or _steady_growth(peaks_rad) or _final_growth(whole_rad)
        if windows:
            low, high = windows
            follows = _drifts(run, from_s) and _is_straight(columns)
            if follows and peaks_rad[high] < LARGE_RAD:
                continue
            return SwayGrowth(
                from_s + low * window_s,
                degrees(peaks_rad[low]),
                min(from_s + (high + 1) * window_s, until_s),
                degrees(peaks_rad[high]),
                follows,
            )
    return None


def _drifts(run: Trajectory, time_s: float) -> bool:
    """Return whether a sensor drifts in the stretch that begins at this time."""
    tick = round(time_s / run.tick_s)
    return any(
        fault.mode == "drift" and fault.first_tick <= tick < fault.end_tick
        for fault in sensor_faults(run)
    )


def _is_straight(columns: Sequence[Floats]) -> bool:
    """Return whether all variables follow straight lines, after a third for their transients."""
    rise_rad = residual_rad = 0.0
    for column in columns:
        values_rad = column[len(column) // 3 :]
        places = np.linspace(0.0, 1.0, len(values_rad))
        slope_rad, start_rad = np.polyfit(places, values_rad, 1)
        rise_rad = max(rise_rad, abs(slope_rad))
        residual_rad = max(residual_rad, np.abs(values_rad - start_rad - slope_rad * places).max())
    return bool(residual_rad <= min(STRAIGHT_SHARE * rise_rad, STEADY_RAD))


def steady_stretches(run: Trajectory) -> Iterator[SteadyStretch]:
    """Yield the parts of a run in which a growth has no outside cause."""
    start_s, end_s = run.start_tick * run.tick_s, run.end_tick * run.tick_s
    cuts_s: set[float] = set()
    stimuli: list[SteadyStretch] = []
    for tick, event in run.events:
        time_s = max(tick, 0) * run.tick_s
        if isinstance(event, Change):
            cuts_s.add(time_s)
        if isinstance(event, Push | SensorFault | MotorFault):
            cuts_s.add(time_s + event.ticks * run.tick_s)
        if isinstance(event, Wrench | SupportCommand):
            until_s = time_s + event.stimulus.duration_s
            stimuli.append(SteadyStretch(time_s, until_s, _period_s(event.stimulus)))
            cuts_s.add(until_s)
    inner_s = sorted(cut_s for cut_s in cuts_s if start_s < cut_s < end_s)
    for from_s, until_s in pairwise([start_s, *inner_s, end_s]):
        periods_s = [
            stimulus.window_s
            for stimulus in stimuli
            if stimulus.from_s <= from_s < stimulus.until_s
        ]
        if (window_s := max([WINDOW_S, *periods_s])) < inf:
            yield SteadyStretch(from_s, until_s, window_s)


def _period_s(stimulus: Stimulus) -> float:
    """Return the period within which a stimulus reaches its full amplitude; inf if aperiodic."""
    if isinstance(stimulus, Prts):
        return stimulus.period_s
    if isinstance(stimulus, Sines):
        beats_hz = [high - low for low, high in pairwise(sorted({0.0, *stimulus.frequencies_hz}))]
        return max(1.0 / min(beats_hz), stimulus.fade_s)
    return inf


def _references_rad(run: Trajectory, time_s: float) -> list[float]:
    references_rad = [board.reference_rad for board in run.scenario.boards]
    for tick, event in run.events:
        if isinstance(event, ReferenceChange) and tick * run.tick_s <= time_s:
            references_rad[event.board] = event.reference_rad
    return references_rad[: len(run.scenario.built_in)]


def _peaks_rad(columns: Sequence[Floats], references_rad: Sequence[float], size: int) -> Floats:
    """Return the largest error of any variable in each window of `size` samples."""
    pairs = list(zip(columns, references_rad, strict=True))
    return np.array(
        [
            max(np.abs(column[window] - reference_rad).max() for column, reference_rad in pairs)
            for window in blocks(len(columns[0]), size)
        ]
    )


def large_growth(peaks_rad: Floats) -> tuple[int, int] | None:
    """Return the windows before and after the growth."""
    calm_rad = np.maximum(peaks_rad[:-2], peaks_rad[1:-1])
    limits_rad = np.maximum(LARGE_RATIO * np.minimum.accumulate(calm_rad), LARGE_RAD)
    grown = 2 + np.flatnonzero(peaks_rad[2:] >= limits_rad)
    if not len(grown):
        return None
    return int(calm_rad[: grown[0] - 1].argmin()), int(grown[peaks_rad[grown].argmax()])


def _steady_growth(peaks_rad: Floats) -> tuple[int, int] | None:
    if len(peaks_rad) < STEADY_PARTS:
        return None
    parts = np.array_split(np.arange(len(peaks_rad)), STEADY_PARTS)
    highest = [int(part[peaks_rad[part].argmax()]) for part in parts]
    rises = all(peaks_rad[b] > STEADY_RATIO * peaks_rad[a] for a, b in pairwise(highest))
    return (highest[0], highest[-1]) if rises and peaks_rad[highest[-1]] >= STEADY_RAD else None


def _final_growth(peaks_rad: Floats) -> tuple[int, int] | None:
    first, last = len(peaks_rad) - 1 - FINAL_WINDOWS, len(peaks_rad) - 1
    if first < 0 or peaks_rad[last] < STEADY_RAD:
        return None
    final_rad = peaks_rad[first:]
    rises = (final_rad[1:] > FINAL_RATIO * final_rad[:-1]).all()
    # A straight line from near zero, or the approach to an offset, also rises by these ratios.
    early_rad, late_rad = np.diff(final_rad[:: FINAL_WINDOWS // 2])
    accelerates = late_rad > FINAL_RATIO ** (FINAL_WINDOWS // 2) * early_rad
    return (first, last) if rises and accelerates else None
