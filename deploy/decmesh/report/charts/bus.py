"""Charts of a bus: its load over time, and the transmissions during one election."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.ticker import PercentFormatter

from decmesh.metrics.network.line_loads import line_loads
from decmesh.metrics.network.link_counts import MISSED
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.plots.limit_lines import draw_limits
from decmesh.recording.arrays import LinkHistory, Recording
from decmesh.recording.bus_history import BACKGROUND, END_NS, LINK, SENT_TICK, START_NS, BusHistory
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.line_text import busiest_lines
from decmesh.scenario.requirements import Requirement
from decmesh.tabular.columns import Integers, blocks

BINS_MAX = 500
TICKS_SHOWN_MAX, LINKS_SHOWN_MAX = 60, 24
ROW_IN, BAR = 0.22, 0.66
NS_PER_MS = 1e6
INK, VOTE, OTHER, FAULTY, EXTERNAL = "#222222", "#4477aa", "#c3ced6", "#882255", "#ddcc77"
LINE_STYLES = "-", "--", ":"
"""Lines often have equal loads, and a solid curve would hide the others."""
NOT_QUEUED = {DeliveryStatus.SKIPPED, DeliveryStatus.UNSAID, DeliveryStatus.NOBODY}


class _Row(NamedTuple):
    """The transmissions of one source on one line."""

    name: str
    line: int
    source: int
    """The value of the column `LINK`."""
    links: list[LinkHistory]


def bus_load(run: Trajectory, bus: BusHistory, requirements: Sequence[Requirement] = ()) -> Figure:
    """Draw each line's mean load in short intervals; for a single line, also the busiest tick."""
    every = bus.layout.settings.every_ticks
    ticks = every * max(1, -(-run.ticks // (BINS_MAX * every)))
    edges_s = (run.start_tick + np.array([*range(0, run.ticks, ticks), run.ticks])) * run.tick_s
    figure = Figure((WIDTH_IN, 1.7), DOTS_PER_INCH, layout="constrained")
    axes = figure.subplots()
    if len(bus.layout.lines) > 1:
        names = [line.name for line in bus.layout.lines]
        loads = dict(zip(names, line_loads(run, slice(0, run.ticks), ticks), strict=True))
        for place, name in enumerate(busiest_lines(dict(zip(names, bus.line_busy_s, strict=True)))):
            style = LINE_STYLES[place % len(LINE_STYLES)]
            axes.stairs(loads[name], edges_s, baseline=None, linestyle=style, label=name)
    else:
        means, peaks = _means_and_peaks(bus, run.ticks, ticks)
        axes.stairs(means, edges_s, fill=True, color=OTHER, label="mean")
        axes.stairs(peaks, edges_s, baseline=None, color=VOTE, linewidth=0.7, label="busiest tick")
    axes.set(xlabel="Time (s)", ylabel="Bus load", ylim=(0.0, 1.03), xlim=edges_s[[0, -1]])
    axes.yaxis.set_major_formatter(PercentFormatter(1.0, decimals=0))
    draw_limits(axes, (each for each in requirements if each.measure == "bus_load"))
    add_legend(figure, loc="outside upper right", ncols=4)
    return figure


def _means_and_peaks(bus: BusHistory, rows: int, size: int) -> tuple[list[float], list[float]]:
    means, peaks = [], []
    for block in blocks(rows, size):
        means.append(float(bus.load[block].mean()))
        peaks.append(float(bus.load[block].max()))
    return means, peaks


def bus_timeline(recording: Recording, bus: BusHistory, votes: range) -> Figure:
    """Draw each link's or step board's transmissions around the ticks that carry votes."""
    run, tick_ms = recording.trajectory, 1e3 * recording.trajectory.tick_s
    first = max(votes.start - 1, run.start_tick)
    ticks = range(first, min(votes.stop + 1, first + TICKS_SHOWN_MAX, run.end_tick))
    sent, lines = _transmissions(bus, ticks, round(tick_ms * NS_PER_MS))
    rows = _with_background(
        _rows(recording, bus)[:LINKS_SHOWN_MAX], lines[sent[:, LINK] == BACKGROUND]
    )
    figure = Figure((WIDTH_IN, 1.1 + ROW_IN * len(rows)), DOTS_PER_INCH, layout="constrained")
    axes, zero_ms = figure.subplots(), votes.start * tick_ms
    for place, (_, line, source, histories) in enumerate(rows):
        row_sent, colours = sent[(sent[:, LINK] == source) & (lines == line)], []
        for tick in row_sent[:, SENT_TICK].tolist():
            deliveries = {link.delivery[max(tick - run.start_tick, 0)] for link in histories}
            colour = FAULTY if deliveries & {*MISSED} else VOTE if tick in votes else OTHER
            colours.append(EXTERNAL if source == BACKGROUND else colour)
        _bars(axes, row_sent, place, colours, zero_ms)
        for tick in ticks:
            ready_ms = tick * tick_ms + 1e3 * bus.layout.settings.ready_s - zero_ms
            deliveries = {link.delivery[tick - run.start_tick] for link in histories}
            if DeliveryStatus.DROPPED in deliveries:
                axes.plot(ready_ms, place, "x", color=FAULTY, markersize=4)
            elif not bus.senders and deliveries - NOT_QUEUED:
                axes.plot(ready_ms, place, ".", color=INK, markersize=3)
    for tick in ticks:
        axes.axvline(tick * tick_ms - zero_ms, color="0.88", linewidth=0.5, zorder=0)
    for tick in (votes.start, votes.stop):
        axes.axvline(tick * tick_ms - zero_ms, color=INK, linewidth=0.7, linestyle="--")
    axes.set_yticks(range(len(rows)), [row.name for row in rows])
    axes.set_ylim(len(rows) - 0.5, -0.5)
    if len(bus.layout.lines) > 1:
        _name_lines(axes, bus, rows)
    axes.set_xlim(ticks.start * tick_ms - zero_ms, ticks.stop * tick_ms - zero_ms)
    axes.set_xlabel(f"Time since {zero_ms / 1e3:.10g} s (ms)")
    add_legend(figure, handles=_legend()[bool(bus.senders) :], loc="outside upper right", ncols=5)
    return figure


def _rows(recording: Recording, bus: BusHistory) -> list[_Row]:
    """Return a row for each link, or for each step board on each of its lines."""
    joints, links = recording.trajectory.joints, recording.links
    if bus.senders:
        return [
            _Row(joints[sender], index, sender, [links[a, b] for a, b in line.links if a == sender])
            for index, line in enumerate(bus.layout.lines)
            for sender in line.senders
        ]
    sources = {link: source for source, link in enumerate(bus.tallies)}
    return [
        _Row(f"{joints[a]} → {joints[b]}", index, sources[a, b], [links[a, b]])
        for index, line in enumerate(bus.layout.lines)
        for a, b in line.links
    ]


def _with_background(rows: list[_Row], background_lines: Integers) -> list[_Row]:
    """Add a last row to each line that is shown and has background traffic."""
    lines = {row.line for row in rows}.intersection(background_lines.tolist())
    added = [_Row("background", line, BACKGROUND, []) for line in lines]
    return sorted(rows + added, key=lambda row: row.line)


def _name_lines(axes: Axes, bus: BusHistory, rows: list[_Row]) -> None:
    """Separate the rows of different lines, and name each line on the right."""
    middles, names, end = [], [], -0.5
    for line, count in Counter(row.line for row in rows).items():
        middles.append(end + count / 2)
        names.append(bus.layout.lines[line].name)
        end += count
        axes.axhline(end, color="0.6", linewidth=0.5)
    right = axes.secondary_yaxis("right")
    right.set_ticks(middles, names)
    right.tick_params(length=0)


def _transmissions(bus: BusHistory, ticks: range, tick_ns: int) -> tuple[Integers, Integers]:
    """Return the transmissions that start in `ticks` or may overlap them, and their lines."""
    starts_ns = bus.transmissions[:, START_NS]
    first, end = (bisect_left(starts_ns, tick * tick_ns) for tick in (ticks.start, ticks.stop))
    rows = slice(max(first - 2 * len(bus.tallies), 0), end)
    return np.array(bus.transmissions[rows]), np.array(bus.transmission_lines[rows])


def _bars(axes: Axes, sent: Integers, row: int, colours: list[str], zero_ms: float) -> None:
    starts_ms, ends_ms = sent[:, START_NS] / NS_PER_MS, sent[:, END_NS] / NS_PER_MS
    spans = list(zip(starts_ms - zero_ms, ends_ms - starts_ms, strict=True))
    axes.broken_barh(
        spans, (row - BAR / 2, BAR), facecolors=colours, edgecolor="white", linewidth=0.3
    )


def _legend() -> list[Line2D | Patch]:
    return [
        Line2D([], [], color=INK, marker=".", linestyle="none", markersize=3, label="queued"),
        Line2D([], [], color=FAULTY, marker="x", linestyle="none", markersize=4, label="dropped"),
        Patch(color=VOTE, label="sent during the election"),
        Patch(color=OTHER, label="other frame"),
        Patch(color=FAULTY, label="not received"),
    ]
