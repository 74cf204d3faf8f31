"""The body at each time of a run, as loads are added or removed and segments are replaced.

The segments of a tick are those with which the plant integrated it.
"""

from collections.abc import Callable, Iterator, Sequence

import numpy as np
from msgspec.structs import replace

from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags, Floats, Integers, blockwise
from protocol.robot.body_changes import Refit, restore_com_forward
from protocol.robot.modules import PLACEHOLDER
from protocol.robot.scenario import BoardSettings

Boards = Sequence[BoardSettings]
Measure = Callable[[Boards, Floats], Floats]
"""A function from boards and segment orientations, (P, N), to a value per state, (P, ...)."""


def bodies(run: Trajectory) -> Iterator[tuple[int, Boards]]:
    """Yield each version of the body with the row from which it applies, starting at row 0."""
    since, boards = 0, list(run.scenario.boards)
    for tick, event in run.events:
        if isinstance(event, Refit) and tick <= run.end_tick:
            if tick - run.start_tick > since:
                yield since, tuple(boards)
                since = tick - run.start_tick
            segment = restore_com_forward(event.spec, run.scenario.boards[event.link].link)
            boards[event.link] = replace(boards[event.link], link=segment)
    yield since, tuple(boards)


def empty_sockets(run: Trajectory, rows: slice) -> Flags:
    """Return whether each joint is a socket without a module in consecutive states, (rows, N)."""
    empty = np.zeros((rows.stop - rows.start, len(run.joints)), np.bool_)
    if sockets := list(run.scenario.sockets):
        empty[:, sockets] = True
        for tick, event in run.events:
            if isinstance(event, Refit) and event.link in sockets:
                since = max(tick - run.start_tick - rows.start, 0)
                empty[since:, event.link] = event.spec == PLACEHOLDER
    return empty


def used_joints(run: Trajectory) -> list[int]:
    """Return all joints except the sockets that never had a module."""
    filled = {event.link for _, event in run.events if isinstance(event, Refit)}
    unused = run.scenario.sockets - filled
    return [joint for joint in range(len(run.joints)) if joint not in unused]


def measure_body(
    run: Trajectory,
    states: Integers,
    orientations_rad: Floats,
    measure: Measure,
) -> Floats:
    """Measure the body in the rows `states`, (S,), with the segments that it had in each."""
    (_, first), *later = bodies(run)

    def measure_block(block: slice) -> Floats:
        values = measure(first, orientations_rad[block])
        for since, boards in later:
            changed = states[block] >= since
            values[changed] = measure(boards, orientations_rad[block][changed])
        return values

    return blockwise(len(states), measure_block)
