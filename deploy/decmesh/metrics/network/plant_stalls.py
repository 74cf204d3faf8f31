"""The boards that a realtime run lost because the plant itself stalled.

If the plant is suspended for longer than a lease, e.g. in a paused virtual machine, its connections
expire. It records each board as departed, although no process has ended. A departure is due to the
stall if all of these hold:

1. It follows the stall at once. A board that freezes afterwards needs a whole lease to expire.
2. Until the stall, the board drove its joint and was not being unplugged.
3. The board came back by itself, or the run ended before it could.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from decmesh.metrics.injected.silent_boards import silent_boards
from decmesh.recording.arrays import Recording
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import blocks
from protocol.robot.events import Admission, Departure, FreshTorque, Plug, StaleTorque, Unplug
from protocol.wire.datagrams import LEASE_MS as LEASE_DATAGRAM_MS
from protocol.wire.wiring import LEASE_REALTIME_MS

LEASE_SHARE_MIN = 0.75
"""A stall can begin a quarter of a lease after the last keep-alive."""
NOTICED_S = 0.2
"""The plant notices the expired leases within this time after a stall."""
RETURN_S = 1.0
"""A running board enrols again within this time."""


class StallLoss(NamedTuple):
    """A board that departed, or fell silent until the end, because of a stall."""

    board: int
    tick: int
    stall_s: float


def stall_losses(recording: Recording) -> list[StallLoss]:
    """Return the losses that a stall of the plant explains."""
    run = recording.trajectory
    if not (stalls := list(_stalls(recording))):
        return []
    lost = [(event.board, tick) for tick, event in run.events if isinstance(event, Departure)]
    lost += [
        (run.joints.index(joint), round(from_s / run.tick_s))
        for joint, from_s in silent_boards(run)
    ]
    return [
        StallLoss(board, tick, stall_s)
        for stall_tick, stall_s in stalls
        for board, tick in lost
        if 0 <= tick - stall_tick <= NOTICED_S / run.tick_s
        and _was_driving(run, board, stall_tick, tick)
        and _returns(run, board, tick)
    ]


def _stalls(recording: Recording) -> Iterator[tuple[int, float]]:
    """Yield the last tick before each stall that can end a lease, and the stall's duration."""
    run = recording.trajectory
    lease_ms = LEASE_DATAGRAM_MS if run.scenario.rig.transport == "datagram" else LEASE_REALTIME_MS
    for rows in blocks(len(recording.opened_ns)):
        opened_ns = recording.opened_ns[rows.start : rows.stop + 1]
        gaps_s = np.where(opened_ns[:-1] > 0, np.diff(opened_ns), 0) / 1e9 - run.tick_s
        for row in np.flatnonzero(gaps_s >= LEASE_SHARE_MIN * lease_ms / 1e3).tolist():
            yield run.start_tick + rows.start + row, float(gaps_s[row])


def _was_driving(run: Trajectory, board: int, stall_tick: int, lost_tick: int) -> bool:
    is_stale = is_unplugged = False
    for tick, event in run.events:
        if isinstance(event, Unplug | Admission) and event.board == board and tick <= lost_tick:
            is_unplugged = isinstance(event, Unplug)
        if isinstance(event, StaleTorque | FreshTorque | Admission) and event.board == board:
            is_stale = isinstance(event, StaleTorque) if tick < stall_tick else is_stale
    return not (is_stale or is_unplugged)


def _returns(run: Trajectory, board: int, lost_tick: int) -> bool:
    for tick, event in run.events:
        if isinstance(event, Plug | Admission) and event.board == board and tick >= lost_tick:
            return isinstance(event, Admission)
    return (run.end_tick - lost_tick) * run.tick_s <= RETURN_S
