"""What happened to a robot: as lanes of a timeline, and as a list.

Rule 1: faults of links are what the commands made of them, tick by tick; what boards do, or that
        there is none, is what their answers say. Nothing is taken from the scenario's plan but its
        start.
"""

from collections.abc import Iterator
from enum import StrEnum
from math import ceil, degrees
from typing import NamedTuple

from decmesh.recording.event_text import (
    ALL_LINKS,
    APART,
    EventFormatter,
    Pair,
    Trouble,
    faults_in_words,
    lanes_in_words,
    sides_in_words,
)
from decmesh.recording.time_range import EXCERPT
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.column_statistics import (
    matching_spans,
)
from plant_server.session.record import COMPLETE
from protocol.robot.body_changes import Refit
from protocol.robot.events import (
    PERFECT,
    Admission,
    BoardFault,
    Disturbance,
    LinkCommand,
    LinkParameters,
    Push,
    ReferenceChange,
    SensorFault,
    Sides,
    SupportCommand,
    concerns,
    parameters_after,
)
from protocol.robot.modules import PLACEHOLDER
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import ALL, OK
from protocol.robot.states import State
from protocol.robot.structure import all_pairs

PUSHED, SUPPORT, REFERENCE, MASS = "pushed", "support", "reference", "mass"


class SpanKind(StrEnum):
    """What a span of the timeline shows."""

    CUT = "cut"
    FAULTS = "faults"
    AWAY = "no board"
    SYNCING = "filling its delay line"
    SAFE = "implausible sensor readings"
    FAULT = "fault"
    PUSH = "push"
    SUPPORT = "moving support"
    APART = "partitioned"
    MOMENT = "moment"
    """At one tick: it ends when it begins."""


STATES = {
    SpanKind.AWAY: 0,
    SpanKind.SYNCING: State.SYNCING,
    SpanKind.SAFE: State.SAFE,
    SpanKind.FAULT: State.FAULT,
}
"""In which a board does not drive."""


def absence(scenario: Scenario) -> str:
    """Name what a board is that says nothing: in realtime it may be there, and too late."""
    return SpanKind.AWAY if scenario.realtime is None else "silent"


class Span(NamedTuple):
    """Something that went on from one tick to another."""

    lane: str
    first_tick: int
    end_tick: int
    kind: SpanKind
    label: str


class EventEntry(NamedTuple):
    """One event, in words."""

    tick: int
    words: str
    trouble: bool = False
    """Whether it is something that nobody has ordered."""


def timeline(trajectory: Trajectory) -> list[Span]:
    """Return the spans within the time range, by lane: links, boards, partitions, stimuli."""
    start, end = trajectory.start_tick, trajectory.end_tick
    found = [
        *_link_spans(trajectory),
        *_board_spans(trajectory),
        *_sensor_spans(trajectory),
        *_side_spans(trajectory),
        *_moments_and_pushes(trajectory),
    ]
    return [
        span._replace(
            first_tick=max(span.first_tick, start), end_tick=min(max(span.end_tick, start), end)
        )
        for span in found
        if _in_range(trajectory, span.first_tick) or span.first_tick < start < span.end_tick
    ]


def _in_range(trajectory: Trajectory, tick: int) -> bool:
    """Whether a tick is in the time range; the warm-up counts as tick 0."""
    return trajectory.start_tick <= max(tick, 0) <= trajectory.end_tick


def happenings(trajectory: Trajectory) -> list[EventEntry]:
    """Every event in words, but for the boards that were there from the start.

    Before them what was bad from the start, after them how it ended if it did not complete.
    """
    tell = EventFormatter.of(trajectory.scenario)
    happened = [EventEntry(0, words) for words in tell.standing()]
    happened += [
        EventEntry(tick, tell.event(event), isinstance(event, Trouble))
        for tick, event in trajectory.events
        if _in_range(trajectory, tick) and (tick >= 0 or not isinstance(event, Admission))
    ]
    if trajectory.ending not in (COMPLETE, EXCERPT):
        words = f"the run ended: {trajectory.ending}"
        happened.append(EventEntry(trajectory.end_tick, words, trouble=True))
    return happened


def _link_spans(trajectory: Trajectory) -> Iterator[Span]:
    """Join spans of links that have the same faults at the same time."""
    joints = trajectory.scenario.joints
    alike: dict[tuple[int, int, LinkParameters], list[Pair]] = {}
    pairs = list(all_pairs(trajectory.scenario.near))
    for pair in pairs:
        for found in link_faults(trajectory, pair):
            alike.setdefault(found, []).append(pair)
    rows = []
    for (first, end, parameters), bad in alike.items():
        kind = SpanKind.CUT if parameters.cut else SpanKind.FAULTS
        label = faults_in_words(parameters._asdict(), trajectory.tick_s)
        lanes = {ALL_LINKS: -1} if bad == pairs else lanes_in_words(bad, joints)
        rows += [(order, Span(lane, first, end, kind, label)) for lane, order in lanes.items()]
    yield from (span for _order, span in sorted(rows))


def link_faults(trajectory: Trajectory, pair: Pair) -> Iterator[tuple[int, int, LinkParameters]]:
    """From which tick to which a directed link had which faults."""
    now = trajectory.scenario.standing_link(*pair)
    since = 0
    for tick, event in trajectory.events:
        if not isinstance(event, LinkCommand) or not concerns(event, *pair):
            continue
        then = parameters_after(event, now)
        if then != now:
            if now != PERFECT and tick > since:
                yield since, tick, now
            now, since = then, max(tick, 0)
    if now != PERFECT and trajectory.end_tick > since:
        yield since, trajectory.end_tick, now


def _board_spans(trajectory: Trajectory) -> Iterator[Span]:
    """While a board did not drive, or there was none; a fault with its code."""
    away, start = absence(trajectory.scenario), trajectory.start_tick
    for board, joint in enumerate(trajectory.scenario.joints):
        found = [
            Span(
                joint,
                start + first,
                start + end,
                kind,
                away if kind is SpanKind.AWAY else kind,
            )
            for kind, state in STATES.items()
            for first, end in matching_spans(trajectory.state[:, board], state)
            if start + first > 0
            or kind is not SpanKind.SYNCING  # In realtime what was said in warm-up holds.
        ]
        why = dict(_failures(trajectory, board))
        for span in sorted(found, key=lambda span: span.first_tick):
            since = [tick for tick in why if tick <= span.first_tick]
            known = span.kind is SpanKind.FAULT and since
            yield span._replace(label=why[since[-1]]) if known else span


def _sensor_spans(trajectory: Trajectory) -> Iterator[Span]:
    """While a sensor had to fail: until its time was over, or another command came."""
    joints = trajectory.scenario.joints
    faults = [(tick, event) for tick, event in trajectory.events if isinstance(event, SensorFault)]
    for at, (tick, event) in enumerate(faults):
        sensor = event.sensor
        ends = [tick + event.ticks] if event.ticks else []
        ends += [
            then
            for then, later in faults[at + 1 :]
            if later.board == event.board
            and (sensor == later.sensor or ALL in (sensor, later.sensor))
        ]
        if event.fault != OK:
            label = f"{'all sensors' if sensor == ALL else sensor} {event.fault}"
            end = min([*ends, trajectory.end_tick])
            yield Span(f"{joints[event.board]} sensors", max(tick, 0), end, SpanKind.FAULTS, label)


def _failures(trajectory: Trajectory, board: int) -> Iterator[tuple[int, str]]:
    for tick, event in trajectory.events:
        if isinstance(event, BoardFault) and event.board == board:
            yield tick, f"fault {event.code}: {event.code.title}"


def _side_spans(trajectory: Trajectory) -> Iterator[Span]:
    joints, since, label = trajectory.scenario.joints, 0, ""
    changes = [(tick, event.sides) for tick, event in trajectory.events if isinstance(event, Sides)]
    for tick, sides in [*changes, (trajectory.end_tick, ())]:
        if label and tick > since:
            yield Span(APART, since, tick, SpanKind.APART, label)
        since, label = max(tick, 0), sides_in_words(sides, joints) if len(sides) > 1 else ""


def _moments_and_pushes(trajectory: Trajectory) -> Iterator[Span]:
    tell = EventFormatter.of(trajectory.scenario)
    for tick, event in trajectory.events:
        if isinstance(event, Disturbance | SupportCommand):
            end = min(tick + _duration_ticks(event, trajectory.tick_s), trajectory.end_tick)
            first = min(max(tick, 0), end)
            if isinstance(event, SupportCommand):
                label = tell.moved(event)
                yield Span(SUPPORT, first, end, SpanKind.SUPPORT, label)
            else:
                yield Span(PUSHED, first, end, SpanKind.PUSH, tell.label(event))
        elif isinstance(event, ReferenceChange):
            label = f"{tell.joints[event.board]} {degrees(event.reference_rad):g}°"
            yield Span(REFERENCE, tick, tick, SpanKind.MOMENT, label)
        elif isinstance(event, Refit):
            mass = "detached" if event.sheet == PLACEHOLDER else f"{event.mass_kg:.4g} kg"
            label = f"{tell.segments[event.link]} {mass}"
            yield Span(MASS, tick, tick, SpanKind.MOMENT, label)


def _duration_ticks(event: Disturbance | SupportCommand, tick_s: float) -> int:
    """How long it goes on."""
    if isinstance(event, Push):
        return event.ticks
    return ceil(event.stimulus.duration_s / tick_s)
