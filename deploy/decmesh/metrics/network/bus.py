"""Load, delays and losses on the bus of a run."""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import blocks
from plant_server.bus.robot_bus import LinkTally, starves

NS_PER_MS = 1e6
PEAK_S = 0.1


class BusLinkSummary(NamedTuple):
    """One directed link. Link faults, such as loss, act after the bus and are not counted."""

    sender: str
    """Joint of the sending board."""
    receiver: str
    """Joint of the receiving board."""
    sent: int
    """Frames queued for the bus."""
    delivered: int
    """Frames that crossed it."""
    late: int
    """Delivered frames that missed the tick after they were sent."""
    dropped: int
    """Frames lost because the queue overflowed or they timed out."""
    delay_mean_ms: float | None
    """Mean time from queuing to arrival; None if no frame arrived."""
    delay_max_ms: float | None
    """Longest such time."""
    gap_max_ms: float
    """Longest time without an arrival while both boards were present. With step boards, it
    counts only while a frame was waiting."""
    starved: bool
    """Whether that gap exceeded `bus.every_ticks` by 32 ticks or more."""


class BusSummary(NamedTuple):
    """The bus since the release of the body. With UARTs, loads are those of the busiest line."""

    kind: str
    """Kind of bus."""
    title: str
    """Kind and bit rates, for display."""
    load: float
    """Share of the time in which the bus was busy, background traffic included."""
    load_peak: float
    """Largest load in one of the consecutive intervals of 100 ms."""
    delay_max_ms: float | None
    """Longest time from queuing a frame to its arrival; None if no frame arrived."""
    sent: int
    """Frames queued for the bus, on all links. A step board's frame counts once."""
    late: int
    """Delivered frames that missed the tick after they were sent."""
    dropped: int
    """Frames lost because a queue overflowed or they timed out."""
    links: list[BusLinkSummary]
    """Each directed link, in order of priority."""


def bus_summary(run: Trajectory) -> BusSummary | None:
    """Summarise the bus of a run; None if it has none."""
    if (bus := run.bus) is None:
        return None
    links = [_link(run, link, tally) for link, tally in bus.tallies.items()]
    load = bus.busy_s / (run.ticks * run.tick_s) if run.ticks else 0.0
    totals = (bus.senders or bus.tallies).values()
    delays_ms = [tally.delay_ns_max / NS_PER_MS for tally in totals if tally.delivered]
    return BusSummary(
        kind=bus.layout.settings.kind,
        title=bus.layout.settings.title,
        load=load,
        load_peak=max(load, _peak_load(run)),
        delay_max_ms=max(delays_ms, default=None),
        sent=sum(tally.sent for tally in totals),
        late=sum(tally.late for tally in totals),
        dropped=sum(tally.dropped for tally in totals),
        links=links,
    )


def bus_lines(bus: Mapping[str, Any] | None) -> Iterator[str]:
    """Yield the terminal line for a summary's `bus`."""
    if bus is not None:
        delay = "" if bus["delay_max_ms"] is None else f" max delay {bus['delay_max_ms']:.3g} ms;"
        yield (
            f"{bus['title']}: load {100 * bus['load']:.0f} %;{delay} {bus['late']:,} of"
            f" {bus['sent']:,} frames late, {bus['dropped']:,} dropped"
        )


def _link(run: Trajectory, link: tuple[int, int], tally: LinkTally) -> BusLinkSummary:
    assert run.bus is not None
    return BusLinkSummary(
        sender=run.joints[link[0]],
        receiver=run.joints[link[1]],
        sent=tally.sent,
        delivered=tally.delivered,
        late=tally.late,
        dropped=tally.dropped,
        delay_mean_ms=tally.delay_ns / tally.delivered / NS_PER_MS if tally.delivered else None,
        delay_max_ms=tally.delay_ns_max / NS_PER_MS if tally.delivered else None,
        gap_max_ms=round(1e3 * tally.gap_ticks_max * run.tick_s, 6),
        starved=starves(run.bus.layout.settings, tally.gap_ticks_max),
    )


def _peak_load(run: Trajectory) -> float:
    assert run.bus is not None
    ticks, peak = max(1, round(PEAK_S / run.tick_s)), 0.0
    for block in blocks(run.ticks // ticks * ticks, 100 * ticks):
        means = run.bus.load[block].reshape(-1, ticks).mean(axis=1)
        peak = max(peak, float(means.max(initial=0.0)))
    return peak
