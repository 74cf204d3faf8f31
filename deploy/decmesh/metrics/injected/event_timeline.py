"""The events of a run, as spans in the lanes of a timeline and as a list.

Link faults are derived from the recorded commands, and board states and absences from the recorded
torque frames. Only the initial conditions are taken from the scenario.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from enum import StrEnum
from itertools import groupby
from math import ceil, degrees
from typing import NamedTuple

from decmesh.metrics.injected.history import fault_history
from decmesh.metrics.injected.motor_faults import motor_intervals
from decmesh.recording.time_range import EXCERPT
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.messages.link_notes import link_notes
from decmesh.tabular.column_statistics import (
    matching_spans,
)
from plant_server.session.record import COMPLETE
from protocol.robot.body_changes import Refit
from protocol.robot.event_text import (
    ALL_LINKS,
    PARTITIONED,
    EventFormatter,
    Pair,
    ProblemEvent,
    describe_link_faults,
    describe_motor_fault,
    describe_sensor_fault,
    describe_sides,
    link_lanes,
)
from protocol.robot.events import (
    PERFECT,
    Admission,
    BoardFault,
    Disturbance,
    LinkParameters,
    Push,
    ReferenceChange,
    SensorFault,
    Sides,
    SupportCommand,
    Tilt,
    Wrench,
)
from protocol.robot.link_traces import TRACE
from protocol.robot.modules import PLACEHOLDER
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import ALL
from protocol.robot.states import FAIL_OPERATIONAL, State
from protocol.robot.structure import all_pairs

PUSHED, SUPPORT, REFERENCE, MASS = "pushed", "support", "reference", "mass"
LinkFilter = Callable[[LinkParameters], LinkParameters]
"""A function that keeps the parameters of interest, and resets the others."""
HELD_MIN = 1e-9
"""A stimulus that ends closer to zero has returned, apart from rounding errors."""


class SpanKind(StrEnum):
    """The kind of a timeline span."""

    CUT = "cut"
    FAULTS = "faults"
    ABSENT = "no board"
    SYNCING = "syncing"
    SAFE = "implausible sensor readings"
    FAULT = "fault"
    DEGRADED = "degraded"
    PUSH = "push"
    SUPPORT = "moving support"
    PARTITIONED = "partitioned"
    MOMENT = "moment"
    """An instantaneous event, whose span has zero length."""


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


class LinkSpan(NamedTuple):
    """The span of a link fault, with its directed links and its parameters."""

    span: Span
    pairs: tuple[Pair, ...]
    parameters: LinkParameters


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
        *_link_spans(trajectory),
        *_board_spans(trajectory),
        *sensor_spans(trajectory),
        *motor_spans(trajectory),
        *_side_spans(trajectory),
        *_moments_and_pushes(trajectory),
    ]
    return [
        span._replace(
            first_tick=max(span.first_tick, start), end_tick=min(max(span.end_tick, start), end)
        )
        for span in spans
        if _in_range(trajectory, span.first_tick) or span.first_tick < start < span.end_tick
    ]


def commanded_spans(trajectory: Trajectory) -> list[Span]:
    """Return the injected faults and the stimuli, including those before the time range.

    A cut does not interrupt the span of the link's other faults, such as a constant loss.
    """
    return [
        *_link_spans(trajectory, lambda link: link._replace(cut=PERFECT.cut)),
        *_link_spans(trajectory, lambda link: PERFECT._replace(cut=link.cut)),
        *sensor_spans(trajectory),
        *motor_spans(trajectory),
        *_moments_and_pushes(trajectory),
    ]


def sensor_lane(joint: str) -> str:
    """Return the lane of a board's sensor faults."""
    return f"{joint} sensors"


def motor_lane(joint: str) -> str:
    """Return the lane of a joint's motor faults."""
    return f"{joint} motor"


def motor_spans(trajectory: Trajectory) -> Iterator[Span]:
    """Yield the injected motor faults, each for the times in which it applied."""
    for board, joint in enumerate(trajectory.joints):
        for first, end, command in motor_intervals(trajectory, board):
            yield Span(
                motor_lane(joint), first, end, SpanKind.FAULTS, describe_motor_fault(command)
            )


def _in_range(trajectory: Trajectory, tick: int) -> bool:
    """Return whether a tick is in the time range; the warm-up counts as tick 0."""
    return trajectory.start_tick <= max(tick, 0) <= trajectory.end_tick


def event_entries(trajectory: Trajectory) -> list[EventEntry]:
    """Describe every event except the admissions before tick 0 and the steps of traces.

    The list starts with the initial faults, and ends with the termination reason if the run did not
    complete.
    """
    formatter = EventFormatter.from_scenario(trajectory.scenario)
    traces = fault_history(trajectory).links.traces
    texts = *formatter.initial_faults(), *link_notes(trajectory.scenario)
    entries = [EventEntry(0, text) for text in texts]
    entries += [
        EventEntry(tick, formatter.event(event), isinstance(event, ProblemEvent))
        for tick, event in trajectory.events
        if _in_range(trajectory, tick) and (tick >= 0 or not isinstance(event, Admission))
        if not traces.is_step(tick, event)
    ]
    if trajectory.ending not in (COMPLETE, EXCERPT):
        text = f"the run ended: {trajectory.ending}"
        entries.append(EventEntry(trajectory.end_tick, text, is_problem=True))
    return entries


def _link_spans(trajectory: Trajectory, select: LinkFilter = lambda link: link) -> Iterator[Span]:
    """Yield the spans of link faults. A trace has one span from each outage to the next."""
    traces, spans = fault_history(trajectory).links.traces, list[Span]()
    for span, pairs, link in faulty_links(trajectory, select):
        if not (link.loss < 1.0 and traces.pairs.issuperset(pairs) and traces.is_measured(link)):
            spans.append(span)
            continue
        last = spans[-1] if spans else span
        continues = (last.lane, last.label, last.end_tick) == (span.lane, TRACE, span.first_tick)
        first_tick = (spans.pop() if continues else span).first_tick
        spans.append(span._replace(first_tick=first_tick, label=TRACE))
    yield from spans


def faulty_links(trajectory: Trajectory, select: LinkFilter) -> Iterator[LinkSpan]:
    """Yield link fault spans, combining links that have the same faults at the same time."""
    joints = trajectory.scenario.joints
    pairs_by_fault: dict[tuple[int, int, LinkParameters], list[Pair]] = {}
    pairs = list(all_pairs(trajectory.scenario.adjacency))
    for pair in pairs:
        for fault in link_faults(trajectory, pair, select):
            pairs_by_fault.setdefault(fault, []).append(pair)
    rows = []
    for (first, end, parameters), faulty in pairs_by_fault.items():
        kind = SpanKind.CUT if parameters.cut else SpanKind.FAULTS
        label = describe_link_faults(parameters._asdict(), trajectory.tick_s)
        lanes = {ALL_LINKS: -1} if faulty == pairs else link_lanes(faulty, joints)
        by_lane: dict[str, list[Pair]] = {}
        for pair in () if faulty == pairs else faulty:
            (lane,) = link_lanes([each for each in (pair, pair[::-1]) if each in faulty], joints)
            by_lane.setdefault(lane, []).append(pair)
        for lane, order in lanes.items():
            in_lane = tuple(faulty if order < 0 else by_lane[lane])
            rows.append((order, LinkSpan(Span(lane, first, end, kind, label), in_lane, parameters)))
    yield from (fault for _order, fault in sorted(rows))


def link_faults(
    trajectory: Trajectory, pair: Pair, select: LinkFilter = lambda link: link
) -> Iterator[tuple[int, int, LinkParameters]]:
    """Yield the first tick, end tick and parameters of each faulty interval of a directed link."""
    states = fault_history(trajectory).links.states(pair)
    for parameters, group in groupby(states, key=lambda state: select(state[2])):
        alike = list(group)
        first, end = alike[0][0], min(alike[-1][1], trajectory.end_tick)
        if parameters != PERFECT and first < end:
            yield first, end, parameters


def _board_spans(trajectory: Trajectory) -> Iterator[Span]:
    """Yield the spans in which a board was absent, not driving or degraded.

    A fault is labelled with its code.
    """
    looks, start = _state_looks(trajectory.scenario), trajectory.start_tick
    for board, joint in enumerate(trajectory.scenario.joints):
        spans = [
            Span(joint, start + first, start + end, kind, label)
            for state, (kind, label) in looks.items()
            for first, end in matching_spans(trajectory.state[:, board], state)
            if start + first > 0
            or kind is not SpanKind.SYNCING  # In realtime, the state from warm-up lingers.
        ]
        fault_labels = dict(_failures(trajectory, board))
        for span in sorted(spans, key=lambda span: span.first_tick):
            fault_ticks = [tick for tick in fault_labels if tick <= span.first_tick]
            has_code = span.kind is SpanKind.FAULT and fault_ticks
            yield span._replace(label=fault_labels[fault_ticks[-1]]) if has_code else span


def _state_looks(scenario: Scenario) -> dict[int, tuple[SpanKind, str]]:
    """Return the kind and the label of the span of each state that has one."""
    looks = {state: (kind, kind.value) for kind, state in STATES.items()}
    looks[0] = SpanKind.ABSENT, absence_label(scenario)
    if scenario.failsafe.operational:
        looks |= {state: (SpanKind.DEGRADED, state.name.lower()) for state in DEGRADED_STATES}
    return looks


def sensor_spans(trajectory: Trajectory) -> Iterator[Span]:
    """Yield the injected sensor faults, each for the times in which it applied."""
    spans = (
        Span(
            sensor_lane(trajectory.joints[board]),
            first,
            min(end, trajectory.end_tick),
            SpanKind.FAULTS,
            _sensor_label(fault.command, names, len(trajectory.scenario.sensor_names(board))),
        )
        for board, sensors in enumerate(fault_history(trajectory).sensors)
        for fault in sensors.faults
        for (first, end), names in fault.selections
        if first < trajectory.end_tick
    )
    yield from sorted(spans, key=lambda span: (span.first_tick, span.end_tick))


def _sensor_label(command: SensorFault, sensors: tuple[str, ...], count: int) -> str:
    all_sensors = command.sensor == ALL and len(sensors) == count
    names = "all sensors" if all_sensors else ", ".join(sorted(sensors))
    return f"{names} {describe_sensor_fault(command)}"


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
        split = tuple(side for in_leg in in_legs if len(in_leg) > 1 for side in in_leg)
        since, label = max(tick, 0), describe_sides(split, joints) if split else ""


def lasting_change_spans(trajectory: Trajectory) -> Iterator[Span]:
    """Yield the changes that stay: references, masses, and forces or tilts that are held."""
    lasting = [(tick, event) for tick, event in trajectory.events if _is_lasting(event)]
    return _moments_and_pushes(replace(trajectory, events=lasting))


def _is_lasting(event: object) -> bool:
    if isinstance(event, Wrench | Tilt):
        return abs(event.stimulus.at(event.stimulus.duration_s + 1.0).value) > HELD_MIN
    return isinstance(event, ReferenceChange | Refit)


def _moments_and_pushes(trajectory: Trajectory) -> Iterator[Span]:
    formatter = EventFormatter.from_scenario(trajectory.scenario)
    for tick, event in trajectory.events:
        if isinstance(event, Disturbance | SupportCommand):
            end = min(tick + _duration_ticks(event, trajectory.tick_s), trajectory.end_tick)
            first = min(max(tick, 0), end)
            if isinstance(event, SupportCommand):
                label = formatter.support_motion(event)
                yield Span(SUPPORT, first, end, SpanKind.SUPPORT, label)
            else:
                yield Span(PUSHED, first, end, SpanKind.PUSH, formatter.label(event))
        elif isinstance(event, ReferenceChange):
            label = f"{formatter.joints[event.board]} {degrees(event.reference_rad):.9g}°"
            yield Span(REFERENCE, tick, tick, SpanKind.MOMENT, label)
        elif isinstance(event, Refit):
            mass = "detached" if event.spec == PLACEHOLDER else f"{event.mass_kg:.4g} kg"
            label = f"{formatter.segments[event.link]} {mass}"
            yield Span(MASS, tick, tick, SpanKind.MOMENT, label)


def _duration_ticks(event: Disturbance | SupportCommand, tick_s: float) -> int:
    if isinstance(event, Push):
        return event.ticks
    return ceil(event.stimulus.duration_s / tick_s)
