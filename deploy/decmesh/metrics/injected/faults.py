"""The faults and disturbances of a run.

Consequences of a fault, such as a partition, are not listed.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple, Self

from decmesh.metrics.injected.event_timeline import (
    Span,
    SpanKind,
    commanded_spans,
    motor_lane,
    sensor_lane,
)
from decmesh.metrics.injected.history import fault_history
from decmesh.recording.trajectory import Trajectory
from protocol.robot.events import PERFECT, LinkParameters

CAUSES_MAX = 3
DEAD = PERFECT._replace(cut=1.0)
DEPARTURES = {"unplugged": "unplugged", "died": "died", "silent": "timed out"}


class Fault(NamedTuple):
    """A link, sensor or motor fault, a board outage, a push or a support motion."""

    first_tick: int
    end_tick: int
    name: str
    """A short description, e.g. `knee unplugged`."""
    absent_joint: str | None = None
    """The joint that had no board; None for other faults."""

    @classmethod
    def of(cls, span: Span) -> Self:
        """Create the fault of a commanded span."""
        return cls(span.first_tick, span.end_tick, _name(span))

    def describe(self, run: Trajectory) -> str:
        """Return the name with its time interval."""
        start, end = (f"{tick * run.tick_s:.10g} s" for tick in (self.first_tick, self.end_tick))
        if self.end_tick < run.end_tick:
            return f"{self.name} ({start} to {end})"
        return f"{self.name} (from {start if self.first_tick else 'the start'})"


def faults(run: Trajectory) -> list[Fault]:
    """Return the faults that overlap the time range, in order of their start."""
    spans = commanded_spans(run)
    commanded = (Fault.of(span) for span in spans if span.kind is not SpanKind.MOMENT)
    found = [fault for fault in (*commanded, *outages(run)) if fault.end_tick > run.start_tick]
    return sorted(found, key=lambda fault: fault.first_tick)


def dead_or_perfect(link: LinkParameters) -> LinkParameters:
    """Reduce the parameters of a link to whether it loses every frame."""
    endless_burst = link.burst_start > 0.0 and link.burst_end == 0.0 and link.burst_loss == 1.0
    return DEAD if endless_burst or 1.0 in (link.cut, link.loss, link.corrupt) else PERFECT


def part_faults(
    run: Trajectory, joints: Sequence[str], from_s: float, until_s: float | None
) -> str:
    """Return a clause that names the motor and sensor faults of some joints in a time, or ""."""
    lanes = {lane(joint) for joint in joints for lane in (motor_lane, sensor_lane)}
    until_tick = run.end_tick if until_s is None else until_s / run.tick_s
    found = [
        Fault.of(span)
        for span in commanded_spans(run)
        if span.lane in lanes
        and span.first_tick < until_tick
        and span.end_tick > from_s / run.tick_s
    ]
    return f"; during {fault_list(run, found, CAUSES_MAX)}" if found else ""


def fault_list(run: Trajectory, listed: Sequence[Fault], limit: int) -> str:
    """Describe the first `limit` faults, and count the others."""
    others = f" and {len(listed) - limit:,} more" if len(listed) > limit else ""
    return ", ".join(fault.describe(run) for fault in listed[:limit]) + others


def _name(span: Span) -> str:
    if span.kind is SpanKind.PUSH:
        return f"push on {span.label}"
    return f"{span.lane}{' ' if span.kind is SpanKind.CUT else ': '}{span.label}"


def outages(run: Trajectory) -> Iterator[Fault]:
    """Yield each interval without a board. Unplugging a socket only detaches its module."""
    for first_tick, end_tick, board, why in fault_history(run).outages:
        joint = run.joints[board]
        yield Fault(first_tick, min(end_tick, run.end_tick), f"{joint} {DEPARTURES[why]}", joint)
