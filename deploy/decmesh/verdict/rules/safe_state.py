"""Boards that enter the safe state although no injected fault explains it.

This happens if a board's plausibility checks reject a working sensor. A cut, an outage or a fault
of the board's own sensors explains the safe state while it lasts, and during the board's recovery
from it. A stay counts if it outlasts that by `SAFE_S`, or by `FINAL_SAFE_S` if the run ends in it.

Example: with ticks of 1 ms and a lumped delay of 10 ms, the recovery takes 70 ms in lockstep. A
sensor fault that ends at 2 s explains the safe state until 2.07 s. The board gets a warning if it
stays safe until 2.57 s, or if the run ends at 2.22 s or later while it is still safe.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from decmesh.metrics.injected.fault_log import fault_intervals
from decmesh.metrics.injected.faults import FaultKind
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.column_statistics import matching_spans
from module_agent.firmware.sensing.readings import HOLD_TICKS_MAX, RECOVERY_TICKS
from protocol.robot.scenario import BoardSettings
from protocol.robot.states import State

SAFE_S = 0.5
"""The limit for a safe state, beyond the time that the recovery from a fault takes."""
FINAL_SAFE_S = 0.15
"""The limit for a safe state in which the run ends."""


class SafeBoard(NamedTuple):
    """A board's first time in the safe state that no injected fault explains."""

    joint: str
    from_s: float
    until_s: float | None
    """None if it lasted until the end of the run."""


def safe_boards(run: Trajectory, boards: Sequence[int] | None = None) -> Iterator[SafeBoard]:
    """Yield the boards that stayed safe without a sensor fault, a cut or a missing board."""
    for board in range(len(run.joints)) if boards is None else boards:
        joint = run.joints[board]
        stays = matching_spans(run.state[:, board], State.SAFE)
        faults = sorted(_fault_ticks(run, board), reverse=True) if stays else []
        explained = 0
        for first, end in ((run.start_tick + first, run.start_tick + end) for first, end in stays):
            is_final = end == run.end_tick
            while faults and faults[-1][0] < end:
                explained = max(explained, faults.pop()[1])
            if (end - max(first, explained)) * run.tick_s >= (FINAL_SAFE_S if is_final else SAFE_S):
                yield SafeBoard(joint, first * run.tick_s, None if is_final else end * run.tick_s)
                break


def _recovery_ticks(settings: BoardSettings) -> int:
    readings = HOLD_TICKS_MAX + RECOVERY_TICKS
    return readings * (settings.ticks_per_period or 1) + settings.lumped_delay_ticks


def _fault_ticks(run: Trajectory, board: int) -> Sequence[tuple[int, int]]:
    """Return the ticks of each fault that can deprive a board of readings, with its recovery."""
    settings = run.scenario.boards[board]
    has_links = board not in run.scenario.holders
    return [
        (fault.first_tick, fault.end_tick + _recovery_ticks(settings))
        for fault in fault_intervals(run)
        if (has_links and fault.kind in (FaultKind.CUT, FaultKind.OUTAGE))
        or (fault.joint == settings.joint and fault.kind in (FaultKind.SENSOR, FaultKind.OUTAGE))
    ]
