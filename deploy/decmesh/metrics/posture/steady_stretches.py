"""The parts of a run whose inputs are constant or periodic, so that sway has no outside cause.

The run is cut at each command and at each board that joins, leaves or fails, because the error may
rise after any of them. A link trace has steps all the time, so only its outages cut the run.
"""

from collections.abc import Iterator
from itertools import pairwise
from math import inf
from typing import NamedTuple

from decmesh.metrics.injected.faults import DEAD, link_faults
from decmesh.metrics.injected.history import fault_history
from decmesh.recording.event_range import EventRange
from decmesh.recording.trajectory import Trajectory
from protocol.robot.event_properties import properties_of
from protocol.robot.events import (
    PERFECT,
    Admission,
    AnyDeparture,
    BoardFault,
    Command,
    LinkParameters,
)
from protocol.robot.link_traces import has_trace_keys
from protocol.robot.stimuli import Prts, Sines, Stimulus

WINDOW_S = 1.0
OUTAGE_LOSS = 0.25
"""A trace's outage has at least this loss, or a delay beyond the shortest lumped delay."""
Change = Command | Admission | AnyDeparture | BoardFault


class SteadyStretch(NamedTuple):
    """A part of a run whose inputs are constant or periodic."""

    from_s: float
    until_s: float
    window_s: float
    """One second, or the period of a stimulus."""


def steady_stretches(run: Trajectory) -> Iterator[SteadyStretch]:
    """Yield the parts between disturbances, except those with a non-periodic stimulus."""
    spans = [(at_s, at_s + each.duration_s, _period_s(each)) for at_s, each in stimuli(run)]
    for from_s, until_s in pairwise(disturbance_times_s(run)):
        periods_s = [period_s for start_s, end_s, period_s in spans if start_s <= from_s < end_s]
        if (window_s := max([WINDOW_S, *periods_s])) < inf:
            yield SteadyStretch(from_s, until_s, window_s)


def disturbance_times_s(run: Trajectory) -> list[float]:
    """Return the start of a run, the times at which its inputs change, and its end."""
    start_s, end_s = run.start_tick * run.tick_s, run.end_tick * run.tick_s
    cuts_s = (cut_s for cut_s in change_times_s(run) if start_s < cut_s < end_s)
    return [start_s, *sorted(cuts_s), end_s]


def change_times_s(run: EventRange) -> set[float]:
    """Return the times at which events change the inputs. A disturbance may end after the run."""
    cuts_s = {at_s + stimulus.duration_s for at_s, stimulus in stimuli(run)}
    # A follow-up has no link schedule, so only its keys show that a command is a trace's step.
    has_steps = any(has_trace_keys(event) for _, event in run.events)
    outage_ticks = _outage_ticks(run) if has_steps else set()
    for tick, event in run.events:
        time_s = max(tick, 0) * run.tick_s
        if isinstance(event, Change) and (tick in outage_ticks or not has_trace_keys(event)):
            cuts_s.add(time_s)
        if ticks := properties_of(event).ticks:
            cuts_s.add(time_s + ticks * run.tick_s)
    return cuts_s


def stimuli(run: EventRange) -> Iterator[tuple[float, Stimulus]]:
    """Yield each stimulus with the time of its start."""
    for tick, event in run.events:
        if (stimulus := properties_of(event).stimulus) is not None:
            yield max(tick, 0) * run.tick_s, stimulus


def _outage_ticks(run: EventRange) -> set[int]:
    """Return the ticks in which the loss or delay of a link begins, changes or ends an outage."""
    delay_ticks = min(run.scenario.boards[i].lumped_delay_ticks for i in run.scenario.built_in)

    def outage(link: LinkParameters) -> LinkParameters:
        is_outage = link.loss >= OUTAGE_LOSS or link.delay_ticks > delay_ticks
        return DEAD._replace(loss=link.loss, delay_ticks=link.delay_ticks) if is_outage else PERFECT

    pairs = set(fault_history(run).links.representatives().values())
    return {
        tick for pair in pairs for *ticks, _ in link_faults(run, pair, outage) for tick in ticks
    }


def _period_s(stimulus: Stimulus) -> float:
    """Return the period within which a stimulus reaches its full amplitude; inf if aperiodic."""
    if isinstance(stimulus, Prts):
        return stimulus.period_s
    if isinstance(stimulus, Sines):
        beats_hz = [high - low for low, high in pairwise(sorted({0.0, *stimulus.frequencies_hz}))]
        return max(1.0 / min(beats_hz), stimulus.fade_s)
    return inf
