"""The load of each line of a bus over time, from its transmissions."""

from bisect import bisect_left

import numpy as np

from decmesh.recording.bus_history import END_NS, START_NS
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats, blocks
from plant_server.bus.frame_times import NS_PER_S

TRANSMISSION_NS_MAX = 10 * NS_PER_S
"""Far above the time of the largest frame at the lowest bit rate."""


def line_loads(run: Trajectory, rows: slice, window_ticks: int) -> Floats:
    """Return each line's load in consecutive windows of some rows, (lines, windows).

    The last window can be shorter than the others.
    """
    bus = run.bus
    assert bus is not None
    ticks = run.start_tick + np.array([*range(rows.start, rows.stop, window_ticks), rows.stop])
    edges_ns = ticks * round(run.tick_s * NS_PER_S)
    starts_ns = bus.transmissions[:, START_NS]
    first = bisect_left(starts_ns, edges_ns[0] - TRANSMISSION_NS_MAX)
    near = slice(first, bisect_left(starts_ns, edges_ns[-1]))
    times_ns, lines = bus.transmissions[near], bus.transmission_lines[near]
    busy_ns = np.zeros((len(bus.layout.lines), len(edges_ns)))
    for block in blocks(len(lines)):
        for line in np.unique(lines[block]):
            # A line's transmissions never overlap, so its busy time is piecewise linear.
            spans_ns = times_ns[block][lines[block] == line][:, [START_NS, END_NS]]
            totals_ns = np.cumsum(np.append(0, np.diff(spans_ns)))
            busy_ns[line] += np.interp(edges_ns, spans_ns.ravel(), np.repeat(totals_ns, 2)[1:-1])
    loads: Floats = np.diff(busy_ns) / np.diff(edges_ns)
    return loads
