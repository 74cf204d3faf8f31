"""The events of a run, as spans in the lanes of a timeline and as a list.

Faults and boots come from the fault history, and board states and absences from the recorded torque
frames. Spans are for display: checks read the fault log.
"""

from collections.abc import Iterable, Iterator
from enum import StrEnum
from itertools import groupby
from typing import NamedTuple

from decmesh.metrics.injected.boots import STARTING
from decmesh.metrics.injected.faults import (
    Fault,
    FaultKind,
    disturbances,
    faulty_links,
    faulty_traces,
    links_text,
    motor_faults,
    sensor_faults,
)
from decmesh.metrics.injected.history import fault_history
from decmesh.metrics.injected.intervals import Interval, split
from decmesh.metrics.injected.merged_faults import merged_faults
from decmesh.metrics.injected.requested_links import LinkInterval
from decmesh.recording.changing_body import used_joints
from decmesh.recording.time_range import EXCERPT
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.messages.link_notes import link_notes, trace_advice
from decmesh.tabular.column_statistics import matching_spans
from plant_server.session.record import COMPLETE
from protocol.robot.event_text import PARTITIONED, EventFormatter, ProblemEvent, describe_sides
from protocol.robot.events import (
    PERFECT,
    Admission,
    BoardFault,
    LinkParameters,
    LinkRequest,
    Pairs,
    Sides,
)
from protocol.robot.link_traces import TRACE
from protocol.robot.scenario import Scenario
from protocol.robot.states import FAIL_OPERATIONAL, State


class SpanKind(StrEnum):
    """The kind of a timeline span."""

    CUT = "cut"
    LOSS = "loss"
    DELAY = "delay"
    LOSS_AND_DELAY = "loss and delay"
    FAULTS = "faults"
    """Any other fault of a link, a sensor or a motor."""
    ABSENT = "no board"
    BOOT = STARTING
    SYNCING = "syncing"
    SAFE = "implausible sensor readings"
    FAULT = "fault"
    DEGRADED = "degraded"
    PUSH = "push"
    SUPPORT = "moving support"
    PARTITIONED = "partitioned"
    MOMENT = "moment"
    """An instantaneous event, whose span has zero length."""


LANES_PER_ITEM_MAX = 6
SPAN_KINDS = {
    FaultKind.PUSH: SpanKind.PUSH,
    FaultKind.SUPPORT: SpanKind.SUPPORT,
    FaultKind.CHANGE: SpanKind.MOMENT,
}
STATES = {
    SpanKind.ABSENT: 0,
    SpanKind.SYNCING: State.SYNCING,
    SpanKind.SAFE: State.SAFE,
    SpanKind.FAULT: State.FAULT,
}
"""The recorded state for each kind of span in which a board does not drive its joint."""
DEGRADED_STATES = (*FAIL_OPERATIONAL, State.RECKONING)
"""The driving states that get a span in fail-operational mode."""


def absence_label(scenario: Scenario) -> str:
    """Return the label for a board that sent nothing. In realtime it may be present but late."""
    return SpanKind.ABSENT if scenario.realtime is None else "silent"


class Span(NamedTuple):
    """A labelled interval of ticks in one lane of the timeline."""

    lane: str
    first_tick: int
    end_tick: int
    kind: SpanKind
    label: str


class EventEntry(NamedTuple):
    """An event with its description."""

    tick: int
    text: str
    is_problem: bool = False
    """Whether the event is a problem that no command requested."""


def timeline(trajectory: Trajectory) -> list[Span]:
    """Return the spans within the time range, by lane: links, boards, partitions, stimuli."""
    start, end = trajectory.start_tick, trajectory.end_tick
    spans = [
        *sorted(_trace_spans(trajectory)),
        *_link_spans(trajectory),
        *_board_spans(trajectory),
        *map(_span, sensor_faults(trajectory)),
        *map(_span, motor_faults(trajectory)),
        *_side_spans(trajectory),
        *map(_span, disturbances(trajectory)),
    ]
    return [
        span._replace(
            first_tick=max(span.first_tick, start), end_tick=min(max(span.end_tick, start), end)
        )
        for span in _in_free_lanes(spans)
        if _in_range(trajectory, span.first_tick) or span.first_tick < start < span.end_tick
    ]


def _trace_spans(run: Trajectory) -> Iterator[Span]:
    """Yield the outages of the traces, and the other times in which they delay or lose frames."""
    for outage in faulty_traces(run):
        yield _span(outage.fault)._replace(lane=_trace_lane(run, outage.pairs), label="")
    for pairs, samples in fault_history(run).links.requests.samples.items():
        within = (each for each in samples if each.first_tick < run.end_tick)
        for kind, group in groupby(within, _sample_kind):
            if kind is not None:
                alike = list(group)
                ticks = alike[0].first_tick, min(alike[-1].end_tick, run.end_tick)
                yield Span(_trace_lane(run, pairs), *ticks, kind, "")


def _trace_lane(run: Trajectory, pairs: Pairs) -> str:
    """The lane names the trace, because most of its spans are too short for a label."""
    return f"{links_text(run, pairs)}: {TRACE}"


def _sample_kind(sample: LinkInterval) -> SpanKind | None:
    """Return None for a sample that is perfect or part of an outage."""
    return _link_kind(PERFECT._replace(**sample.values)) if sample.values["loss"] < 1.0 else None


def _link_spans(run: Trajectory) -> Iterator[Span]:
    """Yield the requested link faults."""
    for fault, _ in merged_faults(run, (each.fault for each in faulty_links(run)), same_end=True):
        span, kind = _span(fault), _link_kind(fault.link or PERFECT)
        yield span if kind is None or fault.stops_frames else span._replace(kind=kind)


def _link_kind(link: LinkParameters) -> SpanKind | None:
    """Return whether a link loses frames, delays them or does both; None if it does neither."""
    delays = link.delay_ticks or link.jitter_ticks or link.reorder
    if link.loss or link.burst_start:
        return SpanKind.LOSS_AND_DELAY if delays else SpanKind.LOSS
    return SpanKind.DELAY if delays else None


def _in_free_lanes(spans: Iterable[Span]) -> Iterator[Span]:
    """Give simultaneous spans of the same item a lane each. The last lane takes the rest."""
    end_ticks: dict[str, int] = {}
    for span in spans:
        lanes = span.lane, *(f"{span.lane} ({n})" for n in range(2, LANES_PER_ITEM_MAX + 1))
        free = (each for each in lanes if end_ticks.get(each, span.first_tick) <= span.first_tick)
        lane = next(free, lanes[-1])
        end_ticks[lane] = span.end_tick
        yield span._replace(lane=lane)


def _span(fault: Fault) -> Span:
    kind = SpanKind.CUT if fault.stops_frames else SPAN_KINDS.get(fault.kind, SpanKind.FAULTS)
    return Span(fault.target_text, fault.first_tick, fault.end_tick, kind, fault.effect_text)


def _in_range(trajectory: Trajectory, tick: int) -> bool:
    """Return whether a tick is in the time range; the warm-up counts as tick 0."""
    return trajectory.start_tick <= max(tick, 0) <= trajectory.end_tick


def initial_conditions(scenario: Scenario) -> list[str]:
    """Describe the link faults that no event starts, and how the links are simulated."""
    faults = EventFormatter.from_scenario(scenario).initial_faults()
    return [*faults, *link_notes(scenario), *trace_advice(scenario)]


def event_entries(trajectory: Trajectory) -> list[EventEntry]:
    """Describe every event except the admissions before tick 0 and the steps of traces.

    The list starts with the initial faults, and ends with the termination reason if the run did not
    complete.
    """
    formatter = EventFormatter.from_scenario(trajectory.scenario)
    traces = fault_history(trajectory).links.traces
    entries = [EventEntry(0, text) for text in initial_conditions(trajectory.scenario)]
    entries += [
        EventEntry(tick, formatter.event(event), isinstance(event, ProblemEvent))
        for tick, event in trajectory.events
        if _in_range(trajectory, tick) and (tick >= 0 or not isinstance(event, Admission))
        if not isinstance(event, LinkRequest) and not traces.is_step(tick, event)
    ]
    if trajectory.ending not in (COMPLETE, EXCERPT):
        text = f"the run ended: {trajectory.ending}"
        entries.append(EventEntry(trajectory.end_tick, text, is_problem=True))
    return entries


def _board_spans(trajectory: Trajectory) -> Iterator[Span]:
    """Yield the spans in which a board was absent, starting, not driving or degraded.

    A fault is labelled with its code.
    """
    looks, start = _state_looks(trajectory.scenario), trajectory.start_tick
    for board in used_joints(trajectory):
        joint = trajectory.joints[board]
        spans = [
            Span(joint, start + first, start + end, kind, label)
            for state, (kind, label) in looks.items()
            for first, end in matching_spans(trajectory.state[:, board], state)
            if start + first > 0
            or kind is not SpanKind.SYNCING  # In realtime, the state from warm-up lingers.
        ]
        fault_labels = dict(_failures(trajectory, board))
        boots = fault_history(trajectory).starting[board]
        for span in sorted(_with_boots(spans, boots), key=lambda span: span.first_tick):
            fault_ticks = [tick for tick in fault_labels if tick <= span.first_tick]
            has_code = span.kind is SpanKind.FAULT and fault_ticks
            yield span._replace(label=fault_labels[fault_ticks[-1]]) if has_code else span


def _with_boots(spans: Iterable[Span], boots: list[Interval]) -> Iterator[Span]:
    """Split the boots off a board's absences."""
    for span in spans:
        own = boots if span.kind is SpanKind.ABSENT else []
        for ticks, is_boot in split(Interval(span.first_tick, span.end_tick), own):
            kind, label = (SpanKind.BOOT, STARTING) if is_boot else (span.kind, span.label)
            yield Span(span.lane, *ticks, kind, label)


def _state_looks(scenario: Scenario) -> dict[int, tuple[SpanKind, str]]:
    """Return the kind and the label of the span of each state that has one."""
    looks = {state: (kind, kind.value) for kind, state in STATES.items()}
    looks[0] = SpanKind.ABSENT, absence_label(scenario)
    if scenario.failsafe.operational:
        looks |= {state: (SpanKind.DEGRADED, state.name.lower()) for state in DEGRADED_STATES}
    return looks


def _failures(trajectory: Trajectory, board: int) -> Iterator[tuple[int, str]]:
    for tick, event in trajectory.events:
        if isinstance(event, BoardFault) and event.board == board:
            yield tick, f"fault {event.code}: {event.code.label}"


def _side_spans(trajectory: Trajectory) -> Iterator[Span]:
    joints, since, label = trajectory.scenario.joints, 0, ""
    changes = [(tick, event.sides) for tick, event in trajectory.events if isinstance(event, Sides)]
    for tick, sides in [*changes, (trajectory.end_tick, ())]:
        if label and tick > since:
            yield Span(PARTITIONED, since, tick, SpanKind.PARTITIONED, label)
        in_legs = (
            [side for side in sides if any(i in leg for i in side)]
            for leg in trajectory.scenario.legs
        )
        parts = tuple(side for in_leg in in_legs if len(in_leg) > 1 for side in in_leg)
        since, label = max(tick, 0), describe_sides(parts, joints) if parts else ""
