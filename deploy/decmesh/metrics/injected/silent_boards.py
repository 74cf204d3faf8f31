"""Realtime boards that had stopped answering when the run ended, but were not yet evicted.

Over datagrams, the plant needs a second to notice a frozen board, or a dead one that was started
by hand. A run can end before that.
"""

from collections.abc import Iterator

from decmesh.recording.trajectory import Trajectory
from protocol.robot.events import Departure, FreshTorque, StaleTorque, Unplug

SILENT_S = 0.4
"""A stream connection evicts a frozen board after this time too."""


def silent_boards(run: Trajectory) -> Iterator[tuple[str, float]]:
    """Yield each such joint, and the time from which its torque had expired."""
    expired_since: dict[int, int] = {}
    unplugged: set[int] = set()
    for tick, event in run.events:
        if isinstance(event, StaleTorque):
            expired_since[event.board] = max(tick, 0)
        elif isinstance(event, Unplug):
            unplugged.add(event.board)
        elif isinstance(event, FreshTorque | Departure):
            expired_since.pop(event.board, None)
            unplugged.discard(event.board)
    for board, tick in sorted(expired_since.items()):
        if board not in unplugged and (run.end_tick - tick) * run.tick_s >= SILENT_S:
            yield run.joints[board], tick * run.tick_s
